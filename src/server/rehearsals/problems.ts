/** A copy is meant to fail, so nothing about it is a problem of the cluster. */

import type { FoundProblem } from '../../api/status/problem.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { parseKey } from '../../store/core/keys.ts';
import type { LrpGroup } from '../../store/core/lrp-watch.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { applicationsOf } from '../alerts/incidents/subjects.ts';
import { withParts } from '../applications/refusals.ts';

/** @param find gets a state whose counts leave the copies out */
export function withoutCopies(
  state: ClusterState,
  find: (state: ClusterState) => FoundProblem[],
): FoundProblem[] {
  const all = [...state.rehearsals.values()].map(({ value }) => value);
  const copies = new Set(
    all.flatMap(({ services }) =>
      services.flatMap(({ guid }) => (state.desired.get(guid)?.value.rehearsal ? guid : [])),
    ),
  );
  const domains = new Set(all.flatMap(({ name, phase }) => (phase === 'over' ? [] : name)));
  if (copies.size + domains.size === 0) return find(state);
  return find(uncounted(state, copies)).filter(
    (one) => !applicationsOf(state, one).some((name) => domains.has(name)),
  );
}

function uncounted(state: ClusterState, copies: ReadonlySet<ProcessGuid>): ClusterState {
  const { lrpWatch, counts, actual } = state;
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
  const crashed = [...copies]
    .flatMap((guid) => [...(actual.get(guid)?.values() ?? [])])
    .filter(({ ordinary }) => ordinary?.value.state === 'CRASHED');
  return withParts(state, {
    lrpWatch: withParts(lrpWatch, {
      at(now) {
        const { down, shaken, starting } = lrpWatch.at(now);
        return { down: real(down), shaken: real(shaken), starting };
      },
    }),
    counts: withParts(counts, {
      crashed: counts.crashed - crashed.length,
      unplaced: realKeys(counts.unplaced),
      stuck: realKeys(counts.stuck),
    }),
  });
}
