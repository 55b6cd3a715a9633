/** Prints help, the man page and shell completions. */

import { firstWords, laterWords } from '../completion/candidates.ts';
import { filesAnswer } from '../completion/scripts.ts';
import { manPage } from '../help/man.ts';
import { longHelp, shortHelp } from '../help/text.ts';
import { type Command } from '../parsing/command.ts';
import { valuedGlobals } from '../parsing/flags.ts';
import { subcommandOf } from '../parsing/usage.ts';
import type { CliProcess, Io, OutStream } from '../terminal/io.ts';
import { verbs } from './all-verbs.ts';
import { buildProgram, checkVerb, sortWords } from './program.ts';

export function printHelp(command: Command, stream: OutStream, isShort: boolean): void {
  stream.write(isShort ? shortHelp(command) : longHelp(command, verbs, stream.columns));
}

/** `skep help volume move`, and `skep help --man`. */
export async function help(host: CliProcess, typed: readonly string[]): Promise<void> {
  if (typed[0] === '--man') {
    host.io.stdout.write(
      manPage(
        await buildProgram(
          host,
          verbs,
          verbs.map(({ name }) => name),
        ),
        verbs,
      ),
    );
    return;
  }
  const { words } = sortWords(
    verbs,
    typed.filter((word) => word !== 'help'),
  );
  checkVerb(verbs, words[0]);
  let command = await buildProgram(host, verbs, words.slice(0, 1));
  for (const word of words) command = subcommandOf(command, word) ?? command;
  printHelp(command, host.io.stdout, false);
}

/** @param typed the arguments after `skep`; the last is the partial word at the cursor */
export async function complete(io: Io, typed: readonly string[]): Promise<void> {
  const lines = await candidates(io, typed.slice(typed[0] === 'help' ? 1 : 0, -1), typed.at(-1) ?? '');
  io.stdout.write(lines.map((line) => `${line}\n`).join(''));
}

async function candidates(io: Io, before: readonly string[], last: string): Promise<string[]> {
  const { words, project } = sortWords(verbs, before);
  const host = { io, project, setExit: () => undefined };
  const [verb = '-'] = words;
  if (!verb.startsWith('-'))
    return await laterWords(host, await buildProgram(host, verbs, [verb]), words, last);
  const flag = before.at(-1) ?? '';
  if (['-f', '--file', '--env-file'].includes(flag)) return [filesAnswer];
  // Any command can complete a global flag's values, so use `ps`.
  if (valuedGlobals.some((one) => one === flag)) return await candidates(io, ['ps', flag], last);
  return firstWords(verbs, last);
}
