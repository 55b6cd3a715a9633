/**
 * Restarts a crashed instance as soon as its dependency is ready again, instead of backing off for up to 16 minutes.
 */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { defaults } from '../../model/defaults.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import { isReady } from '../../model/instance-problem.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Versioned } from '../../store/core/versioned.ts';

type Actual = Versioned<ActualLrp>;

const recordsOf = ({ actual }: ClusterState, guid: ProcessGuid): Actual[] =>
  [...(actual.get(guid)?.values() ?? [])].flatMap(({ ordinary }) => ordinary ?? []);

function servicesBeside({ applications, desired }: ClusterState, guid: ProcessGuid) {
  const all = applications.get(desired.get(guid)?.value.domain ?? '')?.value.services ?? [];
  return { all, own: all.find((service) => service.guid === guid) };
}

/** Returns when to restart a crashed instance early because a dependency is ready again, or Infinity if never. */
export function earlyStartOf(
  state: ClusterState,
  { value, revision }: Actual,
  { restart }: DesiredLrp,
): Millis {
  if (value.isFinal === true || value.pauseMs === null || restart?.delayMs !== undefined) return Infinity;
  const { all, own } = servicesBeside(state, value.guid);
  const times = all
    .filter(({ name }) => own?.needs.includes(name))
    .map(({ guid }) => {
      const [first] = recordsOf(state, guid)
        .filter((instance) => isReady(instance.value))
        .sort((a, b) => a.revision - b.revision);
      if (first === undefined) return Infinity;
      if (first.revision > revision) return 0;
      // A service without a check is ready before it is listening, so allow a second attempt.
      const againAt = first.value.updatedAt + defaults.crashBackoffMs;
      return value.since < againAt ? againAt : Infinity;
    });
  return Math.min(...times);
}

/** The crashed instances of the services that depend on this one. */
export function crashedDependants(state: ClusterState, guid: ProcessGuid): ActualLrp[] {
  const { all, own } = servicesBeside(state, guid);
  return all
    .filter(({ needs }) => own !== undefined && needs.includes(own.name))
    .flatMap((service) => recordsOf(state, service.guid))
    .flatMap(({ value }) => (value.state === 'CRASHED' ? value : []));
}
