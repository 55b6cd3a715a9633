/** The LRP list, with desired and actual instance counts. */

import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { wantedInstances } from '../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isAsleep } from '../../wording/workloads/autoscale-text.ts';
import { lrpHealth, type RowHealth } from '../../wording/workloads/row-health.ts';
import { imageWithSidecars } from '../../wording/workloads/sidecar-text.ts';
import { lrpsTouched } from '../images/pulls.ts';
import { healthValues, rowFacts, type SourceContext } from './health.ts';
import type { LrpTally } from './lrp-counts.ts';
import { Overview, servicesOf } from './overview.ts';
import { clipText, labelText, noLabels, type Scope, usedValues, type ViewSource } from './source.ts';

export const desiredOf = (state: ClusterState, guid: string): DesiredLrp | undefined =>
  state.desired.get(guid as ProcessGuid)?.value;

/** Returns the LRP's display state, one of those in view-columns.ts. */
function lrpState(desired: DesiredLrp, { counts, records }: LrpTally): string {
  const wanted = wantedInstances(desired);
  if (isAsleep(desired)) return 'asleep';
  if (wanted === 0) return records === 0 && desired.removedAt === undefined ? 'stopped' : 'stopping';
  if (counts.crashed + counts.suspect + counts.unplaced > 0) return 'degraded';
  if (counts.completed >= wanted) return 'completed';
  return counts.ready + counts.completed >= wanted ? 'ok' : 'starting';
}

function healthOf(
  state: ClusterState,
  desired: DesiredLrp,
  tally: LrpTally,
  context: SourceContext,
  used = context.figures.ofLrp(state, desired.guid),
): RowHealth {
  const { serving, records } = tally;
  const worst = tally.worst(state.actual.get(desired.guid), context.now());
  const memoryPercent = used?.memoryLimitPercent;
  const lrp = {
    desired,
    wanted: wantedInstances(desired),
    serving,
    completed: tally.counts.completed,
    records,
    worst,
    memoryPercent,
  };
  return lrpHealth(lrp, rowFacts(state, context));
}

function isInScope(state: ClusterState, desired: DesiredLrp, { guid, cell, domain }: Scope): boolean {
  if (guid !== undefined && desired.guid !== guid) return false;
  if (domain !== undefined && desired.domain !== domain) return false;
  return cell === undefined || runsOn(state, cell, desired.guid);
}

function runsOn(state: ClusterState, cell: string, wanted: string): boolean {
  for (const { guid } of state.claimsByCell.get(cell as CellId)?.values() ?? [])
    if (guid === wanted) return true;
  return false;
}

function guidsOn(state: ClusterState, cell: string): Set<string> {
  const guids = new Set<string>();
  for (const { guid } of state.claimsByCell.get(cell as CellId)?.values() ?? []) guids.add(guid);
  return guids;
}

/** Larger LRPs are not sampled faster, since their totals barely change within 15 s. */
const measuredMax = 100;

/** Selects the LRPs in a list. */
function membersOf({
  counter,
}: SourceContext): Pick<ViewSource, 'scopes' | 'keys' | 'touched' | 'estimate' | 'stateOf'> {
  const chosen = new Overview();
  return {
    scopes: ['guid', 'cell', 'domain', 'overview'],
    keys(state, { guid, cell, overview }) {
      if (guid !== undefined) return [guid];
      if (overview !== undefined) return chosen.keys(state, overview);
      return cell === undefined ? state.desired.keys() : guidsOn(state, cell);
    },
    touched(touched, state, { overview }) {
      const guids = lrpsTouched(touched, state);
      // A new application may take over LRPs that do not change.
      return overview !== undefined && touched.applications ? [...guids, ...servicesOf(state)] : guids;
    },
    estimate: (state, { guid, overview }) => (guid === undefined ? (overview ?? state.desired.size) : 1),
    stateOf(state, guid, scope) {
      const { overview } = scope;
      if (overview !== undefined && !chosen.admit(state, guid as ProcessGuid, overview)) return undefined;
      const desired = desiredOf(state, guid);
      if (desired === undefined || !isInScope(state, desired, scope)) return undefined;
      return lrpState(desired, counter.of(state, desired.guid));
    },
  };
}

export function lrpsSource(context: SourceContext): ViewSource {
  const { counter, figures } = context;
  return {
    keyColumn: 'lrp',
    ...membersOf(context),
    healthOf(state, guid) {
      const desired = desiredOf(state, guid);
      return desired && healthOf(state, desired, counter.of(state, desired.guid), context).health;
    },
    values(state, guid) {
      const desired = desiredOf(state, guid);
      if (desired === undefined) return undefined;
      const tally = counter.of(state, desired.guid);
      const { counts } = tally;
      const used = figures.ofLrp(state, desired.guid);
      const health = healthOf(state, desired, tally, context, used);
      return {
        lrp: guid,
        state: lrpState(desired, tally),
        running: counts.ready + counts.notReady,
        desired: wantedInstances(desired),
        ready: counts.ready,
        claimed: counts.claimed,
        unclaimed: counts.unclaimed,
        crashed: counts.crashed,
        suspect: counts.suspect,
        leaving: counts.evacuating + counts.stopping,
        memoryMb: desired.memoryMb,
        image: clipText(imageWithSidecars(desired)),
        domain: desired.domain,
        labels: clipText(labelText(desired.labels)),
        since: desired.createdAt,
        ...usedValues(used),
        crashes: tally.crashes,
        ...healthValues(health),
        retryAt: health.retryAt,
      };
    },
    used: (state, guid) => usedValues(figures.ofLrp(state, guid as ProcessGuid)),
    *measured(state, guid) {
      const held = state.actual.get(guid as ProcessGuid);
      if (held === undefined || held.size > measuredMax) return;
      for (const slots of held.values()) {
        for (const { cellId, instanceGuid } of recordsOf(slots)) {
          if (cellId !== undefined && instanceGuid !== undefined) yield { cellId, instanceGuid };
        }
      }
    },
    *showing(state, cellId, containers) {
      for (const guid of containers) {
        const ref = state.claimOn(cellId, guid);
        if (ref !== undefined) yield ref.guid;
      }
    },
    labels: (state, guid) => desiredOf(state, guid)?.labels ?? noLabels,
  };
}
