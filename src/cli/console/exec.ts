/** `skep exec`: runs a command in a running instance. */
import type { ParseOptionsResult } from 'commander';
import { SkepError } from '../../base/core/errors.ts';
import type { StreamOptions } from '../../client/urls.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { utf8Length } from '../../model/workload.ts';
import { escapeText } from '../core/escape.ts';
import { sortExecWords } from '../core/exec-words.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { wrongValue } from '../core/quantity.ts';
import { mayHaveApplication } from '../names/application-here.ts';
import { openOrFail, pickAnyContainer } from '../names/pick-instance.ts';
import { Command, Option } from '../parsing/command.ts';
import { collect, withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { parseEnvVar, withoutUnset } from '../workload-flags/env-file.ts';
import { joinConsole, terminalSize } from './terminal.ts';

interface Flags {
  readonly interactive?: boolean;
  readonly tty?: boolean;
  readonly user?: string;
  readonly env?: readonly string[];
  readonly workdir?: string;
  /** Compose's flag for attaching input without a TTY. */
  readonly T?: boolean;
  /** NAME was the short name of a service in the current directory's application. */
  readonly isShortName?: boolean;
  /** Skep's flags that follow the command. */
  readonly taken: readonly string[];
}

const argMaxBytes = 128 * 1024;

const manual = `
NAME selects the running instance with the lowest index. If you omit the command in a
terminal, Skep starts a shell as if you had passed -it. For a shell that survives a
disconnect, use 'skep console'.

Skep returns the command's exit status, or 255 if the connection fails. Without -t, Ctrl-C
and other signals are forwarded to the command. If it ignores them, press Ctrl-C three times
to exit with status 130.

With a short service name (db rather than shop_db), exec behaves as in Compose: it attaches
standard input, and allocates a TTY if you are in a terminal.

Flags after the command are passed to it, except for -i, -t, --user and Skep's global
options. To pass those too, put -- before the command. With a short service name, using one
of them after the command without -- is an error, and nothing runs.

Examples:
  $ skep exec -it hello
  $ skep exec hello/2 ls -l /etc
  $ skep exec -u postgres -e PGTZ=UTC db psql
  $ skep exec hello:proxy -- nginx -s reload
  $ skep exec task:import ps
  $ tar c data | skep exec -i hello -- tar x -C /srv`;

class ExecCommand extends Command {
  readonly #host: CliProcess;

  constructor(host: CliProcess) {
    super('exec');
    this.#host = host;
  }

  override parseOptions(typed: string[]): ParseOptionsResult {
    const valued = this.options.flatMap(({ required, short, long }) =>
      required ? [short ?? '', long ?? ''] : [],
    );
    const { words, taken } = sortExecWords(typed, valued);
    // Warn even with -q, which may have been meant for grep.
    if (taken.length > 0) {
      const flags = escapeText(taken.join(' '));
      this.#host.io.stderr.write(
        `skep: ${flags} was interpreted by Skep. To pass it to the command, put -- before the command.\n`,
      );
    }
    this.setOptionValue('taken', taken);
    if (!taken.some(isHelp) || !mayHaveApplication(this.#host)) return super.parseOptions([...words]);
    // Defer help until NAME is resolved: `exec db pg_dump -h localhost` must not succeed with the help text as its
    // dump.
    return super.parseOptions(words.filter((word, at) => at > words.indexOf('--') || !isHelp(word)));
  }
}

const isHelp = (word: string): boolean => /^(--help|-[itqy]*h[itqyh]*)$/.test(word);

export function execCommand(host: CliProcess): Command {
  const command = new ExecCommand(host)
    .description('Runs a command in a running instance.')
    .usage('[OPTIONS] NAME[/INDEX][:SIDECAR] [--] [COMMAND ARGUMENTS…]')
    .argument('<name>', 'service, task or NAME/INDEX; append :SIDECAR to select a sidecar')
    .argument('[command...]', 'command to run (default: sh)')
    .option('-i, --interactive', 'pass standard input to the command')
    .option('-t, --tty', 'allocate a pseudo-TTY')
    .addOption(new Option('-T', 'attach standard input without allocating a TTY').conflicts('tty'))
    .option('-u, --user <user>', "run as this user (default: the instance's user)")
    .option(
      '-e, --env <name=value>',
      'set an environment variable; omit the value to take it from your shell',
      collect,
    )
    .option('-w, --workdir <path>', "working directory (default: the instance's)")
    .details(manual)
    .action(async (name: string, args: string[], flags: Flags): Promise<void> => {
      if (flags.isShortName === true && flags.taken.length > 0)
        throw new SkepError(
          'InvalidRequest',
          'the command was not run, because one of its flags is also a Skep flag',
          {
            hint: escapeText(`skep exec ${command.args[0]} -- ${args[0]} …`),
          },
        );
      if (flags.taken.some(isHelp)) return command.outputHelp();
      await runCli(host, command, (cli) => exec(cli, name, args, flags), { forwardsInterrupt: true });
    });
  return withGlobals(command);
}

/** Rejects arguments longer than the kernel allows. See MAX_ARG_STRLEN in execve(2). */
function checkLengths(args: readonly string[]): void {
  const longest = Math.max(0, ...args.map(utf8Length));
  if (longest < argMaxBytes) return;
  throw new SkepError(
    'TooLarge',
    `argument too long: ${longest} bytes (Linux allows at most ${argMaxBytes - 1})`,
    {
      hint: 'pass it on standard input: skep exec -i NAME -- sh < FILE',
    },
  );
}

function processOf(cli: Cli, { env, workdir }: Flags): StreamOptions['process'] {
  if (workdir?.startsWith('/') === false) throw wrongValue('-w', workdir, 'an absolute path');
  if ((env ?? workdir) === undefined) return undefined;
  return { env: env && withoutUnset(cli, env).map((text) => parseEnvVar(text, cli.io.env)), dir: workdir };
}

async function exec(cli: Cli, name: string, args: readonly string[], flags: Flags): Promise<number> {
  const { io } = cli;
  const isTerminal = io.stdin.isTTY === true;
  const isLikeCompose = flags.isShortName === true && (flags.interactive ?? flags.tty) === undefined;
  const isShell = (args.length === 0 || isLikeCompose) && isTerminal && io.stdout.isTTY === true && !flags.T;
  if (args.length === 0 && !isShell && flags.interactive !== true && !flags.T) {
    throw new SkepError('InvalidRequest', 'a command is required when there is no terminal', {
      field: 'command',
      hint: `run 'skep exec ${escapeText(name)} -- COMMAND', or use -i to read a script from standard input`,
    });
  }
  const tty = flags.tty === true || isShell;
  const stdin = flags.interactive === true || flags.T === true || isShell || isLikeCompose;
  if (tty && stdin && !isTerminal) {
    throw new SkepError('InvalidRequest', '-t: standard input is not a terminal', {
      field: '-t',
      hint: 'use -i without -t',
    });
  }
  checkLengths(args);
  const process = processOf(cli, flags);
  const picked = await pickAnyContainer(cli, name);
  const arg = args.length === 0 ? ['sh'] : [...args];
  const query = {
    kind: 'exec' as const,
    ...picked,
    arg,
    tty,
    stdin,
    ...(flags.user === undefined ? {} : { user: flags.user }),
    process,
    ...(tty ? terminalSize(io.stdout) : undefined),
  };
  const socket = await openOrFail(cli, () => cli.client.openStream(query, { signal: cli.signal }));
  if (socket === undefined) return exitCodes.transport;
  const place = withSidecarName(picked.target, picked.sidecar);
  if (isShell && args.length === 0 && picked.sidecar !== undefined) cli.note(`-- shell in ${place} --`);
  return await joinConsole(cli, socket, {
    name: place,
    stdin,
    tty,
    detachable: false,
    forwardsSignals: !tty || !stdin,
  });
}
