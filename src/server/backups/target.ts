/** Opens the cluster's backup target and verifies that this cluster still owns it. */

import { createHmac } from 'node:crypto';
import { parseManifest } from '../../api/backups/parse-manifest.ts';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type FileRepository, readText } from '../../base/file-repository.ts';
import {
  backupsIn,
  type Manifest,
  manifestFile,
  ownerIn,
  repositoryAt,
  storePath,
  type Tagged,
} from '../../model/backup-manifest.ts';
import {
  type ClusterBackup,
  type ClusterBackupKeys,
  clusterBackupKeysSchema,
} from '../../model/cluster-backup.ts';
import type { Repository } from '../../model/volume-backup.ts';
import { clipReason } from '../../model/workload.ts';
import { clusterBackupKey, clusterBackupKeysKey } from '../../store/core/keys.ts';
import type { ApiContext, Call } from '../context.ts';
import { openSealed } from '../records/sealed.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';

const listDeadlineMs = 60_000;

export interface Target extends ClusterBackupKeys {
  readonly target: string;
}

export function noTarget(): SkepError {
  return new SkepError('ResourceNotFound', 'the cluster has no backup target', {
    hint: 'set a backup target: skep backup to TARGET',
  });
}

/** Returns undefined if there are no keys or this server cannot decrypt them. */
export async function storedKeys(
  context: ApiContext,
  signal: AbortSignal,
): Promise<ClusterBackupKeys | undefined> {
  const text = await openSealed(context, clusterBackupKeysKey, signal);
  return text === undefined ? undefined : clusterBackupKeysSchema.parse(JSON.parse(text));
}

export async function storedTarget(context: ApiContext, signal: AbortSignal): Promise<Target> {
  const target = context.replica.state.clusterBackup?.value.target;
  if (target === undefined) throw noTarget();
  const keys = await storedKeys(context, signal);
  if (keys !== undefined) return { ...keys, target };
  throw new SkepError(
    'Unavailable',
    `server ${context.server} cannot decrypt the credentials for ${target}`,
    {
      hint: 'run skep doctor, or set them again with skep backup to',
    },
  );
}

/** The seed cannot be recovered from the result. */
export const derive = (seed: string, purpose: string): string =>
  createHmac('sha256', seed).update(purpose).digest('hex');

/** Each repository has its own password, so a cell can only open those that it has written to. */
export const repositoryIn = ({ target, login, password, seed }: Target, path: string): Repository =>
  repositoryAt(target, path, login, path === storePath ? password : derive(seed, path));

export function withRepository<T>(
  { repositories }: ApiContext,
  repository: Repository,
  signal: AbortSignal,
  use: (open: FileRepository) => Promise<T>,
): Promise<T> {
  return repositories.open(repository, signal, use);
}

export function snapshotsAt(
  context: ApiContext,
  repository: Repository,
  signal: AbortSignal,
): Promise<Tagged[]> {
  const late = () =>
    new SkepError('Timeout', `${repository.target} did not respond within ${listDeadlineMs / 1_000} s`);
  return withDeadline(context.clock, listDeadlineMs, signal, late, (within) =>
    withRepository(context, repository, within, (open) => open.snapshots()),
  );
}

export const hasCode = (error: unknown, code: SkepError['code']): boolean =>
  error instanceof SkepError && error.code === code;

/** Only servers create repositories. A cell could create one in a local directory that no other host can see. */
export async function ensureRepository(context: ApiContext, repository: Repository, signal: AbortSignal) {
  try {
    await snapshotsAt(context, repository, signal);
  } catch (error) {
    if (!hasCode(error, 'ResourceNotFound')) throw error;
    await withRepository(context, repository, signal, (open) => open.create());
  }
}

export class ForeignTarget extends SkepError {
  constructor(target: string) {
    super(
      'ResourceConflict',
      `another cluster owns ${target}, so this cluster cannot create or remove backups`,
    );
  }
}

/**
 * Throws if another cluster owns the target, and records the takeover time. Call it before every write or removal.
 * Returns the store repository's snapshots.
 */
export async function checkOwner(context: ApiContext, call: Call, target: Target): Promise<Tagged[]> {
  const before = context.replica.state.clusterBackup?.value;
  const snapshots = await snapshotsAt(context, repositoryIn(target, storePath), call.signal);

  const owner = ownerIn(snapshots);
  const foreignSince = owner?.id === before?.owner ? undefined : (owner?.since ?? before?.since);
  if (foreignSince !== before?.foreignSince) {
    const change = (now: ClusterBackup) => (now.since === before?.since ? { ...now, foreignSince } : now);
    await changeClusterBackup(context, call, change);
  }

  if (foreignSince !== undefined) throw new ForeignTarget(target.target);
  return snapshots;
}

export type NamedManifest = Manifest & { readonly id: string };

/** Caches manifests by backup ID. They never change, and reading one takes a second. */
const manifestCaches = new WeakMap<ApiContext['replica'], Map<string, Manifest>>();

/** The manifests of the backups among these snapshots, newest first. */
export async function* manifestsOf(
  context: ApiContext,
  target: Target,
  snapshots: readonly Tagged[],
  signal: AbortSignal,
): AsyncGenerator<NamedManifest> {
  const ids = backupsIn(snapshots).map(({ id }) => id);
  const cache = new Map([...(manifestCaches.get(context.replica) ?? [])].filter(([id]) => ids.includes(id)));
  manifestCaches.set(context.replica, cache);

  for (const id of ids) {
    const manifest = cache.get(id) ?? (await readManifest(context, target, id, signal));
    cache.set(id, manifest);
    yield { ...manifest, id };
  }
}

export async function allManifests(...args: Parameters<typeof manifestsOf>): Promise<NamedManifest[]> {
  const all = [];
  for await (const manifest of manifestsOf(...args)) all.push(manifest);
  return all;
}

export async function openTarget(context: ApiContext, signal: AbortSignal) {
  const target = await storedTarget(context, signal);
  return { target, snapshots: await snapshotsAt(context, repositoryIn(target, storePath), signal) };
}

export const readManifest = (context: ApiContext, target: Target, id: string, signal: AbortSignal) =>
  withRepository(context, repositoryIn(target, storePath), signal, async (store) =>
    parseManifest(await readText(store, id, manifestFile)),
  );

/** @param change returns the same object to change nothing */
export async function changeClusterBackup(
  context: ApiContext,
  call: Call,
  change: (backup: ClusterBackup) => ClusterBackup,
  line?: { readonly type: 'backup.changed' | 'backup.ended'; readonly message: string },
): Promise<void> {
  await write(context, call, [clusterBackupKey], ([record]) => {
    const before = decodeRecord('clusterBackup', record);
    if (before === undefined) throw noTarget();
    const after = change(before);
    const event =
      line && putEvent(context, call, { ...line, subject: 'backups', message: clipReason(line.message) });
    const puts = after === before ? [] : [put(clusterBackupKey, after), ...(event ? [event] : [])];
    return { puts, result: undefined };
  });
}
