/** Tests same-disk snapshots and copies of a directory that keeps changing until the final pass. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { cloneChanges } from '../../../src/agent/host/clone-changes.ts';
import { DiskCopy } from '../../../src/agent/host/disk-copy.ts';
import { listDirectory } from '../../../src/agent/host/list-directory.ts';
import { changesBetween } from '../../../src/agent/volumes/core/changes.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { nextRelease, shell, signal, twoReleases } from '../../kit/volumes/backup-cell.ts';
import { randomWriter } from '../../kit/volumes/random-writer.ts';
import { type SmallDisk, smallDisk } from '../../kit/volumes/small-disk.ts';

let xfs: SmallDisk;
beforeAll(() => {
  xfs = smallDisk(400, 'xfs');
});
afterAll(() => xfs?.close());

function folder(): string {
  const path = fs.mkdtempSync(join(xfs.path, 'set'));
  onTestFinished(() => fs.rmSync(path, { recursive: true }));
  return path;
}

const attributes = `python3 -c 'import os; print([(p, sorted(os.listxattr(p))) for p in sorted(d for d, _, _ in os.walk("."))])'`;
const describeAll = (path: string): string =>
  shell(
    `find . -printf '%p %y %m %U:%G %T@ %l\\n' -type f -printf '%p %n\\n' -exec cksum {} ';' | sort`,
    path,
  );
/** A copy only trusts ctimes that are older than the coarsest file system timestamp resolution. */
const settle = () => clock.sleep(1_100, signal);

describe.each([
  ['a snapshot', true],
  ['a copy', false],
])('%s', (_, isSnapshot) => {
  test.each([1, 2, 3, 4])(
    'matches the source after random changes and writes nothing outside (seed %d)',
    async (seed) => {
      const [from, to, outside] = [folder(), folder(), folder()];
      shell('echo secret >a; mkdir b; echo secret >b/a', outside);
      const before = describeAll(outside);
      const writer = randomWriter(from, seed, outside);
      writer.change(60);
      await settle();
      const copy = new DiskCopy(clock, from, to, isSnapshot);
      for (let round = 0; round < 3; round++) {
        const stop = writer.start();
        onTestFinished(stop);
        await copy.catchUp(signal);
        await stop();
        writer.change(10);
        await copy.finish([], signal);
        expect([describeAll(to), describeAll(outside)]).toEqual([describeAll(from), before]);
      }
    },
  );

  test('copies only changes in the final pass, including those with the same size and mtime', async () => {
    const [from, to] = [folder(), folder()];
    const mark = (path: string, how: string) => `python3 -c 'import os; os.${how}' ${path}`;
    shell(
      `${twoReleases}; mkdir busy; echo 1 >busy/quiet; ${mark('', 'setxattr("busy", "user.old", b"1")')}`,
      from,
    );
    await settle();
    const copy = new DiskCopy(clock, from, to, isSnapshot);
    await copy.catchUp(signal);
    const quiet = () => fs.statSync(join(to, 'busy/quiet'), { bigint: true }).ctimeNs;
    const copiedAt = quiet();
    shell(`${nextRelease}; echo 2 >"busy/$(printf 'n\\nl\\377')"; chmod 2750 .`, from);
    shell(mark('', 'removexattr("busy", "user.old"); os.setxattr(".", "user.new", b"1")'), from);
    await copy.finish([], signal);
    expect([describeAll(to), shell(attributes, to)]).toEqual([describeAll(from), shell(attributes, from)]);
    expect(quiet()).toBe(copiedAt);
  });

  test('repairs errors left by a live pass', async () => {
    const [from, to] = [folder(), folder()];
    shell('mkdir a b; echo 1 >a/f; echo 2 >b/f', from);
    await settle();
    const copy = new DiskCopy(clock, from, to, isSnapshot);
    await copy.catchUp(signal);
    // As if the directories had been renamed briefly.
    shell('rm -r a; ln -s /etc a; echo other >b/f; touch b/more', to);
    await copy.catchUp(signal);
    await copy.finish([], signal);
    expect(describeAll(to)).toBe(describeAll(from));
  });
});

test('a clone does not follow an unlisted symlink in the target', async () => {
  const [from, to, outside] = [folder(), folder(), folder()];
  shell('mkdir way; echo new >way/f; echo new >file', from);
  shell('echo old >f', outside);
  shell(`ln -s ${outside} way; ln -s ${outside}/f file`, to);
  const { listing: source } = await listDirectory(clock, from, {}, signal);
  const changes = changesBetween({ listing: new Map(), since: 0 }, source);
  await cloneChanges({ from, to, isLive: false, changes, source }, { clock, signal });
  expect([describeAll(to), shell('cat *', outside)]).toEqual([describeAll(from), 'old\n']);
});

test('a listing detects a change even after the clock is set back', async () => {
  const from = folder();
  shell('echo 1 >file', from);
  const before = await listDirectory({ ...clock, now: () => clock.now() + 3_600_000 }, from, {}, signal);
  shell('echo 22 >file', from);
  const { listing } = await listDirectory(clock, from, { before }, signal);
  expect(listing).toEqual((await listDirectory(clock, from, {}, signal)).listing);
});
