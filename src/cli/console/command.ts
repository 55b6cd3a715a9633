/** `skep console`: opens a shell in an instance. The shell survives a disconnect and can be reattached. */

import { consoleSessionSchema } from '../../api/cells/console-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { StreamOptions } from '../../client/urls.ts';
import { escapeText } from '../core/escape.ts';
import { pickConsole } from '../names/pick-instance.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { consoleCloseCommand, consoleListCommand } from './list.ts';
import { openConsole } from './session.ts';

interface Flags {
  readonly session?: string;
  readonly watch?: boolean;
  readonly user?: string;
}

const manual = `
Runs COMMAND, or a shell (bash, ash or sh). If you disconnect, or detach with Ctrl-] d, the
session keeps running for ten minutes and you can reattach with --session. Press Ctrl-] x to
close it, or Ctrl-] twice to send a literal Ctrl-]. Several users can share a console, and
--watch attaches read-only.

NAME selects the running instance with the lowest index, or a task. If a service and a task
share a name, use task:NAME for the task. The command returns the program's exit status, or
255 if the connection fails.

Examples:
  $ skep console hello
  $ skep console hello/2 -- top
  $ skep console night
  $ skep console ls
  $ skep console --session host-4.x7f3k2
  $ skep console --session host-4.x7f3k2 --watch
  $ skep console close host-4.x7f3k2`;

export function consoleCommand(host: CliProcess): Command {
  const command = new Command('console')
    .description('Opens a shell in an instance or task, or reattaches to an existing session.')
    .usage('[OPTIONS] NAME[/INDEX] [-- COMMAND ARGUMENTS…]')
    .argument('[name]', 'service, task or NAME/INDEX')
    .argument('[command...]', 'command to run (default: a login shell)')
    .option('--session <id>', "reattach to a session listed by 'skep console ls'")
    .option('--watch', 'with --session, attach in read-only mode')
    .option('--user <user>', "run as this user (default: the instance's user)")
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
    forScripts: 'in scripts, use: skep exec NAME -- COMMAND',
  });
}

async function begin(
  cli: Cli,
  name: string | undefined,
  args: readonly string[],
  { watch, user }: Flags,
): Promise<StreamOptions> {
  if (watch === true) {
    throw new SkepError('InvalidRequest', '--watch requires --session', {
      field: '--watch',
      hint: 'add --session ID. To list sessions: skep console ls',
    });
  }
  if (name === undefined) {
    throw new SkepError('InvalidRequest', 'specify an instance to open a console in', {
      field: 'name',
      hint: "run 'skep console NAME', or use --session ID to reattach",
    });
  }
  const target = await pickConsole(cli, name);
  return { kind: 'console', ...target, arg: [...args], ...(user === undefined ? {} : { user }) };
}

function join(name: string | undefined, flags: Flags): StreamOptions {
  if (name !== undefined) {
    throw new SkepError(
      'InvalidRequest',
      `--session cannot be used with a name: remove "${escapeText(name)}"`,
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
  throw new SkepError('InvalidRequest', `--session: invalid console ID "${escapeText(text)}"`, {
    field: '--session',
    hint: 'session IDs look like host-4.x7f3k2. To list them: skep console ls',
  });
}
