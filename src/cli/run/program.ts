/** Routes the arguments to a command, loading only that command's module. */

import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import { commandAliases, type Verb } from '../command-list/verbs.ts';
import {
  isProjectFlag,
  type ProjectFlags,
  translateGuess,
  wayForCommand,
  withProjectFlag,
} from '../core/compose-words.ts';
import { Command } from '../parsing/command.ts';
import { plainGlobals, valuedGlobals } from '../parsing/flags.ts';
import { allCommands, usageError } from '../parsing/usage.ts';
import type { CliProcess } from '../terminal/io.ts';

export function checkVerb(verbs: readonly Verb[], verb: string | undefined): void {
  const names = verbs.map(({ name }) => name);
  if (verb === undefined || verb.startsWith('-') || names.includes(verb)) return;
  const meant = didYouMean(verb, [...names, 'help', ...commandAliases(verbs).keys()]) ?? '';
  const hint = wayForCommand(verb) ?? `${meant} run 'skep --help' to list the commands`.trim();
  throw new SkepError('InvalidRequest', `unknown command "${verb}"`, { hint });
}

/** Builds `skep` with the `wanted` commands. They never exit the process and print only through `io`. */
export async function buildProgram(
  host: CliProcess,
  verbs: readonly Verb[],
  wanted: readonly string[],
): Promise<Command> {
  const { io } = host;
  const program = new Command('skep')
    .description('Runs containers on a cluster of Linux hosts that you manage from a terminal.')
    .usage('COMMAND [OPTIONS]')
    .version(io.version, '-V, --version', 'print the client version')
    // Stop commands from consuming their subcommands' options.
    .enablePositionalOptions();
  for (const { name, summary, isHidden, load } of verbs) {
    if (!wanted.includes(name)) continue;
    const command = (await load())(host).summary(summary);
    program.addCommand(isHidden ? command.hide() : command);
  }

  for (const command of allCommands(program)) {
    command
      .exitOverride((error) => {
        throw usageError(command, error);
      })
      // `main` prints usage errors like any other error.
      .configureOutput({ writeOut: (text) => void io.stdout.write(text), outputError: () => undefined });
  }
  return program.action(() => program.outputHelp());
}

/** Moves leading global flags after the command name and extracts Compose flags. */
export function sortWords(
  verbs: readonly Verb[],
  argv: readonly string[],
): { words: string[]; project: ProjectFlags | undefined } {
  const leading: string[] = [];
  let project: ProjectFlags | undefined;
  let at = 0;
  for (; at < argv.length; at++) {
    const arg = argv[at] ?? '';
    const [flag = '', value] = arg.split(/=(.*)/s);
    if ((plainGlobals as readonly string[]).includes(arg)) {
      leading.push(arg);
    } else if ((valuedGlobals as readonly string[]).includes(arg)) {
      leading.push(...argv.slice(at, at + 2));
      at += 1;
    } else if (valuedGlobals.some((name) => name.startsWith('--') && arg.startsWith(`${name}=`))) {
      leading.push(arg);
    } else if (isProjectFlag(flag) && (value ?? argv[at + 1]) !== undefined) {
      project = withProjectFlag(project, flag, value ?? argv[++at] ?? '');
    } else {
      break;
    }
  }
  const rest = expandAlias(verbs, translateGuess(argv.slice(at)));
  const verbLength = isNested(verbs, rest[0], rest[1]) ? 2 : 1;
  return { words: [...rest.slice(0, verbLength), ...leading, ...rest.slice(verbLength)], project };
}

function isNested(verbs: readonly Verb[], verb = '', next = '-'): boolean {
  const commands = verbs.find(({ name }) => name === verb)?.commands;
  // `console` may be followed by a name instead of a subcommand.
  return commands !== undefined && (verb === 'console' ? commands.includes(next) : !next.startsWith('-'));
}

/** Expands both `hosts` and `hosts ls` to `host ls`. */
function expandAlias(verbs: readonly Verb[], typed: readonly string[]): readonly string[] {
  const [first = '', ...rest] = typed;
  const own = commandAliases(verbs).get(first)?.split(' ');
  return own === undefined ? typed : [...own, ...rest.slice(rest[0] === own[1] ? 1 : 0)];
}
