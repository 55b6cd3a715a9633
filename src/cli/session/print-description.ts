/** Prints the description of a resource for the `show` commands. */

import type { Description, Fact, TimeFormat, Tone } from '../../wording/descriptions/description.ts';
import { escapeText, painted } from '../core/escape.ts';
import { type Colour, formatAge, formatDuration } from '../core/format.ts';
import { displayWidth, padEnd } from '../core/table.ts';
import type { Cli } from './cli.ts';
import { timeText, withLocalTimes } from './local-times.ts';

export function timeFormatOf(cli: Cli): TimeFormat {
  const now = cli.io.clock.now();
  return {
    now,
    ago: (at) => `${formatAge(at, now)} ago (${timeText(cli, at)})`,
    duration: formatDuration,
    localize: (message) => withLocalTimes(cli, message),
  };
}

const colours: Readonly<Record<Tone, Colour>> = { ok: 'green', warn: 'yellow', bad: 'red', strong: 'bold' };

/** Prints the resource's kind and name, followed by its description. */
export function printDescription(cli: Cli, kind: string, name: string, description: Description): void {
  for (const { title, facts } of description) {
    if (title === undefined) {
      printFacts(cli, [{ label: kind, text: name }, ...facts].map(capitalized), '');
      continue;
    }
    // Labels in these sections can be names, such as those of variables, so they keep their case.
    cli.print('');
    cli.print(`${title}:`);
    printFacts(cli, facts, '  ');
  }
}

const capitalized = (fact: Fact): Fact => ({
  ...fact,
  label: fact.label?.replace(/^./, (first) => first.toUpperCase()),
});

function printFacts(cli: Cli, facts: readonly Fact[], indent: string): void {
  const labelText = (label = ''): string => label && `${escapeText(label)}:`;
  const width = Math.max(...facts.map(({ label }) => displayWidth(labelText(label))));
  for (const { label, text, tone } of facts) {
    const head = label === undefined ? '' : padEnd(labelText(label), width + 2);
    const value = tone === undefined ? escapeText(text) : cli.paint(colours[tone], escapeText(text));
    cli.print(painted(`${indent}${head}${value}`.trimEnd()));
  }
}
