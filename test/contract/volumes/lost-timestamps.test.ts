/** `fdatasync` makes an overwrite durable, but not the file's timestamps. Copies and backups must still include it. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { DiskCopy } from '../../../src/agent/host/disk-copy.ts';
import { mountIdOf } from '../../../src/agent/host/mount-id.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { backUpData, beginCellOn, cell, shell, signal } from '../../kit/volumes/backup-cell.ts';
import { cheapPassword } from '../../kit/volumes/restic.ts';
import { type SmallDisk, smallDisk } from '../../kit/volumes/small-disk.ts';
import { twoCells } from '../../kit/volumes/two-cells.ts';
import { eventually } from '../../kit/wait.ts';

const read = (directory: string) => fs.readFileSync(join(directory, 'table'), 'utf8');

/** A file counts as settled once it is a second older than a flush. */
async function writeTable(directory: string): Promise<void> {
  shell('printf OLDVALUE >table; printf untouched >other', directory);
  await clock.sleep(1_100, signal);
}

describe.each(['ext4', 'xfs'] as const)('on %s', (type) => {
  let disk: SmallDisk;
  beforeAll(() => {
    disk = smallDisk(320, type);
  });
  let hiddenWrites = 0;
  afterAll(async () => {
    await disk?.close();
    // Occasionally a journal commit saves the timestamps just before the crash.
    expect(hiddenWrites).toBeGreaterThan(0);
  });

  async function crashAfterWrite(directory: string): Promise<void> {
    if (await disk.cutPowerAfterWrite(join(directory, 'table'), 'NEWVALUE')) hiddenWrites += 1;
    expect(read(directory)).toBe('NEWVALUE');
  }

  /** Both of the standby host's directories have the old value. `copy` compares the result with the original. */
  async function syncedVolume() {
    const cells = await twoCells(disk.path);
    await writeTable(cells.home());
    await cells.copy();
    await cells.copy();
    return cells;
  }

  test('a move includes the write', async () => {
    const { copy, home, copied } = await syncedVolume();
    await crashAfterWrite(home());

    await copy({ isMove: true });
    expect(read(copied())).toBe('NEWVALUE');
  });

  test('syncs continue during the reread, and then send only the affected file', async () => {
    const { a, copy, home, copied, data } = await syncedVolume();
    await crashAfterWrite(home());
    const otherCtime = fs.statSync(join(home(), 'other')).ctimeMs;

    const mayRead = Promise.withResolvers<void>();
    const { reread } = a.copier;
    const rereads = vi.spyOn(a.copier, 'reread').mockImplementation(async (...args) => {
      await mayRead.promise;
      return await reread(...args);
    });
    shell('echo row >later', home());
    await copy({ isCompared: false });
    expect(fs.readdirSync(copied())).toContain('later');

    mayRead.resolve();
    const files = { path: home(), setFolder: `${a.folders.root}/${data}` };
    await eventually('the reread has ended', async () =>
      expect(await a.copier.findOldDigests(files)).toBeUndefined(),
    );
    await copy();
    await copy();
    expect([read(copied()), fs.statSync(join(home(), 'other')).ctimeMs]).toEqual(['NEWVALUE', otherCtime]);
    expect(rereads).toHaveBeenCalledTimes(1);
  });

  test('a sync compares all content if the reread has failed', async () => {
    const { a, copy, home, copied } = await syncedVolume();
    await crashAfterWrite(home());
    vi.spyOn(a.copier, 'reread').mockRejectedValue(new Error('Operation not permitted'));

    await copy();
    expect(read(copied())).toBe('NEWVALUE');
  });

  test('the digests of 0.5.0 are not trusted', async () => {
    const { a, copy, home, copied, data } = await syncedVolume();
    await crashAfterWrite(home());
    fs.rmSync(`${a.folders.root}/${data}/digests.mount`);

    await copy({ isMove: true });
    expect(read(copied())).toBe('NEWVALUE');
  });

  test("a move does not trust the receiver's digests", async () => {
    const { copy, copied, home } = await twoCells(undefined, {}, disk.path);
    await writeTable(home());
    await copy();
    await copy();
    // Give the second directory blocks of its own, since XFS saves the timestamps when it unshares one.
    shell('printf OLDVALUE >new; mv new table', home());
    await clock.sleep(1_100, signal);
    for (let syncs = 0; syncs < 4; syncs++) await copy();
    const spare = copied();
    await copy();
    await crashAfterWrite(spare);

    // The first attempt fails its comparison, and the second sends everything.
    await copy({ isMove: true }).catch((error: unknown) => {
      expect(error).toMatchObject({ code: 'ResourceConflict' });
      return copy({ isMove: true });
    });
    expect(read(copied())).toBe('OLDVALUE');
  });

  test('a local copy that began before the crash includes the write', async () => {
    const [from, to] = [fs.mkdtempSync(join(disk.path, 'from-')), fs.mkdtempSync(join(disk.path, 'to-'))];
    await writeTable(from);
    const copy = new DiskCopy(clock, from, to, false);
    await copy.catchUp(signal);
    await crashAfterWrite(from);

    await copy.finish([], signal);
    expect(read(to)).toBe('NEWVALUE');
  });

  test('a backup includes the write', async () => {
    onTestFinished(await beginCellOn(disk.path));
    // XFS stands for backups from a snapshot, and ext4 for those that read the volume itself.
    cell.canSnapshot = type === 'xfs';
    await writeTable(cell.data);
    await backUpData();
    await crashAfterWrite(cell.data);

    const { repository, backupId } = await backUpData();
    const restic = `RESTIC_PASSWORD=${cheapPassword} restic --no-cache -r ${repository.target}`;
    expect(shell(`${restic} dump ${backupId} /data/table`)).toBe('NEWVALUE');
  });

  test('the mount ID is the same in a new mount namespace, as after a restart of the agent', async () => {
    const module = join(import.meta.dirname, '../../../src/agent/host/mount-id.ts');
    const script = `import("${module}").then((m) => m.mountIdOf("${disk.path}")).then(console.log)`;
    expect(shell(`unshare --mount ${process.execPath} -e '${script}'`, '/').trim()).toBe(
      await mountIdOf(disk.path),
    );
  });
});
