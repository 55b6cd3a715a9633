import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ResolvFiles } from './resolv-files.ts';

test("keeps each container's file in a private directory until a while after it exits", async () => {
  const top = mkdtempSync(join(tmpdir(), 'skep-resolv-'));
  onTestFinished(() => rmSync(top, { recursive: true }));
  const folder = join(top, 'containers');
  const files = new ResolvFiles(folder);
  const path = await files.write('stays', 'a');
  await files.write('ends', 'a');
  expect([statSync(folder).mode & 0o777, statSync(path).mode & 0o777]).toEqual([0o700, 0o644]);
  const after = async (minutes: number): Promise<string[]> => {
    await files.sweep(minutes * 60_000, [{ instanceGuid: 'stays' }]);
    return readdirSync(folder).sort();
  };
  expect(await after(0)).toEqual(['ends', 'stays']);
  expect(await after(29)).toEqual(['ends', 'stays']);
  expect(await after(30)).toEqual(['stays']);
});
