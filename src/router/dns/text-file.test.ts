import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { putText } from './text-file.ts';

test('a file that several containers need at once is written once', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-text-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'resolv');
  expect(await Promise.all([1, 2, 3].map(() => putText(path, 'text')))).toEqual([true, false, false]);
  expect(readFileSync(path, 'utf8')).toBe('text');
});
