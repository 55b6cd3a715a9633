/** The examples of a command. A subcommand without any takes them from its parent. */
import { Command } from '../parsing/command.ts';
import { pathOf } from '../parsing/usage.ts';

/** Splits a command's extra help into text and examples. Each example starts with `$` and may span several lines. */
export function manualOf(command: Command): { readonly text: string; readonly examples: readonly string[] } {
  const all = command.detailsText;
  const [section = '', lines = ''] = /^Examples?:\n((?: {2}.*\n?)+)/m.exec(all) ?? [];
  return {
    text: all
      .replace(section, '')
      .replace(/\n{3,}/g, '\n\n')
      .trim(),
    examples: lines
      .trimEnd()
      .split(/\n(?= {2}\$ )/)
      .filter((example) => example !== ''),
  };
}

export function examplesOf(command: Command): readonly string[] {
  const isOwn = (example: string): boolean => `${example} `.includes(`${pathOf(command)} `);
  const { examples } = manualOf(command);
  if (examples.some(isOwn)) return examples;
  if (command.commands.length > 0)
    return command.commands.slice(0, 4).flatMap((sub) => examplesOf(sub).slice(0, 1));
  const ofNoun = command.parent === null ? [] : manualOf(command.parent).examples.filter(isOwn);
  if (ofNoun.length > 0) return ofNoun;
  return [`  $ ${pathOf(command)} ${command.exampleArguments ?? ''}`.trimEnd()];
}
