import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { archiveOf } from './bundle.ts';

test('creates an archive that tar can read, with owner-only permissions', async () => {
  const files = [
    { name: 'report/empty.txt', content: Buffer.alloc(0) },
    { name: 'report/log.txt', content: Buffer.from('x'.repeat(100_000)) },
  ];
  const input = await archiveOf(files, 1_700_000_000_000);
  const tar = (flags: string): string => execFileSync('tar', [flags, '-'], { input, encoding: 'utf8' });
  expect(tar('-tzvf')).toMatch(/^-rw------- .*2023.* report\/empty\.txt\n-rw------- .* report\/log\.txt\n$/);
  expect(tar('-xzOf')).toBe('x'.repeat(100_000));
});
