/** The one-line cluster summary. For older servers that do not send it, it is derived from the counts. */
import { sentLine } from '../../../api/status/first-line.ts';
import type { Headline, Status } from '../../../api/status/status-shapes.ts';
import { plural } from '../../../base/core/text.ts';
import { grouped } from '../columns-format.ts';

export type Level = Headline['level'];
type Item = Headline['items'][number];

export const headlineOf = (status: Status): Headline => sentLine(status) ?? counted(status);

/** Builds a headline from the status counts alone. */
function counted({ lrps, cells, leader, problems }: Status): Headline {
  const lost = cells.lost ?? 0;
  const troubles: readonly (readonly [count: number, level: Level, text: string])[] = [
    [leader === undefined ? 1 : 0, 'bad', 'no leader'],
    [lost, 'bad', `${plural(lost, 'host')} down`],
    [cells.engineDown, 'bad', `${plural(cells.engineDown, 'engine')} down`],
    [lrps.crashed, 'bad', `${plural(lrps.crashed, 'instance')} crashed`],
    [lrps.unplaced, 'bad', `${plural(lrps.unplaced, 'instance')} unschedulable`],
    [lrps.suspect, 'warn', `${plural(lrps.suspect, 'instance')} on lost hosts`],
  ];
  const items = troubles.flatMap(([count, level, text]): Item[] => (count === 0 ? [] : [{ level, text }]));
  if (items.length === 0) items.push(calm(lrps, problems.length));
  const isWhole = lrps.suspect === 0 && lrps.instancesRunning >= lrps.instancesDesired;
  return {
    level: items[0]?.level ?? 'ok',
    items,
    lists: {
      lrps: lrps.crashed + lrps.unplaced > 0 ? 'bad' : isWhole ? 'ok' : 'warn',
      cells: lost + cells.engineDown > 0 ? 'bad' : 'ok',
      tasks: 'ok',
    },
  };
}

function calm({ instancesRunning, instancesDesired }: Status['lrps'], problems: number): Item {
  if (problems > 0) return { level: 'warn', text: `${plural(problems, 'problem')}; see :brain` };
  if (instancesDesired === 0) return { level: 'ok', text: 'nothing running yet' };
  const text = `${grouped(instancesRunning)} of ${grouped(instancesDesired)} instances running`;
  return { level: instancesRunning < instancesDesired ? 'warn' : 'ok', text };
}
