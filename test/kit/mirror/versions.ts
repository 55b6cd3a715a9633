/**
 * Two major versions of PostgreSQL. Debian has one version, so by default the new image is a stand-in: the same
 * programs, labelled as the next version and with the directory layout of version 18. SKEP_TEST_POSTGRES names a real
 * pair of local images instead, such as `postgres:15,postgres:18`.
 */

import { expect } from 'vitest';
import { run } from '../e2e-cluster.ts';
import { buildPostgresImage, postgresImage } from './database.ts';

const realPair = process.env['SKEP_TEST_POSTGRES']?.split(',');
export const hasRealVersions = realPair !== undefined;
export const [oldImage = postgresImage, newImage = 'skep-test/postgres-next:1'] = realPair ?? [];
export const oldPath = '/var/lib/postgresql/data';
export const newPath = '/var/lib/postgresql';
const timeout = 900_000;

export async function docker(...args: string[]): Promise<string> {
  const result = await run('docker', args, { deadlineMs: timeout });
  expect(result, result.stderr).toMatchObject({ code: 0 });
  return result.stdout.trim();
}

/** Puts both images on this machine. The export drops the old image's VOLUME, which the new layout does not have. */
export async function prepareImages(): Promise<void> {
  if (hasRealVersions) return;
  await docker('load', '-i', await buildPostgresImage());
  const [path, major] = (
    await docker('run', '--rm', oldImage, 'sh', '-c', 'echo $PATH; ls /usr/lib/postgresql')
  ).split('\n');
  const next = Number(major) + 1;
  const directory = `${newPath}/${next}/docker`;
  const container = await docker('create', oldImage);
  const changes = [
    `ENV PATH=${path} PG_MAJOR=${next} PGDATA=${directory} DATA=${directory}`,
    `VOLUME ${newPath}`,
    'ENTRYPOINT ["/entrypoint"]',
    'CMD ["postgres"]',
  ].flatMap((change) => ['--change', change]);
  const script = 'container=$1; shift; docker export "$container" | docker import "$@"';
  await run('sh', ['-c', script, 'sh', container, ...changes, '-', newImage], { deadlineMs: timeout });
  await docker('rm', '-v', container);
}
