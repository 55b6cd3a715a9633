/**
 * Restarts a crashed instance as soon as its dependency is ready again, instead of backing off for up to 16 minutes.
 * During a PostgreSQL upgrade, the whole application depends on the database.
 */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { defaults } from '../../model/defaults.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import { isReady } from '../../model/instance-problem.ts';
import { volumesOf } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import { volumeOf } from '../../store/core/volumes.ts';

type Actual = Versioned<ActualLrp>;

const recordsOf = ({ actual }: ClusterState, guid: ProcessGuid): Actual[] =>
  [...(actual.get(guid)?.values() ?? [])].flatMap(({ ordinary }) => ordinary ?? []);

function servicesBeside({ applications, desired }: ClusterState, guid: ProcessGuid) {
  const all = applications.get(desired.get(guid)?.value.domain ?? '')?.value.services ?? [];
  return { all, own: all.find((service) => service.guid === guid) };
}

/** The period of the service's last PostgreSQL upgrade. After a failure, the old version needs time to start. */
function upgradePeriodOf(
  state: ClusterState,
  guid: ProcessGuid,
): { since: Millis; until: Millis } | undefined {
  const lrp = state.desired.get(guid)?.value;
  for (const use of lrp === undefined ? [] : volumesOf(lrp, { index: 0 })) {
    const { job, ended } = volumeOf(state, use) ?? {};
    if (job?.kind === 'upgrade') return { since: job.since, until: Infinity };

    const end = ended?.['upgrade'];
    if (end?.since !== undefined) return { since: end.since, until: end.at + defaults.dependencyWaitMs };
  }
  return undefined;
}

function crashedDuringUpgrade(state: ClusterState, crashed: ActualLrp, database: ProcessGuid): boolean {
  const period = database === crashed.guid ? undefined : upgradePeriodOf(state, database);
  return period !== undefined && period.since <= crashed.since && crashed.since <= period.until;
}

/** Returns when to restart a crashed instance early because a dependency is ready again, or Infinity if never. */
export function earlyStartOf(
  state: ClusterState,
  { value, revision }: Actual,
  { restart, completes }: DesiredLrp,
): Millis {
  const isBackingOff = value.isFinal !== true && value.pauseMs !== null && restart?.delayMs === undefined;
  const { all, own } = servicesBeside(state, value.guid);
  const times = all
    .filter(
      ({ name, guid }) =>
        (isBackingOff && own?.needs.includes(name)) ||
        // Skep interrupted the service, so its restart policy does not apply. A job may be partly done.
        (completes !== 'must' && crashedDuringUpgrade(state, value, guid)),
    )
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
  const wasUpgraded = upgradePeriodOf(state, guid) !== undefined;
  return all
    .filter(({ needs }) => wasUpgraded || (own !== undefined && needs.includes(own.name)))
    .flatMap((service) => recordsOf(state, service.guid))
    .flatMap(({ value }) => (value.state === 'CRASHED' ? value : []));
}
