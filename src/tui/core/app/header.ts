/** The status line: the cluster name and its problems, worst first, followed by a count of any that do not fit. */

import type { Headline } from '../../../api/status/status-shapes.ts';
import { roughSpan } from '../../../base/core/words.ts';
import { isFailingOver } from '../../../wording/status/problem-groups.ts';
import { formatClock, formatTime } from '../columns-format.ts';
import type { Canvas } from '../screen/frame.ts';
import { keyName } from '../screen/key.ts';
import { clip, fit, widthOf } from '../screen/text.ts';
import type { Theme } from '../screen/theme.ts';
import type { AppModel, AppParts } from './app-model.ts';

interface Fact {
  /** Absent for neutral information. */
  readonly level?: Headline['level'] | undefined;
  readonly text: string;
}

const gap = 3;

/** Always keeps the note that lists are live, or they would be mistaken for historical data. */
function pastText(time: string, columns: number): string {
  const whole = ` PAST ${time} in logs, charts and diagnostics. Lists are live.`;
  return widthOf(whole) <= columns ? whole : ` PAST ${time}, but lists are live.`;
}

export function drawHeader(model: AppModel, canvas: Canvas, theme: Theme, keysOf: AppParts['keysOf']): void {
  const { glyphs } = theme;
  let x = canvas.text(1, 0, clip(model.context, 24, glyphs.more), theme.attr('strong')) + 2;
  if (model.settings.readOnly) x = canvas.text(x, 0, 'READ-ONLY', theme.attr('strong')) + 2;
  const { at, times } = model.settings;
  if (at !== undefined) {
    const text = pastText(formatTime(at, times), canvas.columns - x);
    canvas.text(x, 0, fit(text, canvas.columns - x), theme.attr('flashWarn'));
    return;
  }
  const facts = factsOf(model);
  canvas.link(x, canvas.columns, 0, { command: 'problems' });
  const [key] = model.status && model.status.verdict.level !== 'ok' ? keysOf('problems') : [];
  // At 80 columns, the sentence about a failover needs the whole line.
  const isCrowded = canvas.columns < (model.status?.problemList?.some(isFailingOver) ? 100 : 60);
  const way = key === undefined || isCrowded ? '' : `  press ${keyName(key)}`;
  const end = canvas.columns - widthOf(way);
  const shown = fitting(facts, end - x);
  for (const { level, text } of facts.slice(0, shown)) {
    if (level !== undefined) x = canvas.text(x, 0, `${glyphs.severity[level]} `, theme.attr(level));
    const role = level === 'bad' || level === 'warn' ? level : level ? 'text' : 'dim';
    x = canvas.text(x, 0, clip(text, end - x, glyphs.more), theme.attr(role)) + gap;
  }
  if (shown < facts.length) canvas.text(x, 0, moreText(facts.length - shown), theme.attr('dim'));
  canvas.text(end, 0, way, theme.attr('key'));
}

const moreText = (count: number): string => `+${count} more`;

/** Returns how many items fit alongside the "+N more" label. The first is always shown, even if truncated. */
function fitting(facts: readonly Fact[], room: number): number {
  const widths = facts.map(({ level, text }) => widthOf(text) + (level === undefined ? 0 : 2));
  const takes = (count: number): number =>
    widths.slice(0, count).reduce((sum, width) => sum + width + gap, 0) +
    (count < facts.length ? widthOf(moreText(facts.length - count)) : -gap);
  let count = facts.length;
  while (count > 1 && takes(count) > room) count -= 1;
  return count;
}

function factsOf(model: AppModel): readonly Fact[] {
  const { status, connection, settings, now, skewMs } = model;
  const facts: Fact[] = [];
  if (connection.state === 'lost')
    facts.push({ level: 'bad', text: `NO SERVER since ${formatClock(connection.since, settings.times)}` });
  // While disconnected, do not present a stale healthy status as current.
  if (status === undefined || (facts.length > 0 && status.verdict.level === 'ok'))
    return facts.length > 0 ? facts : [{ text: `connecting to ${connection.server}` }];
  for (const [at, { level, text, since }] of status.verdict.items.entries()) {
    const age = since === undefined ? '' : ` ${roughSpan(now + skewMs - since)}`;

    // Only the first item gets the healthy icon. The rest are advice.
    facts.push({ level: level === 'ok' && at > 0 ? undefined : level, text: text + age });
  }
  return facts;
}
