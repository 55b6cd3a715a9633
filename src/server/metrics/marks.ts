/** Chart markers for updates, crashes and lost hosts. */
import type { HistoryQuery, Mark, Series } from '../../api/metrics/history-shapes.ts';
import type { Period } from '../../api/metrics/points.ts';
import { isAbout } from '../../model/event.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { historyOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { withLateCrashes } from '../timeline/core/outage.ts';

export function marksOf(
  state: ClusterState,
  { kind, name }: Pick<HistoryQuery, 'kind' | 'name'>,
  { since, until, stepMs }: Period,
  series: readonly Series[],
): Mark[] {
  if (name === undefined) return [];
  const targets = kind === 'route' ? (state.edge.routes.get(name)?.value.targets ?? []) : [];
  const subjects = kind === 'instance' ? [name] : targets.map(({ guid }) => guid);
  const cells = new Set(kind === 'host' ? [name] : series.flatMap((one) => one.cells));
  const firstAt =
    kind === 'host' ? since : Math.min(...series.map(({ points }) => points[0]?.at ?? Infinity));
  const all = [
    // The event log may have dropped an old crash, but the rows still count it.
    ...series.flatMap((one) =>
      one.points
        .filter(({ restarts = 0 }) => restarts > 0)
        .map(({ at }) => ({
          at,
          kind: 'crash',
          text: `${kind === 'host' ? 'an instance' : one.name} crashed`,
        })),
    ),
    ...(kind === 'instance' && series.length === 0 ? [] : subjects).flatMap((subject) =>
      updatesOf(state, subject.split('/')[0] as ProcessGuid),
    ),
    ...fromEvents(
      state,
      subjects,
      (cell, at) => cells.has(cell) && at >= firstAt,
      kind === 'host' ? name : undefined,
    ),
  ];
  // Keep the last marker of each kind per step.
  const byStep = new Map<string, Mark>();
  for (const mark of all.filter(({ at }) => at >= since && at < until))
    byStep.set(`${mark.kind} ${Math.floor((mark.at - since) / stepMs)}`, mark);
  return [...byStep.values()].sort((a, b) => a.at - b.at);
}

function updatesOf(state: ClusterState, guid: ProcessGuid): Mark[] {
  const desired = state.desired.get(guid)?.value;
  return (desired === undefined ? [] : historyOf(state, desired).toReversed())
    .filter(({ number }) => number > 1)
    .flatMap(({ number, at, failed }) => [
      { at, kind: 'update', text: `${guid} was updated to version ${number}` },
      ...(failed ? [{ at: failed.at, kind: 'update', text: `version ${number} of ${guid} failed` }] : []),
    ]);
}

/** A host that is still offline has sent no rows, so it is identified from its instances' events. */
function fromEvents(
  { events }: ClusterState,
  subjects: readonly string[],
  wasOn: (cell: string, at: number) => boolean,
  host: string | undefined,
): Mark[] {
  const marks: Mark[] = [];
  for (const event of withLateCrashes([...events.values()])) {
    const { type, at, subject, cellId } = event;
    const isOwn = (): boolean => subjects.some((one) => isAbout(event, one));
    if (type === 'instance.crashed' && (isOwn() || (host !== undefined && cellId === host)))
      marks.push({ at, kind: 'crash', text: `${subject} crashed` });
    if ((type === 'cell.lost' && wasOn(subject, at)) || (type === 'instance.suspect' && isOwn()))
      marks.push({ at, kind: 'lost', text: `${cellId ?? subject} went down` });
  }
  return marks;
}
