import { expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, clusterRecords } from '../../../test/kit/builders.ts';
import { dumpPages, loadDump } from '../../../test/kit/scheduler/load-dump.ts';
import { MemoryStore } from '../../../test/kit/store/memory/memory-store.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { buildVolume } from '../../../test/kit/volumes/volume-play.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { MutableState } from '../../store/core/fold.ts';
import { applicationKey, rebalanceKey, volumeKey } from '../../store/core/keys.ts';
import type { ApiContext } from '../context.ts';
import { debugState } from './debug-state.ts';

const signal = new AbortController().signal;
const clock = virtualClock();

function stateOf(records: Iterable<readonly [string, string]>): MutableState {
  const state = new MutableState();
  const stored = [...records].map(([key, value], place) => ({ key, value, revision: place + 1 }));
  state.replace({ revision: 9, records: stored });
  return state;
}

async function dump(state: MutableState, limit: number): Promise<string> {
  const replica = { state, staleReason: '', waitFor: async () => undefined };
  const context = { replica, clock, clusterId: 'c', server: 'a' } as unknown as ApiContext;
  const pages: string[] = [];
  for (let after: string | undefined; ; ) {
    const query = { limit, ...(after === undefined ? {} : { after }) };
    const page = await debugState(context, { query }, { actor: 'test', signal });
    pages.push(JSON.stringify(page));
    if (page.next === undefined) return pages.join('\n');
    after = page.next;
  }
}

const records = clusterRecords({
  desired: [buildDesired()],
  actual: [buildActual(), buildActual({ index: 1, state: 'RUNNING', cellId: 'cell-1' })],
  cells: [buildCell('cell-1')],
});
const rebalance = { v: 1, by: 'uid 0', at: 1, asked: 1, moves: [] };

test('includes a rebalance in progress', async () => {
  const text = await dump(stateOf([...records, [rebalanceKey, JSON.stringify(rebalance)]]), 2);
  const rows = dumpPages(text).flatMap((page) => page.rows);
  expect(rows.find(({ key }) => key === rebalanceKey)?.value).toEqual(rebalance);
});

test('includes volumes and applications, without fields that may contain passwords', async () => {
  const backup = { ...backupDefaults, target: '/backups', since: 1, before: 'dump -p hunter2' };
  const driver = { name: 'local', options: { type: 'cifs', o: 'password=hunter2' } };
  const facts = { at: 1, by: 'ann' };
  const application = {
    v: 1,
    name: 'shop',
    services: [],
    routes: [],
    secrets: [],
    filled: {},
    middlewares: [],
    history: [{ ...facts, number: 1, message: '', changes: [] }],
    apply: { ...facts, id: 'a', kind: 'up', steps: [] },
  };
  const volumes = [buildVolume('data', 'a', { backup }), buildVolume('media', undefined, { driver })];
  const stored = [
    [applicationKey('shop'), JSON.stringify(application)] as const,
    ...volumes.map((volume) => [volumeKey(volume), JSON.stringify(volume)] as const),
  ];
  const text = await dump(stateOf(stored), 2);
  expect(dumpPages(text).flatMap(({ rows }) => rows.map(({ value }) => value))).toMatchObject([
    application,
    { home: 'a', backup: { target: '/backups' } },
    { driver: { name: 'local' } },
  ]);
  expect(text).not.toContain('hunter2');
});

test.each([1, 2, 100])('a dump with page size %i loads back unchanged', async (limit) => {
  const store = new MemoryStore(clock);
  const text = await dump(stateOf(records), limit);
  expect(loadDump(store, text, { withLeased: true })).toBe([...records].length);
  const loaded = store.list('/').map(({ key, value }) => [key, JSON.parse(value)]);
  const wanted = [...records].map(([key, value]) => [key, { ...JSON.parse(value), v: 1 }]);
  expect(new Map(loaded as [string, unknown][])).toEqual(new Map(wanted as [string, unknown][]));
});

test('loading skips leased records by default and rejects invalid dumps', async () => {
  const store = new MemoryStore(clock);
  loadDump(store, await dump(stateOf(records), 100));
  expect(store.list('/').map(({ key }) => key)).not.toContainEqual(expect.stringContaining('presence'));
  expect(() => loadDump(store, '{"v":2,"rows":[]}')).toThrow('line 1 is no page of a dump');
  expect(() => loadDump(store, '{"v":1,"rows":[{"key":"/other","value":1}]}')).toThrow('/other');
});
