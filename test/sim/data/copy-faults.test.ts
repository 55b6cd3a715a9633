/**
 * Random faults on the directories and disks of a protected volume. Whatever is reported as protected one check interval
 * later must survive a power cut. `DATA_SEEDS=100-199` selects the seeds.
 */
import { expect, test } from 'vitest';
import { intBetween, type Rng, seededRng } from '../../../src/base/core/rng.ts';
import { standbyCopyOf } from '../../../src/rules/standby.ts';
import { isLongRun } from '../../kit/long-run.ts';
import { allTamperings, tamperings } from '../../kit/volumes/tampering.ts';
import { type CopyScene, copyScene, detectionMs } from './copy-scene.ts';
import { dataSeeds } from './seeds.ts';

type Files = Map<string, string>;

const faults = (['standby', 'home'] as const).flatMap((side) =>
  [...allTamperings, 'mounts late' as const].map((kind) => ({ side, kind })),
);

/** Records each copy's files at the end of its sync, when they are known to match the home. */
function recordSyncs({ shop, volume, onDisk }: CopyScene): Map<string, Files> {
  const synced = new Map<string, Files>();
  const record = (): void => {
    const id = standbyCopyOf(volume())?.id;
    if (id !== undefined && !synced.has(id)) synced.set(id, new Map(onDisk(id).files));
  };
  record();
  shop.api.replica.subscribe(record);
  return synced;
}

async function injectFault(scene: CopyScene, index: number, earlier: Files, rng: Rng): Promise<void> {
  const { side, kind } = faults[index % faults.length] ?? expect.unreachable();
  const { home, data } = scene.volume();
  const { id, cellId } = side === 'home' ? { id: data, cellId: home } : scene.standby();

  if (kind === 'mounts late') {
    const host = scene.cutPower(cellId);
    setDisk(scene, cellId, { isMounted: false });
    await scene.stage.advance(2_000);
    host.startAgent();
  } else scene.onDisk(id).files = tamperings[kind](earlier);
  await scene.stage.advance(intBetween(rng, 0, 20_000));
}

function setDisk({ shop }: CopyScene, host: string | undefined, state: object): void {
  Object.assign(shop.host(host).disk?.folders.state ?? {}, state);
}

function setAllDisks(scene: CopyScene, state: object): void {
  for (const { name } of scene.stage.cluster.hosts) setDisk(scene, name, state);
}

test.each(dataSeeds(isLongRun ? '0-63' : '2-4'))(
  'seed %i keeps what is reported as protected',
  async (seed) => {
    const scene = await copyScene(seed + 1);
    const { shop, stage, volume, onDisk, until } = scene;
    const rng = seededRng(seed + 1);
    const synced = recordSyncs(scene);
    const earlier = new Map(onDisk(volume().data).files);
    await stage.advance(intBetween(rng, 3_000, 30_000));
    await scene.sync();

    // Full disks keep a sync from repairing the damage.
    if (rng.next() < 0.4) setAllDisks(scene, { freeBytes: 0 });
    await injectFault(scene, seed, earlier, rng);
    if (rng.next() < 0.6) await injectFault(scene, intBetween(rng, 0, faults.length - 1), earlier, rng);
    await stage.advance(detectionMs);

    const repair = async (): Promise<void> => {
      setAllDisks(scene, { isMounted: true, freeBytes: 50 * 2 ** 30 });
      await shop.untilProtected(scene.text);
      expect(await scene.isProtected()).toBe(true);
    };
    if (!(await scene.isProtected())) {
      expect(await scene.problems()).toContain('cannot fail over automatically');
      await repair();
    }

    const { epoch } = volume();
    const home = scene.cutPower(volume().home);
    await until(() => volume().epoch > epoch);
    expect(onDisk(volume().data).files).toEqual(synced.get(volume().data));

    home.startAgent();
    await repair();
  },
);
