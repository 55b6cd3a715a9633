/** Renders the description of a resource as lines of a text page. */

import { roughSpan } from '../../base/core/words.ts';
import {
  type Description,
  type Fact,
  factText,
  type TimeFormat,
} from '../../wording/descriptions/description.ts';
import { gap, heading, timeText, withLocalTimes } from './answer-lines.ts';
import type { PageContext } from './page.ts';
import type { TextLine } from './text-line.ts';

export const timeFormatOf = (context: PageContext): TimeFormat => ({
  now: context.now,
  ago: (at) => timeText(at, context),
  duration: roughSpan,
  localize: (message) => withLocalTimes(message, context),
});

export const factLine = ({ label, text, tone }: Fact): TextLine => ({ key: label, text, role: tone });

export const descriptionLines = (description: Description): TextLine[] =>
  description.flatMap(({ title, facts }) => [
    ...(title === undefined ? [] : [gap, heading(title)]),
    ...facts.map(factLine),
  ]);

/**
 * Renders a description for a small pane, without its details.
 * @param together the labels of short facts that share one line
 */
export function summaryLines(description: Description, together: readonly string[]): TextLine[] {
  const shown = description.flatMap(({ facts }) => facts).filter(({ isDetail }) => isDetail !== true);
  const short = shown.filter(({ label = '' }) => together.includes(label));
  return shown.flatMap((one) => {
    if (!short.includes(one)) return { text: factText(one), role: one.tone };
    return one === short[0] ? { text: short.map(factText).join('   ') } : [];
  });
}
