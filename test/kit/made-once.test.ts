import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { madeOnce } from './made-once.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skep-made-once-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

/** Runs a competing process. It writes its name if it builds the directory, and prints the name that it finds there. */
function other(name: string): Promise<string> {
  const kit = new URL('made-once.ts', import.meta.url).href;
  const program = `
    import { readFileSync, writeFileSync } from 'node:fs';
    import { madeOnce } from ${JSON.stringify(kit)};
    const path = madeOnce(${JSON.stringify(folder)}, 'it', (to) => writeFileSync(to + '/maker', '${name}'));
    console.log(readFileSync(path + '/maker', 'utf8'));`;
  return new Promise((resolve, reject) => {
    const flags = ['--input-type=module', '-e', program];
    execFile(process.execPath, flags, (error, out) => (error ? reject(error) : resolve(out.trim())));
  });
}

describe('madeOnce', () => {
  test('concurrent processes share a single build', async () => {
    const makers = await Promise.all(['one', 'two', 'three'].map(other));
    expect(new Set(makers).size).toBe(1);
    expect(readdirSync(folder)).toEqual(['it']);
  });

  test('cleans up a failed build and lets the next caller retry', () => {
    const fail = (to: string): void => {
      writeFileSync(join(to, 'half'), '');
      throw new Error('no room');
    };
    expect(() => madeOnce(folder, 'it', fail)).toThrow('no room');
    expect(readdirSync(folder)).toEqual([]);
    const path = madeOnce(folder, 'it', (to) => writeFileSync(join(to, 'whole'), 'all'));
    expect(readFileSync(join(path, 'whole'), 'utf8')).toBe('all');
    expect(readdirSync(path)).toEqual(['whole']);
  });
});
