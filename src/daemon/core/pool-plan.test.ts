import { describe, expect, test } from 'vitest';
import type { PoolRequest } from '../../model/storage-pool.ts';
import { type PoolFacts, planPool } from './pool-plan.ts';

const gb = 2 ** 30;
const size = (count: number): PoolRequest => ({ bytes: count * gb });
const sdb = { device: '/dev/sdb' };

const blank = { bytes: 50 * gb, signatures: [], isBusy: false };
const formatted = (uuid: string) => ({ ...blank, signatures: [{ type: 'xfs', uuid }] });
const record = { uuid: 'own', mountPoint: '/volumes', isActive: true, originals: [] };
const inFile = { record: { ...record, file: '/pool.img' }, fileBytes: 10 * gb, reservedBytes: 10 * gb };
const onDevice = { record: { ...record, ...sdb } };
const usedBy = (role: PoolFacts['users'][number]['role']) => ({
  users: [{ name: 'db', volume: 'data', role }],
});

const host: PoolFacts = {
  host: 'host-a',
  file: '/pool.img',
  record: undefined,
  disk: { type: 'ext4', freeBytes: 70 * gb, totalBytes: 100 * gb },
  fileBytes: 0,
  reservedBytes: 0,
  usedBytes: 0,
  pointBytes: 0,
  device: blank,
  hasXfsTools: true,
  volumes: [],
  dockerVolumes: [],
  volumeBytes: 0,
  users: [],
};
const fullDisk = { disk: { ...host.disk, freeBytes: gb } };

type Case = [string, Partial<PoolFacts>, PoolRequest, string];

describe('planPool', () => {
  test.each<Case>([
    ['a file that leaves exactly 20% free', {}, size(50), 'ms longer'],
    ['a file in the space of restore points', { pointBytes: 10 * gb }, size(60), 'delete the restore points'],
    ['growth, counting only the added space', inFile, size(60), 'from 10G to 60G'],
    ['the same size on a full disk', { ...inFile, ...fullDisk }, size(10), 'keep the pool'],
    ['an empty device', {}, sdb, 'format /dev/sdb'],
    ['growth on a renamed device', { ...onDevice, device: formatted('own') }, { device: '/dev/sdc' }, 'grow'],
    [
      'resuming on its own device',
      { record: { ...onDevice.record, isActive: false }, device: formatted('own') },
      sdb,
      'continue',
    ],
    ['stopping a service', usedBy('service'), size(10), 'stop db'],
  ])('allows %s', (_, facts, request, step) => {
    expect(planPool({ ...host, ...facts }, request).join('\n')).toContain(step);
  });

  test.each<Case>([
    ['a file that leaves too little free', {}, size(51), 'less than 20%'],
    ['growth that leaves too little free', inFile, size(61), 'less than 20%'],
    ['shrinking', inFile, size(9), 'cannot shrink'],
    ['a pool that would start nearly full', { volumeBytes: 9 * gb }, size(10), 'too small'],
    [
      'adopted volumes that do not fit',
      { ...inFile, usedBytes: 7 * gb, volumeBytes: 2 * gb },
      size(10),
      'too small',
    ],
    ['a file on an untested file system', { disk: { ...host.disk, type: 'zfs' } }, size(10), 'requires ext4'],
    ['a path that is not a device', { device: undefined }, sdb, 'not a block device'],
    ['a busy device', { device: { ...blank, isBusy: true } }, sdb, 'in use'],
    ['another XFS file system', { device: formatted('other') }, sdb, 'not empty'],
    [
      'a partition table',
      { device: { ...blank, signatures: [{ type: 'dos', uuid: null }] } },
      sdb,
      'not empty',
    ],
    ['a second device', onDevice, sdb, 'another device'],
    ['a device in place of a file', inFile, sdb, 'already has a pool'],
    ['a file in place of a device', onDevice, size(10), 'is on a device'],
    ['stopping a task', usedBy('task'), size(10), 'task db'],
    ['stopping a mirrored database', usedBy('primary'), size(10), 'would fail over'],
    ['stopping an unmanaged container', usedBy('unmanaged'), size(10), 'does not manage'],
  ])('refuses %s', (_, facts, request, reason) => {
    expect(() => planPool({ ...host, ...facts }, request)).toThrow(reason);
  });
});
