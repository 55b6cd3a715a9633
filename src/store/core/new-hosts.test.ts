import { expect, test } from 'vitest';
import {
  buildActual,
  buildDesired,
  buildDrained,
  buildTask,
  clusterRecords,
} from '../../../test/kit/builders.ts';
import { buildVolume, nfs } from '../../../test/kit/volumes/volume-play.ts';
import type { CellId } from '../../model/ids.ts';
import { placementSchema } from '../../model/placement.ts';
import type { Move } from '../../model/recovery.ts';
import type { Volume } from '../../model/volume.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { decode, encode } from './codec.ts';
import {
  actualKey,
  certificatePrefix,
  edgeSettingsKey,
  hostPrefix,
  keyOf,
  revokedKey,
  userPrefix,
  volumeKey,
} from './keys.ts';
import type { Kind, RecordOf } from './kinds.ts';
import { onNewHosts, recordsOfMove } from './new-hosts.ts';

const [old, heir] = ['old', 'new'] as [CellId, CellId];
const move: Move = { heirs: { old: heir }, labels: {}, renames: { 'cache.old': 'cache.new' } };

function moved<K extends Kind>(kind: K, key: string, record: RecordOf<K>): RecordOf<K> | undefined {
  const put = onNewHosts({ key, value: encode(kind, record) }, move, 5_000);
  const read = put && decode(kind, put.value);
  if (read?.ok === false) throw new Error(read.reason);
  return read?.value;
}

const movedVolume = (volume: Volume) => moved('volume', volumeKey(volume), volume);

test('holds a volume that had data, clears its home and invalidates its old copies', () => {
  const standby = { id: 's', kind: 'standby', cellId: old, epoch: 1, at: 1 } as const;
  const before = buildVolume('shop/data', old, { sets: [standby], restoredEpoch: 1 });
  const after = movedVolume(before);
  expect(after).toMatchObject({ id: before.id, isNew: true, epoch: 2, sets: [] });
  expect(after?.hold?.text).toContain('skep volume cancel shop/data');
  expect([after?.home, after?.restoredEpoch]).toEqual([undefined, undefined]);
  expect(after?.data).not.toBe(before.data);
});

test('only lets unused volumes start empty, and leaves volumes with a driver unchanged', () => {
  expect(movedVolume(buildVolume('fresh', old, { isNew: true }))?.hold).toBeUndefined();
  const filling = buildVolume('filling', old, {
    isNew: true,
    hold: { text: 'data is being imported', since: 1 },
  });
  expect(movedVolume(filling)?.hold).toBeDefined();
  const shared = buildVolume('shared', undefined, { driver: nfs });
  expect(movedVolume(shared)).toEqual(shared);
});

test('renames a per-host volume after the replacement host', () => {
  const volume = buildVolume('cache.old', old);
  const put = onNewHosts({ key: volumeKey(volume), value: encode('volume', volume) }, move, 1);
  expect(put?.key).toBe(volumeKey({ domain: 'default', name: 'cache.new' }));
  expect(movedVolume(volume)).toMatchObject({ name: 'cache.new', backedUpAs: { name: 'cache.old' } });
});

test('rewrites constraints and edge hosts to the replacement host', () => {
  const constraints = [
    'node.hostname==OLD',
    'node.id != old',
    'node.hostname == other',
    'node.labels.rack == old',
  ];
  const lrp = buildDesired({ placement: placementSchema.parse({ constraints }) });
  expect(moved('desired', keyOf('desired', lrp), lrp)?.placement.constraints).toEqual([
    'node.hostname == new',
    'node.id != new',
    ...constraints.slice(2),
  ]);
  const edge = (...hosts: string[]) =>
    moved('edgeSettings', edgeSettingsKey, { v: 1, proxyFrom: [], hosts: hosts as CellId[] })?.hosts;
  expect([edge('old', 'other'), edge('other')]).toEqual([['new'], undefined]);
});

test('removes all placements on old hosts and keeps completed work completed', () => {
  const records = clusterRecords({
    actual: [
      buildActual({ state: 'RUNNING', cellId: old, home: old, definition: 3 }),
      buildActual({ state: 'RUNNING', cellId: old, presence: 'SUSPECT' }),
      buildActual({ guid: 'migrate', state: 'COMPLETED' }),
    ],
    tasks: [buildTask({ state: 'RUNNING', cellId: old })],
    specs: [buildDrained(old)],
    domains: [],
  });
  const after = records.flatMap(([key, value]) => onNewHosts({ key, value }, move, 1) ?? []);
  const [web, migrate, task, ...others] = after.map(({ value }) => JSON.parse(value) as object);
  expect(web).toMatchObject({ state: 'UNCLAIMED', definition: 3 });
  expect(JSON.stringify(web)).not.toContain('"old"');
  expect([migrate, task, others]).toMatchObject([
    { state: 'COMPLETED' },
    { state: 'COMPLETED', failed: true },
    [],
  ]);
});

test('frees the old host names and keeps user certificates', () => {
  const kept = (key: string, roles: string[]) => {
    const record = {
      v: 1,
      serial: '1',
      name: 'x',
      roles,
      notAfter: 1,
      issuedAt: 1,
      issuedBy: '',
      keyHash: '',
    };
    return onNewHosts({ key, value: JSON.stringify(record) }, move, 1) !== undefined;
  };
  expect(kept(`${hostPrefix}x`, ['cell'])).toBe(false);
  expect(kept(`${certificatePrefix}1`, ['server', 'cell'])).toBe(false);
  expect(kept(`${certificatePrefix}1`, ['admin'])).toBe(true);
});

test('only suggests available remedies, and does not call a host lost in a drill', () => {
  const last = { id: 'abcd1234', at: 1, volume: 'data', bytes: 1, writers: [], addedBytes: 1, pauseMs: 1 };
  const backup = { ...backupDefaults, target: 's3:nas/all', since: 1, last };
  const [bare, saved] = [buildVolume('data', old), buildVolume('data', old, { backup })];
  expect(movedVolume(saved)?.hold?.text).toContain('lost with old. Restore it, or');
  expect(movedVolume(bare)?.hold?.text).toContain("lost with old. Import data with 'skep volume import', or");
  const put = { key: volumeKey(saved), value: encode('volume', saved) };
  const drilled = onNewHosts(put, { ...move, drillOf: 'living' }, 1)?.value;
  expect(drilled).toContain('the restore drill has no data for this volume');
  expect(drilled).not.toMatch(/lost|Restore it|Retry the restore|skep volume/);
});

test('drops a user who was revoked after the backup, and revokes their certificate', () => {
  const revocation = { v: 1, serial: 'A1', name: 'ann', at: 1, by: 'a restore' } as const;
  const revoking = { ...move, revoked: { revocations: [revocation], users: ['ann'] } };
  const isKept = (name: string) =>
    onNewHosts({ key: userPrefix + name, value: '{}' }, revoking, 1) !== undefined;
  expect(['ann', 'anna'].map(isKept)).toEqual([false, true]);

  const restored = { v: 1, from: 'backup', at: 2, asOf: 1, revision: 1, keepUntil: 0 } as const;
  expect(recordsOfMove(revoking, restored)).toContainEqual({
    key: revokedKey('A1'),
    value: encode('revoked', revocation),
  });
});

test('an instance follows its restored bind mount', () => {
  const instance = { ...buildActual({ guid: 'web' }), home: old };
  const put = { key: actualKey(instance.guid, 0), value: encode('actual', instance) };
  const homeAfter = (homes: Move['homes']) =>
    JSON.parse(onNewHosts(put, { ...move, homes }, 1)?.value ?? '').home;
  expect([homeAfter([{ guid: 'web', from: old, to: heir }]), homeAfter([])]).toEqual([heir, undefined]);
});
