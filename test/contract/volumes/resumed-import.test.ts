import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { directoryImport } from '../../../src/agent/host/directory-import.ts';
import { coarseTickMs } from '../../../src/agent/volumes/core/listing.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';

function makeDirectories() {
  const top = mkdtempSync(join(tmpdir(), 'skep-pool-'));
  onTestFinished(() => rmSync(top, { recursive: true }));

  const [from, to] = [join(top, 'from'), join(top, 'to')];
  for (const path of [from, to]) mkdirSync(path);
  return { from, to };
}

/** Keeps the modification time fixed, so that only the content differs. */
function write(directory: string, name: string, text: string): void {
  writeFileSync(join(directory, name), text);
  utimesSync(join(directory, name), 1_000, 1_000);
}

test('repairs an interrupted copy, and includes the last changes', async ({ signal }) => {
  const { from, to } = makeDirectories();
  write(from, 'a', 'good');
  write(to, 'a', 'torn');
  write(to, 'deleted', '');

  const copy = await directoryImport(systemClock, from, to);
  await copy.catchUp(signal);
  write(from, 'b', 'late');
  await copy.finish(signal);

  expect(readdirSync(to).map((name) => readFileSync(join(to, name), 'utf8'))).toEqual(['good', 'late']);
});

test('rejects a copy whose content differs', async ({ signal }) => {
  const { from, to } = makeDirectories();
  write(from, 'a', 'good');
  // A newer file would be copied again in the final pass.
  await sleep(coarseTickMs + 100);

  const copy = await directoryImport(systemClock, from, to);
  await copy.catchUp(signal);
  write(to, 'a', 'torn');

  await expect(copy.finish(signal)).rejects.toThrow('differs from the original');
});
