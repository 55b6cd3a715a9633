/**
 * Random writes, syncs, moves and backups on ext4 and XFS, with power cuts that keep a write but lose its timestamps.
 * The simulator has no timestamps to lose. `DATA_SEEDS=100-119` selects the seeds.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { intBetween, seededRng } from '../../../src/base/core/rng.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { isLongRun } from '../../kit/long-run.ts';
import {
  backUpData,
  beginCellOn,
  cell,
  inNext,
  serve,
  set,
  shell,
  signal,
} from '../../kit/volumes/backup-cell.ts';
import { randomWriter } from '../../kit/volumes/random-writer.ts';
import { smallDisk } from '../../kit/volumes/small-disk.ts';
import { twoCells } from '../../kit/volumes/two-cells.ts';
import { eventually } from '../../kit/wait.ts';
import { dataSeeds } from '../../sim/data/seeds.ts';

const contentsOf = (directory: string): string => shell('find . -type f -exec cksum {} + | sort', directory);

/** One volume with a standby copy and a backup repository. Each operation checks its own result. */
async function volumeOn(type: 'ext4' | 'xfs') {
  const disk = smallDisk(400, type);
  onTestFinished(() => disk.close());
  const { a, copy, home, data } = await twoCells(disk.path);
  onTestFinished(await beginCellOn(disk.path));
  fs.rmSync(cell.data, { recursive: true });
  fs.symlinkSync(home(), cell.data);
  cell.canSnapshot = type === 'xfs';
  const files = () => ({ path: home(), setFolder: `${a.folders.root}/${data}` });

  /** A comparison may find an outdated copy and fail once, but must never accept it. */
  const transfer = (options: Parameters<typeof copy>[0]) =>
    copy(options).catch((error: unknown) => {
      expect(error).toMatchObject({ code: 'ResourceConflict' });
      return copy(options);
    });

  return {
    disk,
    home,
    move: () => transfer({ isMove: true }),
    async sync(): Promise<void> {
      if ((await a.copier.findOldDigests(files())) !== undefined) {
        await transfer({ isCompared: false });
        await eventually('the reread has ended', async () =>
          expect(await a.copier.findOldDigests(files())).toBeUndefined(),
        );
      }
      await transfer({});
    },
    async backUp(): Promise<void> {
      await serve({ action: 'fetchBackup', set, ...(await backUpData()) });
      expect(contentsOf(inNext('.'))).toBe(contentsOf(home()));
      fs.rmSync(inNext('..'), { recursive: true });
    },
  };
}

test.each(dataSeeds(isLongRun ? '0-15' : '0-1'))(
  'seed %i loses no write',
  { timeout: 600_000 },
  async (seed) => {
    const rng = seededRng(seed + 1);
    const pick = <T>(all: readonly T[]): T => all[intBetween(rng, 0, all.length - 1)] ?? expect.unreachable();
    const { disk, home, sync, move, backUp } = await volumeOn(seed % 2 === 0 ? 'ext4' : 'xfs');
    const writer = randomWriter(home(), seed);
    const tables = ['orders', 'users'].map((name) => join(home(), name));
    for (const table of tables) fs.writeFileSync(table, 'row 0000');

    // Only files that are a second older than a flush are skipped later.
    writer.change(30);
    await clock.sleep(1_100, signal);
    for (const step of [sync, sync, backUp]) await step();

    for (let cuts = 1; cuts <= 3; cuts++) {
      writer.change(intBetween(rng, 0, 5));
      await disk.cutPowerAfterWrite(pick(tables), `row 000${cuts}`);
      for (let steps = intBetween(rng, 0, 2); steps > 0; steps--) await pick([sync, sync, move, backUp])();
    }
    for (const step of [pick([sync, move]), sync, backUp]) await step();
  },
);
