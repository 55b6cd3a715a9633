/** Runs one command line. */

import { SkepError } from '../../base/core/errors.ts';
import type { ProjectFlags } from '../core/compose-words.ts';
import { namePlaces } from '../core/short-names.ts';
import { mayHaveApplication } from '../names/application-here.ts';
import { type Command } from '../parsing/command.ts';
import { allCommands, commandWords } from '../parsing/usage.ts';
import { reportError } from '../session/report.ts';
import type { CliProcess, Exit, Io } from '../terminal/io.ts';
import { verbs } from './all-verbs.ts';
import { buildProgram, checkVerb, sortWords } from './program.ts';

/**
 * Returns the exit status.
 * @param earlier the project flags of the command that delegated to this one
 */
export async function runLine(
  argv: readonly string[],
  io: Io,
  earlier?: { readonly project: ProjectFlags | undefined },
): Promise<number> {
  const { words, project = earlier?.project } = sortWords(verbs, argv);
  const result: { exit: Exit; command?: Command | undefined } = { exit: 0 };
  const host: CliProcess = {
    io,
    project,
    setExit(exit) {
      result.exit = exit;
    },
  };

  try {
    if (argv[0] === '__complete') await (await import('./about.ts')).complete(io, argv.slice(1));
    else if (words[0] === 'help') await (await import('./about.ts')).help(host, words.slice(1));
    else result.command = await runCommand(host, withUi(words, io), earlier === undefined);
  } catch (error) {
    return reportError(error, io);
  }

  const { exit, command } = result;
  if (typeof exit === 'number') return exit;
  const flags = (command?.givenFlags ?? []).filter(([flag]) => !exit.without?.includes(flag));
  return await runLine([...exit.words, ...flags.flat()], io, { project });
}

/** Returns the command that ran. */
async function runCommand(
  host: CliProcess,
  words: string[],
  mayGuess: boolean,
): Promise<Command | undefined> {
  checkVerb(verbs, words[0]);
  const program = await buildProgram(host, verbs, words.slice(0, 1));
  const commands = allCommands(program);
  const seen: { acting?: Command | undefined } = {};
  program.hook('preAction', (_program, acting) => {
    seen.acting = commands.find((command) => command === acting);
    return seen.acting && completeShortNames(host, seen.acting);
  });

  try {
    await program.parseAsync(words, { from: 'user' });
  } catch (error) {
    if (!mayGuess || seen.acting === undefined || !(error instanceof SkepError) || error.field === undefined)
      throw error;
    const { tryOtherKind } = await import('../grammar/other-kind.ts');
    await tryOtherKind(host, seen.acting, error);
  } finally {
    const command = commands.find(({ helpRequest }) => helpRequest !== undefined);
    const isError = command?.helpRequest?.error === true;
    const stream = isError ? host.io.stderr : host.io.stdout;
    if (command !== undefined)
      (await import('./about.ts')).printHelp(command, stream, isError || words.includes('-h'));
  }
  return seen.acting;
}

/** Without a command, skep opens the terminal UI. Without a terminal it prints the help. */
function withUi(args: string[], io: Io): string[] {
  const [first] = args;
  const none = first === undefined || (first.startsWith('-') && !args.some((arg) => ownFlags.includes(arg)));
  return none && io.stdin.isTTY === true && io.stdout.isTTY === true ? ['ui', ...args] : args;
}

/** Flags that work without a command. */
const ownFlags: readonly string[] = ['-h', '--help', '-V', '--version'];

async function completeShortNames(host: CliProcess, command: Command): Promise<void> {
  const places = namePlaces[commandWords(command)];
  const flags = command.opts();
  const hasName = command.args.length > 0 || places?.flags?.some((flag) => flags[flag] !== undefined);
  if (places === undefined || !hasName || flags['app'] !== undefined || !mayHaveApplication(host)) return;
  const { completeNames } = await import('../names/short-names.ts');
  await completeNames(host, command, places);
}
