/** Runs one command line, and turns an error into one line, a hint and an exit status. */
import { type Command, CommanderError, type HelpContext } from 'commander';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { requestToLookUp } from '../../client/request.ts';
import { mayHaveApplication } from '../applications/here.ts';
import type { ProjectFlags } from '../core/compose-words.ts';
import { escapeLines } from '../core/escape.ts';
import { exitCodeOf, exitCodes } from '../core/exit-codes.ts';
import { namePlaces } from '../core/short-names.ts';
import { Instead } from '../grammar/instead.ts';
import type { Host, Io } from '../io.ts';
import { allCommands, wordsOf } from '../usage.ts';
import { verbs } from './all-verbs.ts';
import { buildProgram, checkVerb, sortWords } from './program.ts';

/**
 * Returns the exit status.
 *
 * @param earlier what the command that has handed over to this one had before its verb
 */
export async function runLine(
  argv: readonly string[],
  io: Io,
  earlier?: { readonly project: ProjectFlags | undefined },
): Promise<number> {
  let exit = 0;
  const { words, project = earlier?.project } = sortWords(verbs, argv);
  const host: Host = {
    io,
    project,
    setExit(code) {
      exit = code;
    },
  };
  const typed: TypedFlag[] = [];
  try {
    if (argv[0] === '__complete') await (await import('./about.ts')).complete(io, argv.slice(1));
    else if (words[0] === 'help') await (await import('./about.ts')).help(host, words.slice(1));
    else await runCommand(host, withUi(words, io), typed, earlier === undefined);
    return exit;
  } catch (error) {
    if (!(error instanceof Instead)) return report(error, io);
    const { without = [], repeats } = error.how;
    const flags = typed.filter(([flag]) => !without.includes(flag)).flat();
    const run = (to: Io) => runLine([...error.words, ...flags], to, { project });
    return await (repeats ? (await import('../grammar/repeat.ts')).repeat(io, run) : run(io));
  }
}

type TypedFlag = readonly [flag: string, ...value: string[]];

/** @param typed gets each flag that the command reads */
async function runCommand(host: Host, words: string[], typed: TypedFlag[], mayGuess: boolean): Promise<void> {
  checkVerb(verbs, words[0]);
  const program = await buildProgram(host, verbs, words.slice(0, 1));
  const seen: { acting?: Command; helpOf?: Command; isWrong?: boolean } = {};
  for (const command of allCommands(program)) {
    // Commander cannot wait for the module of the help, so the help is printed afterwards.
    const outputHelp = (context?: HelpContext) =>
      Object.assign(seen, { helpOf: command, isWrong: context?.error });
    Object.assign(command, { outputHelp });
    for (const option of command.options)
      command.on(`option:${option.name()}`, (...value: string[]) =>
        typed.push([option.long ?? option.flags, ...value]),
      );
  }
  program.hook('preAction', (_program, command) => {
    seen.acting = command;
    return completeShortNames(host, command);
  });
  try {
    await program.parseAsync(words, { from: 'user' });
  } catch (error) {
    if (mayGuess && seen.acting !== undefined && error instanceof SkepError && error.field !== undefined)
      await (await import('../grammar/other-kind.ts')).tryOtherKind(host, seen.acting, error);
    throw error;
  } finally {
    const { helpOf, isWrong = false } = seen;
    const stream = isWrong ? host.io.stderr : host.io.stdout;
    if (helpOf !== undefined)
      (await import('./about.ts')).printHelp(helpOf, stream, isWrong || words.includes('-h'));
  }
}

/** Without a command, skep opens the terminal UI. Without a terminal it prints the help. */
function withUi(args: string[], io: Io): string[] {
  const [first] = args;
  const none = first === undefined || (first.startsWith('-') && !args.some((arg) => ownFlags.includes(arg)));
  return none && io.stdin.isTTY === true && io.stdout.isTTY === true ? ['ui', ...args] : args;
}

/** Flags that work without a command. */
const ownFlags: readonly string[] = ['-h', '--help', '-V', '--version'];

async function completeShortNames(host: Host, command: Command): Promise<void> {
  const places = namePlaces[wordsOf(command)];
  const flags = command.opts();
  const hasName = command.args.length > 0 || places?.flags?.some((flag) => flags[flag] !== undefined);
  if (places === undefined || !hasName || flags['app'] !== undefined || !mayHaveApplication(host)) return;
  const { completeNames } = await import('../short-names.ts');
  await completeNames(host, command, places);
}

/** Prints one line that says what went wrong, and one that says what to do. */
function report(error: unknown, io: Io): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.done : exitCodes.usage;
  if (!(error instanceof SkepError)) {
    io.stderr.write(`skep: ${escapeLines(messageOf(error))}\n`);
    return exitCodes.failed;
  }
  io.stderr.write(`skep: ${escapeLines(error.message)}\n`);
  if (error.hint !== undefined) io.stderr.write(`  hint: ${escapeLines(error.hint)}\n`);
  const id = requestToLookUp(error);
  if (id !== undefined)
    io.stderr.write(
      escapeLines(`  request: ${id}; see skep events --request ${id}, and journalctl -u skep -g ${id}\n`),
    );
  return exitCodeOf(error.code);
}
