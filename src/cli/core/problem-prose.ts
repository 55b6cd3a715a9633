/** Formats a problem's cause, effects and suggested fixes. */

import type { Problem } from '../../api/status/status-shapes.ts';
import { wayText } from '../../base/core/advice.ts';
import { plural, someLines } from '../../base/core/text.ts';
import { fixCost } from '../../wording/status/fix-costs.ts';
import type { ProblemGroup } from '../../wording/status/problem-groups.ts';
import { escapeText } from './escape.ts';
import type { Paint } from './format.ts';

const shownMax = 12;
const textMaxLength = 300;

/** Cuts the middle of a long text that may quote a workload, since a stack trace has its error at either end. */
const abridgedText = ({ code, text }: Problem): string =>
  text.length <= textMaxLength || !/^(update|image|lrp|task|schedule)\./.test(code)
    ? text
    : `${text.slice(0, textMaxLength / 2)} ... ${text.slice(-textMaxLength / 3)}`;

/** Puts each command at the end of its line, so it is easy to copy. */
export function groupLines({ cause, effects, severity, ways }: ProblemGroup, paint: Paint): string[] {
  const broken = someLines(effects.map(abridgedText), shownMax);
  const lines = [
    `${paint(severity === 'error' ? 'red' : 'yellow', 'PROBLEM')}  ${escapeText(abridgedText(cause))}`,
  ];
  lines.push(...broken.map((text) => `         - ${escapeText(text)}`));
  for (const [at, way] of ways.slice(0, shownMax).entries()) {
    lines.push(`    ${paint('cyan', at === 0 ? 'Try:' : ' or:')} ${escapeText(wayText(way))}`);
    const cost = way.onlyReads ? undefined : fixCost(way);
    if (cost !== undefined) lines.push(`           ${paint('yellow', escapeText(cost))}`);
  }
  if (ways.length > shownMax)
    lines.push(`         ${plural(ways.length - shownMax, 'more option')}: skep ui`);
  return lines;
}
