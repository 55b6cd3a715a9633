/** Finds where the recorded mount sources are on this host now, through links and after a move of Docker's data-root. */

import { readlink, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { errnoOf } from '../../../base/core/errno.ts';
import { mountsOf, refusal, withSources } from '../../../compose/hand-back/sources.ts';
import type { MigratedMount, Migration } from '../../../model/migration.ts';

/** Like `realpath`, but the target may be missing, as it is during a swap, or a blocked Docker volume. */
export async function resolveLinks(path: string): Promise<string> {
  try {
    return await realpath(path);
  } catch (error) {
    if (path === dirname(path)) throw error;
    const parent = await resolveLinks(dirname(path));
    const target = errnoOf(error) === 'ENOENT' ? await readlink(path).catch(() => undefined) : undefined;
    return target === undefined ? join(parent, basename(path)) : await resolveLinks(resolve(parent, target));
  }
}

type DockerVolumes = readonly { readonly name: string; readonly path?: string | undefined }[];

/** Only root can change links above a Docker volume. Any other link must still point where it did at the migration. */
async function locate({ source, resolvedSource, dockerVolume }: MigratedMount, volumes: DockerVolumes) {
  if (dockerVolume !== undefined) {
    const { path = source } = volumes.find(({ name }) => name === dockerVolume) ?? {};
    return join(await resolveLinks(dirname(path)), basename(path));
  }
  if (resolvedSource === undefined) return source;

  if ((await resolveLinks(source)) !== resolvedSource)
    throw refusal(`${source} no longer leads to ${resolvedSource}`, 'restore the link, then try again');
  return resolvedSource;
}

/** Returns the record with each source replaced by its real path. */
export async function locateSources(migration: Migration, volumes: DockerVolumes): Promise<Migration> {
  const located = new Map<MigratedMount, string>();
  for (const mount of mountsOf(migration)) located.set(mount, await locate(mount, volumes));
  return withSources(migration, (mount) => located.get(mount) ?? mount.source);
}
