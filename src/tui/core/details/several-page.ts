/** Stacks the describe, raw or why output of several subjects on one page. */

import { gap, heading } from '../answer-lines.ts';
import { factsUnder } from '../facts.ts';
import type { TextSpec } from '../text-page.ts';

/** @param texts one for each subject, in the same order */
export function severalText(what: string, names: readonly string[], texts: readonly TextSpec[]): TextSpec {
  return {
    crumb: `${what}(${names.join(', ')})`,
    title: `${what} of ${names.length}`,
    wants: texts.flatMap(({ wants }, at) => wants.map((want) => ({ ...want, id: `${at} ${want.id}` }))),
    lines: (facts, context) =>
      texts.flatMap((text, at) => [
        ...(at === 0 ? [] : [gap]),
        heading(names[at] ?? ''),
        ...text.lines(factsUnder(facts, `${at} `, ''), context),
      ]),
    command: (context) => texts.map((text) => text.command(context)).join(' && '),
  };
}
