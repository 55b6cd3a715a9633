/** Uses the real tar to create the archives and read them back. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { freeing } from '../../base/buffers.ts';
import { withContainerOwners } from './tar-owners.ts';

const cwd = mkdtempSync(join(tmpdir(), 'skep-owners-'));
afterAll(() => rmSync(cwd, { recursive: true }));

const tar = (args: string[], input?: Buffer): Buffer =>
  execFileSync('tar', ['--numeric-owner', ...args], { cwd, input });
const packed = (uid: number, gid: number, ...names: string[]): Buffer =>
  tar(['-c', '--format=posix', `--owner=${uid}`, `--group=${gid}`, ...names]);

async function shifted(archive: Buffer, uid: number, chunkBytes: number): Promise<Buffer> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < archive.length; at += chunkBytes) yield archive.subarray(at, at + chunkBytes);
  }
  const changed = freeing(withContainerOwners(chunks(), { uid, gid: uid + 100_000 }));
  const parts = [];
  for await (const chunk of changed) parts.push(Buffer.from(chunk));
  return Buffer.concat(parts);
}

const long = 'n'.repeat(200);
writeFileSync(join(cwd, long), 'text'.repeat(20_000));
writeFileSync(join(cwd, 'empty'), '');

test.each([
  ['in the header', 300_000, 7],
  ['in the header', 300_000, 2 ** 20],
  ['too large for the header', 3_000_000, 513],
])(
  'maps host IDs to container IDs when they are %s (root UID %d, %d-byte chunks)',
  async (_what, root, chunkBytes) => {
    // The content of this file looks like headers, and must not change.
    const inner = packed(root + 1, root + 100_001, 'empty');
    writeFileSync(join(cwd, 'inner'), inner);
    const archive = await shifted(
      packed(root + 100, root + 100_102, long, 'empty', 'inner'),
      root,
      chunkBytes,
    );
    expect(
      tar(['-tv'], archive)
        .toString()
        .match(/ \d+\/\d+ /g),
    ).toEqual(Array(3).fill(' 100/102 '));
    expect(tar(['-xO'], archive).equals(Buffer.concat([Buffer.from('text'.repeat(20_000)), inner]))).toBe(
      true,
    );
  },
);

test('leaves unmapped owners and a truncated archive unchanged', async () => {
  const cut = packed(0, 1_000, long).subarray(0, 1_100);
  expect(await shifted(cut, 300_000, 100)).toEqual(cut);
});
