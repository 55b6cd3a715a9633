/** Parses a command line as `skep` does, without running it. */

import { type Command } from '../../../src/cli/parsing/command.ts';
import { allCommands, commandWords } from '../../../src/cli/parsing/usage.ts';
import { verbs } from '../../../src/cli/run/all-verbs.ts';
import { buildProgram, checkVerb, sortWords } from '../../../src/cli/run/program.ts';
import type { CliProcess } from '../../../src/cli/terminal/io.ts';
import { wordsOf as shellWords } from '../../../src/tui/core/app/shell-language.ts';

const silent = { write: () => true };
const host = { io: { env: {}, version: '0', stdout: silent, stderr: silent } } as unknown as CliProcess;

export const wholeProgram = (): Promise<Command> =>
  buildProgram(
    host,
    verbs,
    verbs.map(({ name }) => name),
  );

/** Returns the arguments of each `skep` call in a shell line. */
export function skepCalls(line: string): string[][] {
  const words = shellWords(line.replace(/\\\n/g, ' ').replace(/\n.*| +# .*/s, '')) ?? [];
  const calls: string[][] = [[]];
  for (const word of words) {
    if (/^(\$|\|\|?|&&?|2?>>?|<+)$/.test(word)) calls.push([]);
    else calls.at(-1)?.push(word);
  }
  return calls.flatMap((call) => (call.includes('skep') ? [call.slice(call.indexOf('skep') + 1)] : []));
}

/** Returns the arguments that the command's action would receive. Throws on a usage error. */
export async function parsedLine(argv: readonly string[]) {
  const { words } = sortWords(verbs, argv);
  checkVerb(verbs, words[0]);
  const program = await buildProgram(host, verbs, words.slice(0, 1));
  let acting = program;
  for (const command of allCommands(program))
    command.action(() => {
      acting = command;
    });
  await program.parseAsync(words, { from: 'user' });
  return { command: commandWords(acting), args: acting.processedArgs as unknown[], flags: acting.opts() };
}
