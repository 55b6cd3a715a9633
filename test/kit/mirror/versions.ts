/**
 * Two major versions of PostgreSQL, built from Debian's packages. SKEP_TEST_POSTGRES names two local images to use
 * instead, such as `postgres:15,postgres:18`.
 */

import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import { run } from '../e2e-cluster.ts';
import { buildPostgresImage } from './database.ts';

const givenImages = process.env['SKEP_TEST_POSTGRES']?.split(',');
export const [oldImage = 'skep-test/postgres-old:1', newImage = 'skep-test/postgres-next:1'] =
  givenImages ?? [];
export const oldPath = '/var/lib/postgresql/data';
export const newPath = '/var/lib/postgresql';

export async function docker(...args: string[]): Promise<string> {
  const result = await run('docker', args, { deadlineMs: 900_000 });
  expect(result, result.stderr).toMatchObject({ code: 0 });
  return result.stdout.trim();
}

/**
 * Passes archives with both images to `load`.
 * @param build runs scripts/debian-image.sh, and returns the archive's path
 */
export async function loadVersions(
  load: (archive: string) => Promise<unknown>,
  build = (name: string) => buildPostgresImage(undefined, name),
): Promise<void> {
  if (givenImages === undefined) {
    for (const name of ['postgres-old', 'postgres-next']) await load(await build(name));
    return;
  }

  const archive = join(tmpdir(), `postgres-versions-${process.pid}.tar`);
  await docker('save', '-o', archive, ...givenImages);
  await load(archive).finally(() => rmSync(archive));
}
