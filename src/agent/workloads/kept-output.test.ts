import { expect, test } from 'vitest';
import { KeptOutput } from './kept-output.ts';

function kept(...parts: readonly (string | Uint8Array)[]): string {
  const output = new KeptOutput((line) => line.replaceAll('hunter-2', '[secret]'));
  for (const part of parts) output.add('stdout', typeof part === 'string' ? Buffer.from(part) : part, 0);
  output.end(0);
  return output.text;
}

test('reassembles secrets and multibyte characters split across chunks', () => {
  const letter = Buffer.from('ü');
  expect(kept('a hunt', 'er-2\n', letter.subarray(0, 1), letter.subarray(1))).toBe('a [secret]\nü\n');
});

test('keeps only the tail, with a truncation notice', () => {
  const text = kept('many lines\n'.repeat(50_000), 'last\n');
  expect(text).toMatch(/^\[earlier output was not kept\]\nmany lines\n.*\nlast\n$/s);
  expect(text.length).toBeLessThan(16_100);
});

test('omits an overlong line instead of cutting it mid-secret', () => {
  expect(kept(`${'x'.repeat(15_995)}hunter-2`, '\nend\n')).toBe('[line omitted: too long]\nend\n');
});
