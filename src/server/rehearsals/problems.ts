/** Hides rehearsal copies from cluster problems, since they are allowed to fail. */

import type { FoundProblem } from '../../api/status/problem.ts';
import { withParts } from '../../base/core/with-parts.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { Counts } from '../../store/core/counts.ts';
import { parseKey } from '../../store/core/keys.ts';
import type { LrpGroup } from '../../store/core/lrp-watch.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { applicationsOf } from '../incidents/subjects.ts';

const copiesIn = ({ rehearsals, desired }: ClusterState): Set<ProcessGuid> =>
  new Set(
    [...rehearsals.values()].flatMap(({ value }) =>
      value.services.flatMap(({ guid }) => (desired.get(guid)?.value.rehearsal ? guid : [])),
    ),
  );

/** @param find gets a state whose counts leave the copies out */
export function withoutCopies(
  state: ClusterState,
  find: (state: ClusterState) => FoundProblem[],
): FoundProblem[] {
  const open = [...state.rehearsals.values()].flatMap(({ value }) =>
    value.phase === 'over' ? [] : value.name,
  );
  const found = find(uncounted(state));
  if (open.length === 0) return found;
  return found.filter((one) => !applicationsOf(state, one).some((name) => open.includes(name)));
}

/** The number of LRPs, excluding rehearsal copies. */
export const realLrpCount = (state: ClusterState): number => state.desired.size - copiesIn(state).size;

/** Returns the state with rehearsal copies excluded from its counts, but not from its records. */
export function uncounted(state: ClusterState): ClusterState {
  const copies = copiesIn(state);
  if (copies.size === 0) return state;
  const { lrpWatch, counts, desired, actual } = state;
  const ofCopies = new Counts();
  for (const guid of copies) {
    ofCopies.desired(undefined, desired.get(guid)?.value);
    for (const { ordinary, suspect } of actual.get(guid)?.values() ?? []) {
      if (ordinary) ofCopies.actual(ordinary.key, 'ordinary', undefined, ordinary.value);
      if (suspect) ofCopies.actual(suspect.key, 'suspect', undefined, suspect.value);
    }
  }
  const real = (group: LrpGroup): LrpGroup => {
    const all = [...group.all].filter((guid) => !copies.has(guid));
    return { all, count: all.length };
  };
  const realKeys = (keys: ReadonlySet<string>) =>
    new Set(
      [...keys].filter((key) => {
        const parsed = parseKey(key);
        return parsed?.kind !== 'actual' || !copies.has(parsed.guid);
      }),
    );
  return withParts(state, {
    lrpWatch: withParts(lrpWatch, {
      at(now) {
        const { down, shaken, starting } = lrpWatch.at(now);
        const late = new Set([...down.all, ...shaken.all]);
        const onTheirWay = [...copies].filter(
          (guid) => lrpWatch.startingSince(guid) !== undefined && !late.has(guid),
        );
        return { down: real(down), shaken: real(shaken), starting: starting - onTheirWay.length };
      },
    }),
    counts: withParts(counts, {
      lrpsWanted: counts.lrpsWanted - ofCopies.lrpsWanted,
      instancesDesired: counts.instancesDesired - ofCopies.instancesDesired,
      instancesRunning: counts.instancesRunning - ofCopies.instancesRunning,
      completed: counts.completed - ofCopies.completed,
      crashed: counts.crashed - ofCopies.crashed,
      suspect: counts.suspect - ofCopies.suspect,
      suspectsByCell: new Map(
        [...counts.suspectsByCell].flatMap(([cellId, all]) => {
          const count = all - (ofCopies.suspectsByCell.get(cellId) ?? 0);
          return count > 0 ? [[cellId, count] as const] : [];
        }),
      ),
      unplaced: realKeys(counts.unplaced),
      stuck: realKeys(counts.stuck),
      withImageData: realKeys(counts.withImageData),
    }),
  });
}
