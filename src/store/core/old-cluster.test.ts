/** Tests what a restored store inherits about the old cells and servers. None is assumed to be online. */
import { expect, test } from 'vitest';
import { buildActual, buildCell, buildTask, clusterRecords } from '../../../test/kit/builders.ts';
import { quorumSchema, serversRejoinMs } from '../../model/quorum.ts';
import { rosterSchema } from '../../model/roster.ts';
import { decode, type RecordValue } from './codec.ts';
import { certificatePrefix, type Key, parseKey, root } from './keys.ts';
import { OldCluster } from './old-cluster.ts';

function heritage(records: Parameters<typeof clusterRecords>[0]): Map<string, RecordValue> {
  const old = new OldCluster();
  for (const [key, value] of clusterRecords(records)) old.see(key, value);
  return new Map(
    old.heritage('h1', 9).map(({ key, value }) => {
      const read = decode((parseKey(key) as Key).kind, value);
      if (!read.ok) throw new Error(read.reason);
      return [key.slice(root.length), read.value];
    }),
  );
}

test('awaits all cells, including those not on the roster, but keeps settled losses', () => {
  const settled = { zone: 'y', lostAt: 3, settled: true };
  const roster = rosterSchema.parse({ v: 1, cells: { a: { zone: 'z' }, gone: settled } });
  const of = heritage({ roster, cells: [buildCell('a', { zone: 'z' }), buildCell('new', { zone: 'x' })] });
  expect(of.get('brain/roster')).toEqual({
    v: 1,
    cells: {
      a: { zone: 'z', version: '0.6.0', lostAt: 9, awaitedSince: 0 },
      new: { zone: 'x', version: '0.6.0', lostAt: 9, awaitedSince: 0 },
      gone: settled,
    },
  });
});

test('awaits a present cell that was marked lost, and a cell known only from its instances', () => {
  const settled = { zone: 'y', lostAt: 3, settled: true };
  const roster = rosterSchema.parse({ v: 1, cells: { back: settled } });
  const actual = [buildActual({ state: 'RUNNING', cellId: 'unheard' })];
  const of = heritage({ roster, actual, cells: [buildCell('back', { zone: 'x' })] });
  expect(of.get('brain/roster')).toEqual({
    v: 1,
    cells: {
      back: { zone: 'x', version: '0.6.0', lostAt: 9, awaitedSince: 0 },
      unheard: { zone: 'default', lostAt: 9, awaitedSince: 0 },
    },
  });
});

test('awaits the other servers', () => {
  const raw = Object.fromEntries(['h1', 'h2', 'h3'].map((name) => [`${root}server/${name}`, '{}']));
  expect(heritage({ raw }).get('brain/quorum')).toEqual(
    quorumSchema.parse({ v: 1, awaited: { servers: ['h2', 'h3'], until: 9 + serversRejoinMs } }),
  );
});

test('remembers the removed servers that may still have the CA keys', () => {
  const raw = { [`${root}brain/quorum`]: JSON.stringify({ v: 1, formerServers: { h4: 5 } }) };
  expect(heritage({ raw }).get('brain/quorum')).toMatchObject({ formerServers: { h4: 5 } });
});

test("records each cell's known containers", () => {
  const actual = [
    buildActual({ state: 'RUNNING', cellId: 'a', instanceGuid: 'i0' }),
    buildActual({ index: 1, state: 'CLAIMED', cellId: 'a', instanceGuid: 'i1' }),
    buildActual({ index: 2 }),
  ];
  const tasks = [buildTask({ state: 'RUNNING', cellId: 'a', attempt: 't1' }), buildTask({ guid: 'waits' })];
  const of = heritage({ actual, tasks, cells: ['a', 'idle'] });
  expect(of.get('stray/cell/a')).toMatchObject({ epoch: 9, known: ['i0', 'i1', 't1'] });
  expect(of.get('stray/cell/idle')).toMatchObject({ epoch: 9, known: [] });
});

test('records user certificates, but not host or unreadable ones', () => {
  const old = new OldCluster();
  const record = { v: 1, name: 'a', notAfter: 2, issuedAt: 1, issuedBy: 'root', keyHash: '' };
  for (const [serial, roles] of Object.entries({ A1: ['admin'], B2: [], C3: ['server', 'cell'] }))
    old.see(`${certificatePrefix}${serial}`, JSON.stringify({ ...record, serial, roles }));
  old.see(`${certificatePrefix}D4`, '{');
  expect(old.userSerials).toEqual(['A1', 'B2']);
});
