import { mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { isBlocked, unblock } from '../../agent/host/docker-volume-files.ts';
import { volumeDirectories } from '../../agent/host/volume-directories.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import type { PoolRecord } from '../../model/storage-pool.ts';
import { commitCopies, setOriginalsAside } from './move-in.ts';
import type { PoolHost } from './pool-host.ts';
import { listSources } from './sources.ts';

async function setUp() {
  const dataDir = realpathSync(mkdtempSync(`${tmpdir()}/skep-pool-`));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const path = `${dataDir}/docker/volumes/shop_data/_data`;
  mkdirSync(path, { recursive: true });

  const volumes = () => volumeDirectories({ dataDir, clock: systemClock });
  let record: Partial<PoolRecord> = { isActive: true };
  const host = {
    root: volumes().root,
    originals: `${dataDir}/originals`,
    volumes,
    readRecord: () => record,
    saveRecord: async (change: Partial<PoolRecord>) => void (record = { ...record, ...change }),
  } as unknown as PoolHost;
  await volumes().adopt(
    { id: 's1', volumeId: 'v1', domain: 'shop', name: 'data', epoch: 1 },
    { name: 'shop_data', path },
  );
  return { dataDir, path, host, volumes };
}

test('a pool takes an adopted volume from where its data is, unless Compose owns it', async () => {
  const { dataDir, host, volumes } = await setUp();
  await volumes().detach('s1');
  expect(await listSources(host)).toMatchObject([
    { path: `${dataDir}/docker/skep-volumes/s1`, dockerVolume: 'shop_data' },
  ]);

  await volumes().attach('s1');
  await volumes().stamp('s1', { isComposeOwned: true });
  expect(await listSources(host)).toEqual([]);
});

test.each([true, false])(
  'a pooled volume stays blocked until a hand-back (was detached: %s)',
  async (isDetached) => {
    const { path, host, volumes } = await setUp();
    if (isDetached) await volumes().detach('s1');
    const sources = await listSources(host);
    mkdirSync(`${host.root}/s1/data`);
    await commitCopies(host, sources, host.root);
    await setOriginalsAside(host);
    expect(await isBlocked(path)).toBe(true);
    expect(host.readRecord()?.originals).toEqual([expect.stringMatching(/skep-original-s1$/)]);

    // The handed-back directory may even get the original's inode.
    await unblock(path);
    renameSync(host.readRecord()?.originals[0] ?? '', path);
    await setOriginalsAside(host);
    await volumes().remove('s1', new AbortController());
    expect(statSync(path).isDirectory()).toBe(true);
  },
);
