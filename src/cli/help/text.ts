/** `-h` fits a small terminal and begins with examples. `--help` has everything. */
import { Help } from 'commander';
import { clipped } from '../../base/core/text.ts';
import { type Command } from '../command.ts';
import { everyCommand } from '../flags.ts';
import { pathOf } from '../usage.ts';
import type { Verb } from '../verbs.ts';
import { helpPage, type Row, summaryOf } from './page.ts';
import { topShort } from './top.ts';

const wrapped = (text: string, columns: number): string[] => new Help().boxWrap(text, columns).split('\n');
const widthOf = (rows: readonly Row[]): number => Math.max(0, ...rows.map(([term]) => term.length));

export function longHelp(command: Command, verbs: readonly Verb[], columns = 100): string {
  const { usage, description, examples, sections, text } = helpPage(command, verbs);
  const lists = sections.map(({ heading, rows }) => {
    const width = widthOf(rows);
    const lines = rows.flatMap(([term, about]) =>
      wrapped(about, columns - width - 4).map((line, at) =>
        `  ${(at === 0 ? term : '').padEnd(width)}  ${line}`.trimEnd(),
      ),
    );
    return [heading, ...lines];
  });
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

/** The prompt needs the 24th line. */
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
  const all = sections.flatMap(({ heading, rows }) => (heading === everyCommand ? [] : rows));
  const room = screen.rows - heightOf(head) - 2;
  // The flags of the examples are those that most people need.
  const used = new Set(examples.join(' ').split(/[\s=]/));
  const isUsed = ([term]: Row): boolean =>
    !term.startsWith('-') || term.split(/[ ,]+/).some((flag) => used.has(flag));
  const chosen = new Set([...all.filter(isUsed), ...all]);
  const rest = [...chosen].slice(all.length > room ? room - 1 : room);
  const rows = all.filter((row) => !rest.includes(row));
  const lines = rows.map(([term, text]) => `  ${term.padEnd(widthOf(rows))}  ${text}`);
  if (rest.length > 0)
    lines.push(`  ${rest.length} more: ${rest.map(([term]) => /--\S+/.exec(term)?.[0] ?? term).join(', ')}`);
  const list = lines.length === 0 ? [] : [...lines.map((line) => clipped(line, screen.columns)), ''];
  return [...head, ...list, `Everything about it: ${pathOf(command)} --help\n`].join('\n');
}
