/** Suggested fixes as structured data. Hints are generated from them, so people and programs get the same advice. */
import { shellWord } from './text.ts';

export interface Way {
  /** A description, such as `restore a backup`. */
  readonly text: string;
  /** Ready-to-run arguments to `skep`. Omitted if the fix has no command or requires choosing a value. */
  readonly command?: readonly string[] | undefined;
  /** What the fix discards, such as `the writes since that backup`. Other costs are in wording/status/fix-costs.ts. */
  readonly loses?: string | undefined;
  /** Set if following the advice changes nothing, because it only shows details or suggests waiting. */
  readonly onlyReads?: boolean | undefined;
}

export interface Advice {
  readonly hint: string;
  readonly ways: readonly Way[];
}

/** 0.5.0 servers suggest commands in spellings that no longer exist. Remove this in the next release. */
export function currentSpelling(command: readonly string[]): string[] {
  const words = command.map((word) => (word === '--cell' ? '--host' : word));
  const [noun, verb, name = '', flag] = words;
  if (noun !== 'volume' || verb !== 'backup' || flag === undefined) return words;

  return flag === '--drill' ? [noun, 'drill', name, ...words.slice(4)] : words.with(1, 'backup-config');
}

export const commandText = (command: readonly string[]): string =>
  ['skep', ...currentSpelling(command)].map((word) => shellWord(word)).join(' ');

export const wayText = ({ text, command }: Way): string =>
  command === undefined ? text : `${text}: ${commandText(command)}`;

/** @param ways the fixes, safest first */
export const advice = (...ways: readonly Way[]): Advice => ({ hint: ways.map(wayText).join('; or '), ways });

/** Advice with a single self-explanatory command. */
export const justRun = (text: string, ...command: string[]): Advice => ({
  hint: commandText(command),
  ways: [{ text, command }],
});

/** Like `justRun`, for a read-only command. */
export const lookAt = (...command: string[]): Advice => ({
  hint: commandText(command),
  ways: [{ text: command[0] === 'why' ? 'see why' : 'show details', command, onlyReads: true }],
});
