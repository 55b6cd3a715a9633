/** Finds commands and flags that still work, but that a reader could not look up in the help. */
import type { Command } from '../../../src/cli/parsing/command.ts';
import { subcommandOf } from '../../../src/cli/parsing/usage.ts';

/** Only Skep itself runs this command, so it has no documented spelling. */
const internalCommand = 'hand-back-step';

/** @param words the words after `skep` */
export function hiddenSpellings(program: Command, words: readonly string[]): string[] {
  const hidden: string[] = [];
  let command = program;
  for (const word of words) {
    const sub = subcommandOf(command, word);
    if (sub === undefined || word === internalCommand) break;
    if (sub.isHidden || sub.name() !== word) hidden.push(word);
    command = sub;
  }

  for (const word of words) {
    if (word === '--') break;
    const option = command.options.find((one) => one.is(word));
    if (option === undefined) continue;
    // The help describes all the `--no-…` resets in one sentence.
    const isDocumented = !option.hidden || word.startsWith('--no-');
    if (!isDocumented || ![option.short, option.long].includes(word)) hidden.push(word);
  }
  return hidden;
}
