/** A cause with what it broke and the ways out, as text for people. */
import type { ProblemGroup } from '../../api/status/problem-groups.ts';
import { wayText } from '../../base/core/advice.ts';
import { someLines } from '../../base/core/text.ts';
import { escapeText } from './escape.ts';
import type { Paint } from './format.ts';

const shownMax = 12;

/** Each command ends its line, so that people can copy it. */
export function groupLines({ cause, effects, ways }: ProblemGroup, paint: Paint): string[] {
  const broken = someLines(
    effects.map(({ text }) => text),
    shownMax,
  );
  const lines = [`${paint('red', 'PROBLEM')}  ${escapeText(cause.text)}`];
  lines.push(...broken.map((text) => `         - ${escapeText(text)}`));
  for (const [at, way] of ways.slice(0, shownMax).entries()) {
    lines.push(`    ${paint('cyan', at === 0 ? 'Try:' : ' or:')} ${escapeText(wayText(way))}`);
    if (way.loses !== undefined)
      lines.push(`           ${paint('yellow', `loses ${escapeText(way.loses)}`)}`);
  }
  if (ways.length > shownMax) lines.push(`         ${ways.length - shownMax} more options: skep ui`);
  return lines;
}
