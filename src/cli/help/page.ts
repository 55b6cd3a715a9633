/** Structured help for a command, used to generate `-h`, `--help`, the man page and shell completion. */
import { Help } from 'commander';
import type { Verb } from '../command-list/verbs.ts';
import { type Command } from '../parsing/command.ts';
import { globalOptionsHeading } from '../parsing/flags.ts';
import { usageOf } from '../parsing/usage.ts';
import { examplesOf, manualOf } from './examples.ts';
import { flagGroups, headingOf } from './flag-groups.ts';
import { topExamples, topManual } from './top.ts';

export type Row = readonly [term: string, text: string];

export interface Section {
  readonly heading: string;
  readonly rows: readonly Row[];
}

export interface HelpPage {
  readonly usage: string;
  readonly description: string;
  readonly examples: readonly string[];
  readonly sections: readonly Section[];
  readonly text: string;
}

export const shownVerbs = (verbs: readonly Verb[]): Verb[] => verbs.filter(({ isHidden }) => !isHidden);

const usualVerbs = ['rm', 'set', 'add', 'show', 'ls'];

/** Returns the visible subcommands, with the standard ones (`ls`, `show` and so on) first. */
export const shownCommands = ({ commands, parent }: Command): Command[] =>
  commands
    .filter((sub) => !sub.isHidden)
    .sort((a, b) => (parent === null ? 0 : usualVerbs.indexOf(b.name()) - usualVerbs.indexOf(a.name())));

export const allShown = (command: Command): Command[] =>
  shownCommands(command).flatMap((sub) => [sub, ...allShown(sub)]);

export const summaryOf = (command: Command): string => command.summary() || command.description();

/** @param verbs the top-level commands, which can be listed without loading their modules */
export function helpPage(command: Command, verbs: readonly Verb[]): HelpPage {
  const head = { usage: usageOf(command), description: command.description() };
  if (command.parent === null) {
    const groups = [...Map.groupBy(shownVerbs(verbs), ({ group }) => group)].map(
      ([heading, some]): Section => ({ heading, rows: some.map(({ name, summary }) => [name, summary]) }),
    );
    return {
      ...head,
      examples: topExamples,
      sections: [...groups, ...flagSections(command)],
      text: topManual,
    };
  }
  const help = new Help();
  const sections: Section[] = [
    {
      heading: 'Arguments:',
      rows: command.registeredArguments.map((one) => [one.name(), help.argumentDescription(one)]),
    },
    ...[...Map.groupBy(shownCommands(command), (sub) => sub.helpGroup() || 'Commands:')]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([heading, subs]) => ({
        heading,
        rows: subs.map((sub): [string, string] => [sub.name(), summaryOf(sub)]),
      })),
    ...flagSections(command),
  ];
  return {
    ...head,
    examples: examplesOf(command),
    sections: sections.filter(({ rows }) => rows.length > 0),
    text: manualOf(command).text,
  };
}

function flagSections(command: Command): Section[] {
  const help = new Help();
  const family = flagGroups(command);
  const first = ['Options', ...Object.keys(family)].map((heading) => `${heading}:`);
  const shown = command.options.filter(({ hidden }) => !hidden);
  const groups = Map.groupBy(shown, (option) => headingOf(option, family));
  return [...new Set([...first, ...groups.keys()])].map((heading) => {
    const rows = (groups.get(heading) ?? []).map(
      (option): Row => [option.flags, help.optionDescription(option)],
    );
    if (heading === globalOptionsHeading) rows.push(['-h, --help', 'show brief (-h) or full (--help) help']);
    return { heading, rows };
  });
}
