/** `skep exec`: runs a command in a running instance. */
import { Command } from 'commander';
import { SkepError } from '../../base/core/errors.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { utf8Length } from '../../model/workload.ts';
import { type Cli, runCli } from '../cli.ts';
import { escapeText } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { openOrFail, pickContainer } from './pick-instance.ts';
import { joinConsole, terminalSize } from './terminal.ts';

interface Flags {
  readonly interactive?: boolean;
  readonly tty?: boolean;
  readonly user?: string;
}

const argMaxBytes = 128 * 1024;

const manual = `
NAME alone means the running instance with the lowest index. Without a command, and on a
terminal, it starts a shell as with -it. The exit status is that of the command; 255 means
that the connection failed. Without -t, the command gets Ctrl-C and other signals. If it
ignores them, press Ctrl-C three times: skep gives up with status 130. For a shell that
survives this terminal: skep console.

Examples:
  $ skep exec -it hello
  $ skep exec hello/2 -- cat /etc/hosts
  $ skep exec hello:proxy -- nginx -s reload
  $ tar c data | skep exec -i hello -- tar x -C /srv`;

export function execCommand(host: Host): Command {
  const command = new Command('exec')
    .summary('run a command in an instance')
    .description('Runs a command in a running instance.')
    .usage('[OPTIONS] NAME[/INDEX][:SIDECAR] [-- COMMAND ARGUMENTS…]')
    .argument('<name>', 'NAME of an LRP, or NAME/INDEX; with :SIDECAR, that sidecar of it')
    .argument('[command...]', 'what to run (default: sh)')
    .option('-i, --interactive', 'pass standard input to the command')
    .option('-t, --tty', 'give the command a terminal')
    .option('--user <user>', "run it as this user (default: the instance's user)")
    .addHelpText('after', manual)
    .action((name: string, args: string[], flags: Flags) =>
      runCli(host, command, (cli) => exec(cli, name, args, flags), { forwardsInterrupt: true }),
    );
  return withGlobals(command);
}

/** The kernel starts no program with a longer argument: MAX_ARG_STRLEN, execve(2). */
function checkLengths(args: readonly string[]): void {
  const longest = Math.max(0, ...args.map(utf8Length));
  if (longest < argMaxBytes) return;
  throw new SkepError(
    'TooLarge',
    `an argument has ${longest} bytes, and Linux allows at most ${argMaxBytes - 1}`,
    {
      hint: 'pass it as input: skep exec -i NAME -- sh < FILE',
    },
  );
}

async function exec(cli: Cli, name: string, args: readonly string[], flags: Flags): Promise<number> {
  const { io } = cli;
  const isTerminal = io.stdin.isTTY === true;
  const isShell = args.length === 0 && isTerminal && io.stdout.isTTY === true;
  if (args.length === 0 && !isShell && flags.interactive !== true) {
    throw new SkepError('InvalidRequest', 'name a command to run: there is no terminal for a shell', {
      field: 'command',
      hint: `skep exec ${escapeText(name)} -- COMMAND, or -i for a script on standard input`,
    });
  }
  const tty = flags.tty === true || isShell;
  const stdin = flags.interactive === true || isShell;
  if (tty && stdin && !isTerminal) {
    throw new SkepError('InvalidRequest', '-t: standard input is not a terminal', {
      field: '-t',
      hint: 'use -i alone',
    });
  }
  checkLengths(args);
  const picked = await pickContainer(cli, name);
  const arg = args.length === 0 ? ['sh'] : [...args];
  const query = {
    kind: 'exec' as const,
    ...picked,
    arg,
    tty,
    stdin,
    ...(flags.user === undefined ? {} : { user: flags.user }),
    ...(tty ? terminalSize(io.stdout) : undefined),
  };
  const socket = await openOrFail(cli, () => cli.client.openStream(query, { signal: cli.signal }));
  if (socket === undefined) return exitCodes.transport;
  return await joinConsole(cli, socket, {
    name: withSidecarName(picked.target, picked.sidecar),
    stdin,
    tty,
    detachable: false,
    forwardsSignals: !tty || !stdin,
  });
}
