/** `skep console`: opens a shell in an instance. The shell survives this terminal, and you can come back to it. */

import { consoleSessionSchema } from '../../api/cells/console-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { StreamOptions } from '../../client/urls.ts';
import { type Cli, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { escapeText } from '../core/escape.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { consoleCloseCommand, consoleListCommand } from './list.ts';
import { pickConsole } from './pick-instance.ts';
import { openConsole } from './session.ts';

interface Flags {
  readonly session?: string;
  readonly watch?: boolean;
  readonly user?: string;
}

const manual = `
Starts bash, ash or sh, or the COMMAND. If this terminal goes away, or after Ctrl-] d, the
shell runs on for ten minutes: come back to it with --session. Ctrl-] x ends it. Ctrl-]
twice sends Ctrl-]. Several people may use the same console; --watch only looks.
NAME alone means the running instance with the lowest index, or the task of that name. If
an LRP and a task have the same name, task:NAME means the task. The exit status is that of
the program; 255 means that the connection failed.

Examples:
  $ skep console hello
  $ skep console hello/2 -- top
  $ skep console night
  $ skep console ls
  $ skep console --session host-4.x7f3k2
  $ skep console --session host-4.x7f3k2 --watch
  $ skep console close host-4.x7f3k2`;

export function consoleCommand(host: Host): Command {
  const command = new Command('console')
    .description('Opens a shell in an instance or a task, or comes back to one.')
    .usage('[OPTIONS] NAME[/INDEX] [-- COMMAND ARGUMENTS…]')
    .argument('[name]', 'NAME of an LRP or a task, or NAME/INDEX')
    .argument('[command...]', 'what to run (default: a login shell)')
    .option('--session <id>', 'come back to this console; skep console ls lists them')
    .option('--watch', 'with --session: only look, do not type')
    .option('--user <user>', "run it as this user (default: the instance's user)")
    .details(manual)
    .action((name: string | undefined, args: string[], flags: Flags) =>
      runCli(host, command, (cli) => run(cli, name, args, flags), { forwardsInterrupt: true }),
    );
  // Options after `ls` or `close` belong to those commands.
  withGlobals(command).enablePositionalOptions();
  return command.addCommand(consoleListCommand(host)).addCommand(consoleCloseCommand(host));
}

async function run(
  cli: Cli,
  name: string | undefined,
  args: readonly string[],
  flags: Flags,
): Promise<number> {
  const query = flags.session === undefined ? await begin(cli, name, args, flags) : join(name, flags);
  return await openConsole(cli, query, {
    name: query.target ?? flags.session ?? '',
    isWatching: flags.watch === true,
    forScripts: 'for scripts: skep exec NAME -- COMMAND',
  });
}

async function begin(
  cli: Cli,
  name: string | undefined,
  args: readonly string[],
  { watch, user }: Flags,
): Promise<StreamOptions> {
  if (watch === true) {
    throw new SkepError('InvalidRequest', '--watch needs a console to look at', {
      field: '--watch',
      hint: 'add --session ID; skep console ls lists the consoles',
    });
  }
  if (name === undefined) {
    throw new SkepError('InvalidRequest', 'name the instance to open a console in', {
      field: 'name',
      hint: 'skep console NAME, or --session ID to come back to one',
    });
  }
  const target = await pickConsole(cli, name);
  return { kind: 'console', ...target, arg: [...args], ...(user === undefined ? {} : { user }) };
}

function join(name: string | undefined, flags: Flags): StreamOptions {
  if (name !== undefined) {
    throw new SkepError(
      'InvalidRequest',
      `--session already names the console: leave out "${escapeText(name)}"`,
      {
        field: 'name',
      },
    );
  }
  return { kind: 'console', session: sessionId(flags.session ?? ''), watch: flags.watch === true };
}

/** Throws `InvalidRequest` for text that is not the ID of a console. */
function sessionId(text: string): string {
  const parsed = consoleSessionSchema.safeParse(text);
  if (parsed.success) return parsed.data;
  throw new SkepError('InvalidRequest', `--session: "${escapeText(text)}" is not the ID of a console`, {
    field: '--session',
    hint: 'skep console ls lists the IDs, such as host-4.x7f3k2',
  });
}
