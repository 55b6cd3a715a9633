/** Deletes the data that was kept when the volumes moved into the pool. */
import { existsSync } from 'node:fs';
import { invalidState } from '../../base/core/errors.ts';
import { formatBytes } from '../../base/core/text.ts';
import { keeperOf } from '../../model/docker-volume.ts';
import { runEngine } from './downtime.ts';
import { requireMounted } from './inspect.ts';
import { type PoolHost, run, succeeds } from './pool-host.ts';

/** Throws unless the pool is mounted, because the originals may otherwise be the only readable data. */
export async function planDeletion(host: PoolHost): Promise<string[]> {
  const record = host.readRecord();
  if (!record?.isActive)
    throw invalidState(
      `the volumes of ${host.config.name} are not in a pool`,
      'move them first, with --size or --device',
    );
  await requireMounted(host, record);

  const steps: string[] = [];
  for (const path of record.originals.filter((one) => existsSync(one)))
    steps.push(`permanently delete ${path} (${formatBytes(await host.volumes().sizeAt(path, host))})`);
  return steps;
}

export async function deleteOriginals(host: PoolHost): Promise<void> {
  const { originals = [], adopted = [] } = host.readRecord() ?? {};
  await host.saveRecord({ isActive: true });

  for (const path of originals) await run('rm', '-rf', '--one-file-system', '--', path);
  // These containers kept `docker volume prune` from deleting the originals.
  for (const { name, path } of adopted)
    if (!existsSync(path)) await succeeds(runEngine(host, 'rm', keeperOf(name)));
  await host.saveRecord({ originals: [] });
}
