/** `-h` fits a small terminal and begins with examples. `--help` has everything. */

import { Help } from 'commander';
import { someOf } from '../../base/core/text.ts';
import type { Verb } from '../command-list/verbs.ts';
import { type Command } from '../parsing/command.ts';
import { globalOptionsHeading } from '../parsing/flags.ts';
import { pathOf } from '../parsing/usage.ts';
import { helpPage, type Row, summaryOf } from './page.ts';
import { topShort } from './top.ts';

const wrapped = (text: string, columns: number): string[] => new Help().boxWrap(text, columns).split('\n');
const widthOf = (rows: readonly Row[]): number => Math.max(0, ...rows.map(([term]) => term.length));

/** Lays out terms and their descriptions in two columns, wrapping the descriptions. */
function tableOf(rows: readonly Row[], columns: number): string[] {
  const width = widthOf(rows);
  return rows.flatMap(([term, about]) =>
    wrapped(about, columns - width - 4).map((line, at) =>
      `  ${(at === 0 ? term : '').padEnd(width)}  ${line}`.trimEnd(),
    ),
  );
}

export function longHelp(command: Command, verbs: readonly Verb[], columns = 100): string {
  const { usage, description, examples, sections, text } = helpPage(command, verbs);
  const lists = sections.map(({ heading, rows }) => [heading, ...tableOf(rows, columns)]);
  const parts = [
    [`Usage: ${usage}`],
    wrapped(description, columns),
    ['Examples:', ...examples],
    ...lists,
    [text],
  ];
  return `${parts
    .map((lines) => lines.join('\n'))
    .join('\n\n')
    .trimEnd()}\n`;
}

/** An 80×24 terminal, less one row for the shell prompt. */
const screen = { columns: 80, rows: 23 };
const exampleRows = 5;

const heightOf = (lines: readonly string[]): number =>
  lines
    .flatMap((line) => line.split('\n'))
    .reduce((sum, { length }) => sum + Math.max(1, Math.ceil(length / screen.columns)), 0);

export function shortHelp(command: Command): string {
  if (command.parent === null) return topShort;
  const { usage, examples, sections } = helpPage(command, []);
  const few = examples.filter((_, at) => at === 0 || heightOf(examples.slice(0, at + 1)) <= exampleRows);
  const head = ['Examples:', ...few, '', `Usage: ${usage}`, `  ${summaryOf(command)}`, ''];
  const all = sections.flatMap(({ heading, rows }) => (heading === globalOptionsHeading ? [] : rows));
  const room = screen.rows - heightOf(head) - 2;
  // Prioritize flags used in the examples, since most users need those.
  const used = new Set(examples.join(' ').split(/[\s=]/));
  const isUsed = ([term]: Row): boolean =>
    !term.startsWith('-') || term.split(/[ ,]+/).some((flag) => used.has(flag));

  const byPriority = [...new Set([...all.filter(isUsed), ...all])];

  // Drop whole rows until the list fits, so that no description is cut short.
  const linesFor = (count: number): string[] => {
    const omitted = byPriority.slice(count);
    return [
      ...tableOf(
        all.filter((row) => !omitted.includes(row)),
        screen.columns,
      ),
      ...omittedLine(omitted),
    ];
  };
  let count = Math.min(all.length, room);
  while (count > 0 && heightOf(linesFor(count)) > room) count -= 1;

  const list = all.length === 0 ? [] : [...linesFor(count), ''];
  return [...head, ...list, `Full help: ${pathOf(command)} --help\n`].join('\n');
}

/** Lists as many of the omitted terms as fit on one line. */
function omittedLine(rows: readonly Row[]): string[] {
  const names = rows.map(([term]) => /--[\w-]+/.exec(term)?.[0] ?? term);
  return names
    .map((_, at) => `  Also: ${someOf(names, at + 1)}`)
    .filter(({ length }) => length <= screen.columns)
    .slice(-1);
}
