/**
 * Prepares for an instance's start: fetches its images, validates its bind mounts, creates its network and starts its
 * volume snapshots. Changes no data.
 */

import type { Prepared, PrepareRequest } from '../../api/cells/preparation.ts';
import type { AssignedVolumes } from '../../api/volumes/volume-protocol.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { hostMountRefusal } from '../../model/host-mounts.ts';
import type { CellContext } from '../cell-context.ts';
import { StartError } from '../core/start-error.ts';
import { requireGranted } from '../volumes/granted-directories.ts';
import { isMissingTimeFile } from '../volumes/host-directories.ts';
import type { HostPaths } from '../volumes/host-paths.ts';

export async function prepareStart(
  { images, engine, network, snapshots }: Pick<CellContext, 'images' | 'engine' | 'network' | 'snapshots'>,
  { paths, volumes }: { readonly paths: HostPaths | undefined; readonly volumes: AssignedVolumes },
  request: PrepareRequest,
  signal: AbortSignal,
): Promise<Prepared> {
  try {
    if (paths !== undefined) await requirePaths(paths, request);
    for (const { image, ...options } of request.images) await images.ensure(image, { signal, ...options });
    if (request.network !== undefined) await network.ensure(request.network, signal);
    for (const record of volumes.records)
      if (request.snapshots?.includes(record.volumeId) === true) await snapshots.prepare(record, signal);
    return {};
  } catch (error) {
    // Temporary errors, such as a server being unreachable when the cell fetched registry credentials.
    const mayPass = error instanceof SkepError && error.retryable && !(error instanceof StartError);
    if (mayPass || signal.aborted || (await engine.isAwayAfter(error))) throw error;
    return { failure: messageOf(error) };
  }
}

async function requirePaths(paths: HostPaths, { hostPaths, grants }: PrepareRequest): Promise<void> {
  for (const { source, readOnly, isMade } of hostPaths) {
    if (await isMissingTimeFile(paths, source)) continue;
    const { path, inode } = await paths.resolve(source);
    await requireGranted(paths, grants, { source, readOnly }, path);
    const allowed = await paths.allowed();
    const refusal = hostMountRefusal({ source: path, readOnly }, allowed);
    if (refusal !== undefined)
      throw new SkepError('InvalidRequest', `the host ${refusal.text}; ${refusal.hint}`);
    const willBeMade = isMade && hostMountRefusal({ source: path, readOnly: false }, allowed) === undefined;
    if (inode === undefined && !willBeMade)
      throw new SkepError(
        'ResourceNotFound',
        `${source} does not exist on the host. Create it, or mount its disk`,
      );
  }
}
