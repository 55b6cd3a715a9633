/** Computes completions at the cursor from the same command definitions as the help, without running any command. */

import { commandAliases, type Verb } from '../command-list/verbs.ts';
import { type Row, shownCommands, shownVerbs, summaryOf } from '../help/page.ts';
import { type Command, type Option } from '../parsing/command.ts';
import { formats } from '../parsing/flags.ts';
import { subcommandOf } from '../parsing/usage.ts';
import type { CliProcess } from '../terminal/io.ts';
import { liveNames } from './live-names.ts';
import { filesAnswer } from './scripts.ts';
import { type Wanted, wantedByArgument, wantedByFlag } from './wanted.ts';

interface Cursor {
  command: Command;
  /** The number of arguments before the cursor. */
  count: number;
  /** The flag whose value is being completed. */
  option?: Option | undefined;
  readonly values: Record<string, string>;
}

function cursorAfter(program: Command, words: readonly string[]): Cursor {
  const cursor: Cursor = { command: program, count: 0, values: {} };
  for (const word of words.flatMap((one) => /^(--[^=]+)=(.*)$/s.exec(one)?.slice(1) ?? one)) {
    const { command, count, option } = cursor;
    const sub = count === 0 ? subcommandOf(command, word) : undefined;
    cursor.option = undefined;
    if (option !== undefined) cursor.values[option.name()] = word;
    else if (word.startsWith('-'))
      cursor.option = command.options.find((one) => one.required && one.is(word));
    else if (sub === undefined) cursor.count += 1;
    else cursor.command = sub;
  }
  return cursor;
}

interface Offer {
  readonly rows: readonly Row[];
  readonly wanted?: readonly Wanted[];
}

const plain = (words: readonly string[] = []): Row[] => words.map((word) => [word, '']);

function offerAt({ command, count, option }: Cursor, typed: string): Offer {
  if (option !== undefined)
    return {
      rows: plain(option.long === '--output' ? formats : option.argChoices),
      wanted: wantedByFlag(option),
    };
  if (typed.startsWith('-')) {
    const rows = command.options.flatMap((one): Row[] =>
      one.hidden ? [] : [[one.long ?? one.short ?? '', one.description]],
    );
    return { rows: [...rows, ['--help', 'show help']] };
  }
  const all = command.registeredArguments;
  const at = all.at(-1)?.variadic ? Math.min(count, all.length - 1) : count;
  const commands = count === 0 ? shownCommands(command).map((sub): Row => [sub.name(), summaryOf(sub)]) : [];
  return { rows: [...commands, ...plain(all[at]?.argChoices)], wanted: wantedByArgument(command, at) };
}

/** Names from the cluster are shown in a terminal, so they must be printable. */
const linesOf = (rows: readonly Row[], typed: string, before = ''): string[] =>
  [...new Map(rows)]
    .filter(([word]) => word.startsWith(typed) && /^[!-~]+$/.test(word))
    .map(([word, text]) => `${before}${word}\t${text.replace(/\s+/g, ' ')}`.trimEnd());

/** Plurals and aliases are offered only if no command matches. */
export function firstWords(verbs: readonly Verb[], typed: string): string[] {
  const own = linesOf(
    [
      ...shownVerbs(verbs).map(({ name, summary }): Row => [name, summary]),
      ['help', 'show help for a command'],
    ],
    typed,
  );
  return own.length > 0
    ? own
    : linesOf([...commandAliases(verbs), ...plain(['--help', '--version', '--context'])], typed);
}

/** Returns the candidates as lines for the shell's completion script. */
export async function laterWords(
  host: CliProcess,
  program: Command,
  words: readonly string[],
  last: string,
): Promise<string[]> {
  if (words.includes('--')) return [];
  const [, flag, typed = last] = /^(--[^=]+)=(.*)$/s.exec(last) ?? [];
  const cursor = cursorAfter(program, flag === undefined ? words : [...words, flag]);
  const { rows, wanted = [] } = offerAt(cursor, typed);
  if (wanted.includes('path')) return [filesAnswer];
  const names = await liveNames(host, cursor.values, wanted, typed).catch(() => []);
  return linesOf([...rows, ...names], typed, flag && `${flag}=`);
}
