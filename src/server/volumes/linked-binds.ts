/** An import copies a symbolic link but not its target, so a service could not mount that path from the volume. */

import type { ImportedPath } from '../../api/applications/foreign-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { CellId } from '../../model/ids.ts';
import { allMounts } from '../../model/volume-use.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';

export const linkFinding = (
  { source, target }: NonNullable<ImportedPath['link']>,
  path: string,
  host: CellId,
) => ({
  text: `a service mounts ${source} on ${host}, which is a link to ${target}, so a copy of ${path} lacks its data`,
  hint: `change that mount to ${target}, and run 'skep up' without bindsAsVolumes first`,
});

/** Checks the bind mounts of the application's deployed services. The deployment's plan checks those in the file. */
export async function refuseLinkedBinds(
  context: ApiContext,
  {
    domain,
    host,
    path,
    set,
  }: { readonly domain: string; readonly host: CellId; readonly path: string; readonly set: string },
  signal: AbortSignal,
): Promise<void> {
  const mounted = [...context.replica.state.desired.values()]
    .flatMap(({ value }) =>
      value.domain === domain && value.removedAt === undefined ? allMounts(value) : [],
    )
    .flatMap((mount) =>
      mount.kind === 'host' && mount.source !== path && isWithin(mount.source, path) ? mount.source : [],
    );
  if (mounted.length === 0) return;

  const { link } = await askCell(context, host, 'importedPath', { path, set, mounted }, signal);
  if (link === undefined) return;
  const { text, hint } = linkFinding(link, path, host);
  throw new SkepError('InvalidStateTransition', text, { hint });
}
