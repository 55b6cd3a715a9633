/** What the agent and the doctor see of a real XFS loop file. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { poolChecks } from '../../../src/agent/core/volume-doctor.ts';
import { volumeDirectories } from '../../../src/agent/host/volume-directories.ts';
import { requireFreeSpace } from '../../../src/agent/volumes/free-space.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { type PoolRecord, poolRecordName } from '../../../src/model/storage-pool.ts';
import { shell } from '../../kit/volumes/backup-cell.ts';
import { smallDisk } from '../../kit/volumes/small-disk.ts';

function hostWithPool(pool: Partial<PoolRecord>, text?: string) {
  const dataDir = mkdtempSync(join(tmpdir(), 'skep-pool-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const record: PoolRecord = {
    uuid: 'id',
    mountPoint: join(dataDir, 'volumes'),
    isActive: true,
    originals: [],
    ...pool,
  };
  writeFileSync(join(dataDir, poolRecordName), text ?? JSON.stringify(record));
  mkdirSync(`${record.mountPoint}.pool`);
  mkdirSync(record.mountPoint, { recursive: true });
  return volumeDirectories({ dataDir, volumeDir: record.mountPoint, clock });
}

test('reports a sparse loop file and a full pool, which refuses copies', async () => {
  const disk = smallDisk(320, 'xfs');
  onTestFinished(() => disk.close());
  const folders = hostWithPool({ mountPoint: disk.path, file: join(dirname(disk.path), 'image') });
  const doctor = async () => {
    const found = {
      host: 'a',
      path: disk.path,
      isReadOnly: false,
      pool: await folders.pool(),
      ...(await folders.disk()),
    };
    return JSON.stringify(poolChecks({ found }));
  };
  expect(await doctor()).toMatch(/no longer reserved.*skep host storage a --size 320M/);

  shell('fallocate -l 320M image', dirname(disk.path));
  expect(await doctor()).toMatch(/image has .* free of .*the disk under it has/);
  expect(await doctor()).not.toMatch(/reserved|refus/);
  await requireFreeSpace({ folders }, 2 ** 20);

  disk.fill();
  expect(await doctor()).toContain('Skep is refusing new snapshots');
  await expect(requireFreeSpace({ folders }, 0)).rejects.toThrow('the storage pool has only');

  await folders.notePause('c1', true);
  expect(await folders.notedPauses()).toEqual(['c1']);
  await folders.notePause('c1', false);
  expect(await folders.notedPauses()).toEqual([]);
});

test('creates no volume under an unmounted pool, even the first, but does during a conversion', async () => {
  const names = { id: 'set', volumeId: 'v', domain: 'default', name: 'data', epoch: 1 };
  await expect(hostWithPool({}).begin(names)).rejects.toThrow('the storage pool is not mounted');
  await expect(hostWithPool({ isActive: false }).begin(names)).resolves.toBeUndefined();
});

test('monitors a pool whose record is damaged', async () => {
  const disk = smallDisk(320, 'xfs');
  onTestFinished(() => disk.close());

  expect(await hostWithPool({ mountPoint: disk.path }, '{"uu').pool()).toMatchObject({ state: 'mounted' });
  expect(await hostWithPool({}, '').pool()).toMatchObject({ state: 'unmounted' });
});
