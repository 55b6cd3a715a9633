/** Tests the agent's own writes on a disk that fills up and is then freed. */
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLog } from '../../../src/base/log.ts';
import { lineFile } from '../../../src/base/node/line-file.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { BackupKeeper } from '../../../src/store/backup-keeper.ts';
import { root } from '../../../src/store/core/keys.ts';
import { type SmallDisk, smallDisk } from '../../kit/volumes/small-disk.ts';

let disk: SmallDisk;
beforeAll(() => {
  disk = smallDisk(200);
});
afterAll(() => disk.close());

test('never leaves a partial line in a file when the disk fills up', async () => {
  const path = join(disk.path, 'x.jsonl');
  const file = lineFile({
    path,
    maxBytes: 2 ** 30,
    pendingMaxChars: 2 ** 30,
    droppedLine: (count) => JSON.stringify({ dropped: count }),
    log: silentLog,
  });
  const write = (count: number): void => {
    for (let n = 0; n < count; n++) file.write(JSON.stringify({ text: 'x'.repeat(99_999) }));
  };
  write(2_000);
  await file.flush();
  const before = linesIn(path);
  expect(textsOf(before)).toBeLessThan(2_000);
  disk.free(path);
  write(3);
  await file.flush();
  const after = linesIn(path);
  expect(textsOf(after)).toBe(3);
  // If the last lines still fitted, the dropped count follows them in the first read.
  const dropped = [...before, ...after].reduce((sum, line) => sum + (line.dropped ?? 0), 0);
  expect(textsOf(before) + dropped).toBe(2_000);
  disk.free(path);
});

interface Line {
  readonly text?: string;
  readonly dropped?: number;
}
const textsOf = (lines: readonly Line[]): number => lines.filter(({ text }) => text !== undefined).length;

/** Throws if a line is not valid JSON. */
function linesIn(path: string): Line[] {
  const lines = readFileSync(path, 'utf8').split('\n');
  expect(lines.pop()).toBe('');
  return lines.map((line) => JSON.parse(line) as Line);
}

test("a backup fails rather than use etcd's last free space, and succeeds once space is freed", async () => {
  const folder = join(disk.path, 'backups');
  const keeper = new BackupKeeper({
    folder,
    pages: async function* () {
      yield { revision: 5, records: [{ key: `${root}cluster`, value: 'skep-x', leased: false }] };
    },
    clusterId: 'skep-x',
    server: 'host-a',
    version: '1',
    policy: { everyMs: 0, newest: 3, days: 1 },
    clock: systemClock,
    log: silentLog,
    isReady: () => true,
    note: async () => undefined,
  });
  const signal = new AbortController().signal;
  mkdirSync(folder);
  disk.fill();
  await expect(keeper.save({ signal })).rejects.toMatchObject({
    message: `only 0 MiB are free in ${folder}; a backup needs 128 MiB`,
  });
  disk.free();
  expect(existsSync((await keeper.save({ signal })).path)).toBe(true);
});
