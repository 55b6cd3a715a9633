/** Builds the records of an unhealthy cluster, and the incidents a server derives from them. */

import type { ActualLrp } from '../../../src/model/actual-lrp.ts';
import type { ClusterEvent } from '../../../src/model/event.ts';
import type { CellId } from '../../../src/model/ids.ts';
import type { RefusalCause } from '../../../src/model/refusal-cause.ts';
import { incidentsOf } from '../../../src/server/incidents/incidents.ts';
import type { ServerHealth } from '../../../src/server/quorum/server-health.ts';
import { findProblems } from '../../../src/server/status/problems.ts';
import { eventKey, leaderKey, rolloutKey, routeKey } from '../../../src/store/core/keys.ts';
import type { ClusterState } from '../../../src/store/core/state.ts';
import type { Replica } from '../../../src/store/replica.ts';
import {
  type ActualChange,
  buildActual,
  buildCell,
  buildDesired,
  builtAt,
  type ClusterRecords,
} from '../builders.ts';
import { contextAt } from '../server-context.ts';
import { stateReplica } from '../store/state-replica.ts';

export const running = { state: 'RUNNING', cellId: 'a', routable: true } as const;

export const crashedOn = (cellId: string, crashCount = 3): ActualChange => ({
  state: 'CRASHED',
  crashCount,
  crashCause: { code: 'exited', status: 3, said: 'starting\nno config' },
  crashes: Array.from({ length: crashCount }, (_, at) => ({
    cellId: cellId as CellId,
    at: builtAt - 1_000 * (crashCount - 1 - at),
  })),
});

export const refused = (cause: RefusalCause): Pick<ActualLrp, 'placementError'> => ({
  placementError: { message: cause.code, cause, cells: 1, counts: {} },
});

/** An LRP with one instance per entry. An array entry gives that index several records. `shop_db` belongs to `shop`. */
export function lrp(
  guid: string,
  indexes: readonly (ActualChange | ActualChange[])[],
  change = {},
): ClusterRecords {
  const domain = guid.includes('_') ? (guid.split('_')[0] as string) : 'default';
  return {
    desired: [buildDesired({ guid, domain, instances: indexes.length, ...change })],
    actual: indexes.flatMap((one, index) =>
      [one].flat().map((record) => buildActual({ guid, index, ...record })),
    ),
  };
}

export const raw = (key: string, value: object): ClusterRecords => ({
  raw: { [key]: JSON.stringify({ v: 1, ...value }) },
});

export const route = (host: string, guid: string): ClusterRecords =>
  raw(routeKey(host), { host, targets: [{ guid, port: 80 }], at: 0, by: '' });

export const event = (one: Omit<ClusterEvent, 'v' | 'message'> & { message?: string }): ClusterRecords =>
  raw(eventKey(one.at, one.subject.replace(/\W/g, '')), { message: '', ...one });

export function update(guid: string, change: object = {}, more: object = {}): ClusterRecords {
  const pace = { from: 1, to: 2, steadyMs: 0, watchMs: 0, stopFirst: true };
  const turns = [{ index: 0, since: builtAt }];
  const begun = {
    guid,
    id: 'u1',
    kind: 'update',
    by: 'ann',
    at: builtAt,
    atOnce: 1,
    timeoutMs: 60_000,
    turns,
  };
  return raw(rolloutKey(guid as never), { ...begun, change: { ...pace, ...change }, ...more });
}

export const lostHosts = (lost: readonly string[], present = ['a', 'x', 'y', 'z']): ClusterRecords => ({
  roster: {
    v: 1,
    cells: Object.fromEntries([
      ...present.map((name) => [name, { zone: 'z1' }]),
      ...lost.map((name) => [name, { zone: 'z1', lostAt: builtAt }]),
    ]),
  },
});

export function joined(parts: readonly ClusterRecords[]): ClusterRecords {
  const all = [raw(leaderKey, { server: 'a', since: 0, raftTerm: 2 }), ...parts];
  return {
    cells: [buildCell('a', { address: '192.0.2.1' })],
    ...(Object.assign({}, ...all) as ClusterRecords),
    desired: all.flatMap(({ desired = [] }) => desired),
    actual: all.flatMap(({ actual = [] }) => actual),
    tasks: all.flatMap(({ tasks = [] }) => tasks),
    raw: Object.fromEntries(all.flatMap((one) => Object.entries(one.raw ?? {}))),
  };
}

export interface Surroundings {
  readonly afterMs?: number;
  /** Parts of the server's context. */
  readonly context?: object;
  /** The health of each server, by name. */
  readonly servers?: Readonly<Record<string, string>>;
}

export const look = (parts: readonly ClusterRecords[], around: Surroundings = {}) =>
  lookAt(stateReplica(joined(parts)).state, builtAt + (around.afterMs ?? 0), around);

export function lookAt(state: ClusterState, now: number, { context, servers = {} }: Surroundings = {}) {
  const health = {
    servers: Object.entries(servers).map(([server, one]) => ({ server, memberId: server, health: one })),
    statuses: new Map(),
    reason: '',
  } as unknown as ServerHealth;
  const replica = { state, staleReason: '' };
  const api = contextAt(replica as Replica, now, context);
  const problems = findProblems(api, state, health, now);
  return { state, now, problems, incidents: incidentsOf(state, problems, now) };
}
