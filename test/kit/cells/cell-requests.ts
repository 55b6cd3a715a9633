/**
 * Shared fixture for cell request tests: a fresh in-memory store and replica per test, a virtual clock, the LRP `web`,
 * and requests from `cell-1`.
 */

import { afterEach, beforeEach } from 'vitest';
import type { CellRequestName } from '../../../src/api/cells/cell-protocol.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog } from '../../../src/base/log.ts';
import { type ActualLrp, claim, newActualLrp } from '../../../src/model/actual-lrp.ts';
import type { CellId, InstanceGuid, ProcessGuid } from '../../../src/model/ids.ts';
import { commitQueue } from '../../../src/server/cell-commits.ts';
import { createCellEvents } from '../../../src/server/cell-events.ts';
import type { CellContext } from '../../../src/server/cell-report.ts';
import { answerCellRequest } from '../../../src/server/dispatcher/cell-requests.ts';
import { decode } from '../../../src/store/core/codec.ts';
import { type ActualSlot, actualKey } from '../../../src/store/core/keys.ts';
import { createReplica } from '../../../src/store/follow-replica.ts';
import type { Replica } from '../../../src/store/replica.ts';
import { testVault } from '../secrets/vault.ts';
import { type MemoryBbs, memoryBbs } from '../store/memory/memory-bbs.ts';
import { type VirtualClock, virtualClock } from '../virtual-clock.ts';

export const web = 'web' as ProcessGuid;
export const cell = 'cell-1' as CellId;
export const other = 'cell-2' as CellId;
export const netInfo = {
  address: '10.0.0.1',
  instanceAddress: '172.17.0.2',
  ports: [{ containerPort: 80, hostPort: 61001 }],
};

export const presence = {
  v: 1,
  cellId: cell,
  bootId: 'b-1',
  zone: 'default',
  capacity: { memoryMb: 1, diskMb: 1, containers: 1 },
  os: 'linux',
  arch: 'x64',
  address: '10.0.0.1',
  version: '0.6.0',
  engine: { ok: true, name: 'docker' },
  registeredAt: 1,
};

export const started = (instanceGuid = 'i-1', more: object = {}) => ({
  guid: 'web',
  index: 0,
  instanceGuid,
  netInfo,
  containerId: 'c-1',
  routable: true,
  ...more,
});
export const crashed = (instanceGuid = 'i-1') => ({
  guid: 'web',
  index: 0,
  instanceGuid,
  reason: 'exited with status 3',
});
export const stopped = (instanceGuid = 'i-1') => ({ guid: 'web', index: 0, instanceGuid });

/** A server's cell-facing request handlers. */
export class CellRequests {
  readonly clock: VirtualClock = virtualClock();
  readonly bbs: MemoryBbs = memoryBbs({ clock: this.clock });
  readonly replica: Replica = createReplica({ bbs: this.bbs, clock: this.clock, log: silentLog });
  readonly life = new AbortController();

  async begin(): Promise<void> {
    void this.replica.run(this.life.signal);
    await this.clock.settle();
  }

  contextOf(cellId: CellId = cell, seen: Replica = this.replica): CellContext {
    const { bbs, clock, life } = this;
    const commits = commitQueue(bbs, life.signal);
    const common = { clock, rng: seededRng(7), log: silentLog, commits };
    return {
      ...common,
      cellId,
      replica: seen,
      bbs,
      vault: testVault(),
      events: createCellEvents({ ...common, server: 's-1' }),
      reports: new Map(),
      dispatcher: { openStream: () => Promise.reject(new Error('no cell is connected')) },
      signal: life.signal,
    };
  }

  /** Returns '' on success, otherwise the error code. */
  async ask(method: CellRequestName, params: unknown, context = this.contextOf()): Promise<string> {
    const answer = await answerCellRequest(context, method, params);
    await this.clock.settle();
    return 'error' in answer ? answer.error.code : '';
  }

  async put(key: string, value: string): Promise<void> {
    await this.bbs.commit([{ compare: [], puts: [{ key, value }] }], { signal: this.life.signal });
    await this.clock.settle();
  }

  claimed(instanceGuid = 'i-1', cellId = cell, index = 0): ActualLrp {
    const now = this.clock.now();
    const fresh = newActualLrp({ guid: web, index, domain: 'default' }, now, 'epoch');
    const move = claim(fresh, { instanceGuid: instanceGuid as InstanceGuid, cellId }, now);
    if (!move.ok) throw new Error(move.refusal);
    return move.next;
  }

  async read(key: string): Promise<string | undefined> {
    return (await this.bbs.read([key], { signal: this.life.signal })).records[0]?.value;
  }

  async actual(slot: ActualSlot = 'ordinary'): Promise<ActualLrp | undefined> {
    const text = await this.read(actualKey(web, 0, slot));
    const decoded = text === undefined ? undefined : decode('actual', text);
    return decoded?.ok ? decoded.value : undefined;
  }

  events(): string[] {
    return [...this.replica.state.events.values()].map((e) => `${e.type} ${e.subject}: ${e.message}`);
  }
}

/** Call once at the top of a test file. Returns a getter for the current test's fixture. */
export function cellRequests(): () => CellRequests {
  let fixture: CellRequests | undefined;
  beforeEach(async () => {
    fixture = new CellRequests();
    await fixture.begin();
  });
  afterEach(() => fixture?.life.abort());
  return () => {
    if (fixture === undefined) throw new Error('a scene is there only while a test runs');
    return fixture;
  };
}
