import { expect, test } from 'vitest';
import { buildActual, buildDesired, buildTask } from '../../../../test/kit/builders.ts';
import { buildVolume, mountOf, nfs } from '../../../../test/kit/volumes/volume-play.ts';
import { rightsOf } from '../../../agent/network-rights.ts';
import type { ActualLrp } from '../../../model/actual-lrp.ts';
import { type DesiredLrp, desiredLrpSchema } from '../../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { routeSchema } from '../../../model/route.ts';
import { defaultHttpsSettings, httpsSettingsSchema, sourceFor } from '../../../model/route-certificate.ts';
import { backupDefaults } from '../../../model/volume-backup.ts';
import { decode, encode } from '../../../store/core/codec.ts';
import {
  actualKey,
  caSetKey,
  clusterBackupKey,
  clusterBackupKeysKey,
  desiredKey,
  dnsProviderKey,
  httpsSettingsKey,
  keyringKey,
  loginKey,
  publicAddressesKey,
  root,
  sealedKey,
  taskKey,
  userPrefix,
  volumeKey,
} from '../../../store/core/keys.ts';
import { type Kind, type RecordOf } from '../../../store/core/kinds.ts';
import { DrillRecords } from './drill-records.ts';

const shared = buildVolume('shared', undefined, { driver: nfs });
const hosts = ['shop.skep.dev', '*.skep.dev'];
const routes = hosts.map((host) =>
  routeSchema.parse({ v: 1, host, targets: [{ guid: 'web', port: 80 }], at: 1, by: '' }),
);
const drill = new DrillRecords({ volumes: [shared], rehearsals: [], routes });

function admitted<K extends Kind>(kind: K, key: string, record: RecordOf<K>): RecordOf<K> | undefined {
  const put = drill.admit({ key, value: encode(kind, record) });
  const read = put && decode(kind, put.value);
  if (read?.ok === false) throw new Error(read.reason);
  return read?.value;
}

const lrpWith = (fields: object): DesiredLrp => desiredLrpSchema.parse({ ...buildDesired(), ...fields });
const copyWith = (fields: object) => admitted('desired', desiredKey(buildDesired().guid), lrpWith(fields));

test('excludes unlisted keys, CAs, users and credentials for external services', () => {
  const isKept = (key: string): boolean => drill.admit({ key, value: '{}' }) !== undefined;
  const sealed = (['alert', 'sink', 'git', 'certificate', 'authority', 'backup'] as const).map((kind) =>
    sealedKey(kind, 'x'),
  );
  const others = [`${root}later/x`, `${root}sealed/later/x`, `${root}cluster`, caSetKey, `${userPrefix}ann`];
  expect([...sealed, ...others, dnsProviderKey, clusterBackupKeysKey].filter(isKept)).toEqual([]);
  expect([keyringKey, sealedKey('secret', 'word/1'), loginKey('ghcr.io')].map(isKept)).toEqual([
    true,
    true,
    true,
  ]);
});

test('excludes records that would contact external systems or claim an address', () => {
  expect(admitted('publicAddresses', publicAddressesKey, { v: 1, all: [] })).toBeUndefined();
  expect(admitted('httpsSettings', httpsSettingsKey, defaultHttpsSettings)).toBeUndefined();
  const target = { v: 1, ...backupDefaults, target: '/all', since: 1, owner: 'o', repository: 'r' } as const;
  expect(admitted('clusterBackup', clusterBackupKey, target)).toBeUndefined();
  const task = buildTask();
  expect(admitted('task', taskKey(task.guid), task)).toBeUndefined();
});

test.each<[string, unknown]>([
  ['privileged', true],
  ['networkMode', 'host'],
  ['dns', ['192.0.2.53']],
  ['watchImage', {}],
  ['service', { egress: [{ protocol: 'all', destinations: ['0.0.0.0/0'] }] }],
  ['mounts', [{ kind: 'host', source: '/srv/www', path: '/www', readOnly: true }, mountOf('shared')]],
])('strips %s from a service', (field, value) => {
  expect(copyWith({ [field]: value })).toEqual(copyWith({}));
});

test('a service is isolated but keeps its name, digest, volumes and access to other applications', () => {
  const imageDigest = `sha256:${'a'.repeat(64)}`;
  const kept = {
    imageDigest,
    generation: 3,
    everyCell: true,
    mounts: [mountOf('data')],
    networks: [{ name: 'proxy' }],
  };
  const copy = copyWith({
    ...kept,
    service: { mayReach: ['billing'], publish: [{ hostPort: 80, containerPort: 80 }] },
  });
  expect(copy).toMatchObject({ ...kept, guid: buildDesired().guid, expose: [{ port: 80 }] });
  expect(copy?.service?.publish).toBeUndefined();
  expect(copy && rightsOf(copy)).toMatchObject({
    isSealed: true,
    egress: [],
    mayReach: ['billing', '_proxy'],
  });
  const inRehearsal = { ...copy, rehearsal: { id: 'r', of: 'other' as ProcessGuid } } as DesiredLrp;
  expect(rightsOf(inRehearsal).mayReach).toBeUndefined();
  expect(copyWith({ rehearsal: inRehearsal.rehearsal })).toBeUndefined();
});

test('a volume keeps its hold but loses settings that would write to a backup target', () => {
  const hold = { text: 'lost', since: 1 };
  const bare = buildVolume('data', undefined, { isNew: true, hold });
  const backup = { ...backupDefaults, target: 's3:nas/own', since: 1 };
  const real = { ...bare, backup, drill: { schedule: 'daily', timeZone: 'UTC', since: 1 } };
  expect(admitted('volume', volumeKey(real), real)).toEqual(bare);
  expect(admitted('volume', volumeKey(shared), shared)).toBeUndefined();
});

test('keeps only instances that must not run again', () => {
  const isKept = (one: ActualLrp) => admitted('actual', actualKey(one.guid, one.index), one) !== undefined;
  expect([buildActual({ state: 'COMPLETED' }), buildActual()].map(isKept)).toEqual([true, false]);
});

test('uses the internal CA for every route', () => {
  const settings = httpsSettingsSchema.parse({ ...JSON.parse(drill.own[0]?.value ?? ''), v: 1 });
  expect(hosts.map((host) => sourceFor(host, settings))).toEqual(['internal', 'internal']);
});
