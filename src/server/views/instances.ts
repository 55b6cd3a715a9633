/**
 * The list of instances. It has one row for each record, so an instance of a lost or drained cell has two rows for a
 * while.
 */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import { outerOf, withPort } from '../../model/address.ts';
import { instanceListState } from '../../model/display-state.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ActualSlot } from '../../store/core/keys.ts';
import { zoneOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ActualSlots } from '../../store/core/versioned.ts';
import { instanceReason } from '../../wording/descriptions/instance-status.ts';
import { instanceHealth, type RowHealth } from '../../wording/workloads/row-health.ts';
import { healthValues, rowFacts, type SourceContext } from './health.ts';
import { InstanceKeys, keyOf } from './instance-keys.ts';
import { clipText, isInScope, noLabels, usedValues, type ViewSource, valuesOf } from './source.ts';

/** Returns all records at the row's index. Avoids `split`, since it runs for every row of a new list. */
function slotsOf(state: ClusterState, key: string): ActualSlots | undefined {
  const slash = key.indexOf('/');
  const second = key.indexOf('/', slash + 1);
  const index = Number(second < 0 ? key.slice(slash + 1) : key.slice(slash + 1, second));
  return state.actual.get(key.slice(0, slash) as ProcessGuid)?.get(index);
}

function slotOf(key: string): ActualSlot {
  const second = key.indexOf('/', key.indexOf('/') + 1);
  return second < 0 ? 'ordinary' : (key.slice(second + 1) as ActualSlot);
}

const instanceOf = (state: ClusterState, key: string): ActualLrp | undefined =>
  slotsOf(state, key)?.[slotOf(key)]?.value;

function healthOf(state: ClusterState, key: string, context: SourceContext): RowHealth | undefined {
  const slots = slotsOf(state, key);
  const actual = slots?.[slotOf(key)]?.value;
  if (actual === undefined) return undefined;
  const desired = lrpOf(state, actual);
  return instanceHealth(actual, valuesOf(slots), desired, rowFacts(state, context));
}

function portsOf({ netInfo }: ActualLrp): string {
  if (netInfo === undefined || netInfo.ports.length === 0) return '';
  const ports = netInfo.ports.map(({ containerPort, hostPort }) => `${hostPort}→${containerPort}`);
  return clipText(withPort(outerOf(netInfo), ports.join(',')));
}

export function instancesSource(context: SourceContext): ViewSource {
  const keys = new InstanceKeys();

  return {
    keyColumn: 'instance',
    scopes: ['guid', 'cell', 'domain'],
    keys: (state, scope) => keys.all(state, scope),
    touched: (touched, state, scope) => keys.touched(touched, state, scope),
    estimate: (state, { guid, cell }) => {
      if (guid !== undefined) return state.actual.get(guid as ProcessGuid)?.size ?? 0;
      if (cell !== undefined) return state.claimsByCell.get(cell as CellId)?.size ?? 0;
      let count = 0;
      for (const indexes of state.actual.values()) count += indexes.size;
      return count;
    },
    stateOf(state, key, scope) {
      const actual = instanceOf(state, key);
      if (actual === undefined || !isInScope(actual, scope)) return undefined;
      if (actual.presence !== 'ORDINARY') keys.noteExtra(key);
      return instanceListState(actual);
    },
    healthOf: (state, key) => healthOf(state, key, context)?.health,
    values(state, key) {
      const actual = instanceOf(state, key);
      const health = healthOf(state, key, context);
      if (actual === undefined || health === undefined) return undefined;
      return {
        instance: key,
        state: instanceListState(actual),
        ready: actual.state === 'RUNNING' ? actual.routable : null,
        cell: actual.cellId ?? '',
        crashes: actual.crashCount,
        ports: portsOf(actual),
        reason: clipText(instanceReason(actual)),
        zone: zoneOf(state, actual.cellId),
        domain: actual.domain,
        instanceGuid: actual.instanceGuid ?? '',
        definition: actual.definition ?? 1,
        since: actual.since,
        ...usedValues(context.figures.of(actual.cellId, actual.instanceGuid)),
        ...healthValues(health),
        retryAt: health.retryAt,
      };
    },
    used(state, key) {
      const { cellId, instanceGuid } = instanceOf(state, key) ?? {};
      return usedValues(context.figures.of(cellId, instanceGuid));
    },
    *measured(state, key) {
      const { cellId, instanceGuid } = instanceOf(state, key) ?? {};
      if (cellId !== undefined && instanceGuid !== undefined) yield { cellId, instanceGuid };
    },
    *showing(state, cellId, containers) {
      for (const guid of containers) {
        const ref = state.claimOn(cellId, guid);
        if (ref !== undefined) yield keyOf(ref.guid, ref.index, ref.slot);
      }
    },
    labels(state, key) {
      const actual = instanceOf(state, key);
      return actual === undefined ? noLabels : keys.labelsOf(state, actual.guid);
    },
  };
}
