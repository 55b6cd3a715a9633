/** The ways out of a problem, as data. Its hint is written from them, so people and programs get the same advice. */
import { shellWord } from './text.ts';

export interface Way {
  /** `restore a backup`. */
  readonly text: string;
  /** The words after `skep`. They work as they are. Absent: no command of Skep does it, or a value must be chosen. */
  readonly command?: readonly string[] | undefined;
  /** `the writes since that backup`. Other costs are listed in api/status/fix-costs.ts. */
  readonly loses?: string | undefined;
  /** It changes nothing: the command only shows more, or the advice is to wait. */
  readonly onlyReads?: boolean | undefined;
}

export interface Advice {
  readonly hint: string;
  readonly ways: readonly Way[];
}

/** Servers send the released spellings in `Way.command`, because older clients run it. People see the current ones. */
function currentSpelling(command: readonly string[]): string[] {
  const words = command.map((word) => (word === '--cell' ? '--host' : word));
  const [noun, verb, name = '', flag] = words;
  if (noun !== 'volume' || verb !== 'backup' || flag === undefined) return words;

  return flag === '--drill' ? [noun, 'drill', name, ...words.slice(4)] : words.with(1, 'backup-config');
}

export const commandText = (command: readonly string[]): string =>
  ['skep', ...currentSpelling(command)].map((word) => shellWord(word)).join(' ');

export const wayText = ({ text, command }: Way): string =>
  command === undefined ? text : `${text}: ${commandText(command)}`;

/** @param ways the safest first */
export const advice = (...ways: readonly Way[]): Advice => ({ hint: ways.map(wayText).join('; or '), ways });

/** For a single way whose command speaks for itself. */
export const justRun = (text: string, ...command: string[]): Advice => ({
  hint: commandText(command),
  ways: [{ text, command }],
});

/** The same for a command that only shows more. */
export const lookAt = (...command: string[]): Advice => ({
  hint: commandText(command),
  ways: [{ text: command[0] === 'why' ? 'see why' : 'show details', command, onlyReads: true }],
});
