import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { itemAt } from './disk.ts';

test('notices changes to a file whose name is not UTF-8', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'skep-disk-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const digestWith = async (content: string) => {
    writeFileSync(Buffer.concat([Buffer.from(`${directory}/caf`), Buffer.from([0xe9])]), content);
    const item = await itemAt(directory, new AbortController().signal);
    return item.kind === 'folder' ? item.digest : expect.fail(JSON.stringify(item));
  };
  expect(await digestWith('one')).not.toBe(await digestWith('two'));
});
