/** Once a volume replaces a host directory, the directory stops changing. No other application should still read it. */

import { SkepError } from '../../base/core/errors.ts';
import type { Revision } from '../../model/application-record.ts';
import { isWithin, systemPath } from '../../model/host-mounts.ts';
import { allMounts, type Mounting } from '../../model/volume-use.ts';
import type { ApiContext } from '../context.ts';
import { ownLrp, readRevision } from '../records/applications.ts';
import type { PlanRequest } from './resolve-request.ts';

interface Overlap {
  readonly reader: string;
  readonly source: string;
  readonly owner: string;
  readonly path: string;
  /** Whether this deployment introduces it. */
  readonly isNew: boolean;
}

const bindsOf = (lrp: Mounting): string[] =>
  allMounts(lrp).flatMap((mount) =>
    mount.kind === 'host' && !systemPath.test(mount.source) ? mount.source : [],
  );

const overlaps = (source: string, path: string): boolean => isWithin(source, path) || isWithin(path, source);

/** The bind mounts of this application that other applications have replaced. */
async function ownReaders(context: ApiContext, target: Revision, signal: AbortSignal) {
  const binds = target.services.flatMap(({ lrp }) =>
    bindsOf(lrp).map((source) => ({ reader: lrp.guid, source })),
  );
  if (binds.length === 0) return [];

  const { state } = context.replica;
  const { applications, volumes } = state;
  const owners = new Set(
    [...volumes.all.values()].flatMap(({ value }) => (value.name.endsWith('.host') ? value.domain : [])),
  );
  const before = target.services
    .flatMap(({ lrp }) => ownLrp(state, target.name, lrp.guid) ?? [])
    .flatMap(bindsOf);
  const found: Overlap[] = [];
  for (const owner of owners) {
    const application = applications.get(owner)?.value;
    if (owner === target.name || application === undefined || application.services.length === 0) continue;
    const revision = await readRevision(context, application, application.history[0].number, signal);
    for (const path of revision.volumes.flatMap(({ hostPath }) => hostPath ?? []))
      for (const bind of binds.filter(({ source }) => overlaps(source, path)))
        found.push({ ...bind, owner, path, isNew: !before.includes(bind.source) });
  }
  return found;
}

/** The bind mounts of other services that this application replaces. */
function otherReaders(
  { replica }: ApiContext,
  current: Revision | undefined,
  target: Revision,
  empty: readonly string[],
): Overlap[] {
  return target.volumes.flatMap(({ name, hostPath: path }) => {
    if (path === undefined) return [];
    const isNew = !empty.includes(name) && !current?.volumes.some(({ hostPath }) => hostPath === path);
    return [...replica.state.desired.values()]
      .filter(({ value }) => value.domain !== target.name && value.removedAt === undefined)
      .flatMap(({ value }) => bindsOf(value).map((source) => ({ reader: value.guid, source })))
      .filter(({ source }) => overlaps(source, path))
      .map((bind) => ({ ...bind, owner: target.name, path, isNew }));
  });
}

/** Throws for a new mount of a replaced directory. Returns warnings for existing mounts, and those of a parent. */
export async function checkSharedBinds(
  context: ApiContext,
  { current, target }: { readonly current: Revision | undefined; readonly target: Revision },
  { empty = [], to, restored }: PlanRequest,
  signal: AbortSignal,
): Promise<string[]> {
  const all = [
    ...(await ownReaders(context, target, signal)),
    ...otherReaders(context, current, target, empty),
  ];

  // A rollback or restore has no file to fix.
  const blocking =
    (to ?? restored) === undefined && all.find(({ isNew, source, path }) => isNew && isWithin(source, path));
  if (blocking) {
    const { reader, source, owner, path } = blocking;
    throw new SkepError(
      'InvalidStateTransition',
      `${reader} mounts ${source} from the host, and would see outdated files because ${owner} stores ${path} in a volume`,
      { hint: `move that service into ${owner}, or remove ${path} from its bindsAsVolumes` },
    );
  }
  // The warnings name no other application, because application users see them too.
  const warnings = all.map(({ owner, reader, path }) =>
    owner === target.name
      ? `a service outside ${owner} mounts ${path} from the host, and does not see what is written to the volume`
      : `${reader} sees outdated files in ${path}, which another application stores in a volume`,
  );
  return [...new Set(warnings)];
}
