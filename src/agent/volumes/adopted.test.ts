import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { silentLog } from '../../base/log.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import type { CellParts } from '../cell-parts.ts';
import type { Foreign } from '../foreign.ts';
import { volumeDirectories } from '../host/volume-directories.ts';
import { AdoptedVolumes } from './adopted.ts';

const { signal } = new AbortController();
const record = { domain: 'shop', name: 'data', volumeId: 'v1', data: 's1' } as AssignedVolume;

/** A volume that an earlier release adopted. The servers allow it to be detached at a planned stop. */
async function setUp() {
  const dataDir = realpathSync(mkdtempSync(`${tmpdir()}/skep-adopted-`));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const path = `${dataDir}/docker/volumes/shop_data/_data`;
  mkdirSync(path, { recursive: true });
  const folders = volumeDirectories({ dataDir, clock: systemClock });
  await folders.adopt(
    { id: 's1', volumeId: 'v1', domain: 'shop', name: 'data', epoch: 1 },
    { name: 'shop_data', path },
  );

  const host = {
    isInUse: false,
    isCopying: false,
    isReaderRunning: false,
    volumes: [{ name: 'shop_data', path }],
  };
  const reader = {
    name: 'reader',
    mounts: [],
    readOnlyMounts: [{ source: `${path}/logs`, target: '/logs' }],
  };
  const foreign = {
    volumes: async () => host.volumes,
    users: async () => [],
    allContainers: async () => [{ ...reader, isRunning: host.isReaderRunning }],
  };
  const cell = {
    signal,
    log: silentLog,
    engine: { status: { ok: true } },
    links: {
      request: async (_name: string, { detaching }: { detaching: { isPlannedStop: boolean } }) => ({
        mayDetach: detaching.isPlannedStop,
      }),
    },
    volumes: {
      folders,
      isInUse: async () => host.isInUse,
      isUsed: () => host.isCopying,
      inTurn: (_id: string, _signal: AbortSignal, work: () => unknown) => work(),
    },
  };
  const adopted = new AdoptedVolumes(foreign as unknown as Foreign, () => cell as unknown as CellParts);
  return {
    dataDir,
    host,
    folders,
    adopted,
    isDetached: () => folders.pathOf('s1').includes('skep-volumes'),
    tend: async () => adopted.tend(await folders.list(), [record]),
    start: async (isRestart: boolean) =>
      (await adopted.claim(record, { isWhole: true, isRestart }, signal)).adopted,
  };
}

test('an upgrade alone detaches nothing, but a stop afterwards does', async () => {
  const { host, isDetached, tend } = await setUp();
  for (const isInUse of [false, true]) {
    host.isInUse = isInUse;
    await tend();
    expect(isDetached()).toBe(false);
  }
  host.isInUse = false;
  await tend();
  expect(isDetached()).toBe(true);
});

test('a planned start detaches the volume unless something uses it, and no longer mounts it by name', async () => {
  const { host, start } = await setUp();
  expect(await start(true)).toMatchObject({ isWhole: true });
  for (const use of ['isInUse', 'isCopying', 'isReaderRunning'] as const) {
    host[use] = true;
    expect(await start(false)).toMatchObject({ isWhole: true });
    host[use] = false;
  }
  expect(await start(false)).toMatchObject({ isWhole: false });
  expect(await start(true)).toMatchObject({ isWhole: false });
});

test('a failed rename is reported until a later start succeeds', async () => {
  const { dataDir, adopted, start } = await setUp();
  const obstacle = `${dataDir}/docker/skep-volumes`;
  writeFileSync(obstacle, '');
  expect(await start(false)).toMatchObject({ isWhole: true });
  expect(adopted.exposedAmong([record])).toEqual([{ set: 's1', reason: expect.stringContaining('rename') }]);

  rmSync(obstacle);
  expect(await start(false)).toMatchObject({ isWhole: false });
  expect(adopted.exposedAmong([record])).toEqual([]);
});

test('follows a moved data-root, and waits if the volume was left behind', async () => {
  const { dataDir, host, folders, adopted, tend } = await setUp();
  host.volumes = [];
  await expect(adopted.locate('s1', signal)).rejects.toThrow('Docker no longer has volume shop_data');

  cpSync(`${dataDir}/docker`, `${dataDir}/big`, { recursive: true });
  host.volumes = [{ name: 'shop_data', path: `${dataDir}/big/volumes/shop_data/_data` }];
  await tend();
  expect(folders.pathOf('s1')).toBe(host.volumes[0]?.path);
});
