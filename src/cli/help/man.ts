/** skep(1): the help of every command as one manual page. */

import type { Verb } from '../command-list/verbs.ts';
import { generatedMark } from '../completion/scripts.ts';
import { type Command } from '../parsing/command.ts';
import { globalOptionsHeading } from '../parsing/flags.ts';
import { pathOf } from '../parsing/usage.ts';
import { allShown, type HelpPage, helpPage, type Section } from './page.ts';

/** Roff would render these as typographic characters, breaking copied commands. */
const signs: Readonly<Record<string, string>> = {
  '\\': '\\e',
  '-': '\\-',
  "'": '\\(aq',
  '`': '\\(ga',
  '~': '\\(ti',
  '^': '\\(ha',
  '…': '...',
};

const roff = (text: string): string =>
  text
    .replace(
      /[\\\-'`~^]|\P{ASCII}/gu,
      (sign) => signs[sign] ?? `\\[u${sign.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')}]`,
    )
    .replace(/^\./gm, '\\&.');

/** A paragraph with indented lines is a table or example, so its line breaks are preserved. */
const paragraph = (text: string): string[] =>
  /^ /m.test(text) ? ['.PP', '.nf', roff(text), '.fi'] : ['.PP', roff(text)];

const listOf = ({ heading, rows }: Section): string[] => [
  ...paragraph(heading),
  ...rows.flatMap(([term, text]) => ['.TP', `\\fB${roff(term)}\\fR`, roff(text)]),
];

const bodyOf = ({ description, examples, sections, text }: HelpPage): string[] => [
  ...paragraph(description),
  ...paragraph(examples.join('\n')),
  ...sections.filter(({ heading }) => heading !== globalOptionsHeading).flatMap(listOf),
  ...(text === '' ? [] : text.split('\n\n').flatMap(paragraph)),
];

/** @param program the root command, with all subcommands loaded */
export function manPage(program: Command, verbs: readonly Verb[]): string {
  const top = helpPage(program, verbs);
  const pages = allShown(program).map((command) => ({ path: pathOf(command), ...helpPage(command, verbs) }));
  const shared = pages[0]?.sections.filter(({ heading }) => heading === globalOptionsHeading) ?? [];
  return [
    `.\\" ${generatedMark}`,
    `.TH SKEP 1 "" "skep ${program.version()}"`,
    '.nh\n.ad l',
    '.SH NAME\nskep \\- run containers on a cluster of Linux hosts',
    `.SH SYNOPSIS\n${top.usage}`,
    '.SH DESCRIPTION',
    ...bodyOf(top),
    ...shared.flatMap(listOf),
    '.SH COMMANDS',
    ...pages.flatMap((page) => [`.SS ${roff(page.path)}`, roff(page.usage), ...bodyOf(page)]),
    '',
  ].join('\n');
}
