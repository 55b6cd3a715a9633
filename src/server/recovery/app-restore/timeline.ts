/** Lists everything that an application can be restored from, as one timeline. */

import { may } from '../../../api/access.ts';
import { pointRow, type TimelineRow } from '../../../api/backups/app-restore-routes.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { plural } from '../../../base/core/text.ts';
import { isFailure, type Manifest } from '../../../model/backup-manifest.ts';
import { faultsAffecting, partsIn } from '../../../model/restorable.ts';
import { backupRows } from '../../backups/check.ts';
import { allManifests, openTarget } from '../../backups/target.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../../context.ts';
import { existingApplication } from '../../records/applications.ts';
import { listPoints } from '../../volumes/points/list.ts';
import { undoable } from './undo.ts';

const listsAtOnce = 16;

const volumesIn = ({ volumes }: Manifest, name: string) => volumes.filter(({ domain }) => domain === name);

/** When the last of the application's volumes was backed up. Without volumes, when its configuration was. */
export function backupInstant(manifest: Manifest, name: string): number {
  const times = volumesIn(manifest, name).map(({ backup }) => backup.at);
  return times.length === 0 ? manifest.at : Math.max(...times);
}

async function clusterBackups(context: ApiContext, { signal }: Call): Promise<TimelineRow[]> {
  const { target, snapshots } = await openTarget(context, signal);
  return (await backupRows(context, target, snapshots, signal)).map(
    ({ id, at, bytes, failures, faults }) => ({
      kind: 'backup',
      id,
      at,
      bytes,
      problem: faults ? 'damaged' : failures === 0 ? undefined : `${plural(failures, 'part')} failed`,
    }),
  );
}

async function applicationBackups(
  context: ApiContext,
  { signal }: Call,
  name: string,
): Promise<TimelineRow[]> {
  const { state } = context.replica;
  const { target, snapshots } = await openTarget(context, signal);
  const all = await allManifests(context, target, snapshots, signal);
  const withData = all.filter((manifest) => volumesIn(manifest, name).length > 0);

  // A manifest does not name the applications without volumes, so go by their oldest known revision.
  const application = state.applications.get(name)?.value;
  const since = application?.staging ? undefined : application?.history.at(-1)?.at;
  const manifests = withData.length > 0 ? withData : all.filter(({ at }) => at >= (since ?? Infinity));

  const rows = manifests.map((manifest): TimelineRow => {
    const volumes = volumesIn(manifest, name);
    const parts = partsIn({ volumes, images: [] });
    const [fault] = faultsAffecting(state.clusterBackup?.value.faults, { id: manifest.id, parts }).filter(
      ({ part }) => parts.includes(part),
    );
    const gap = manifest.gaps.find((one) => isFailure(one) && one.name.startsWith(`${name}/`));
    return {
      kind: 'backup',
      id: manifest.id,
      at: backupInstant(manifest, name),
      application: name,
      volumes: volumes.map((volume) => volume.name),
      bytes: volumes.reduce((sum, { backup }) => sum + backup.bytes, 0),
      problem: (fault ?? gap)?.text,
    };
  });
  // Backups of other applications refer to the same data. The oldest has the matching configuration.
  return [...new Map(rows.map((row) => [row.at, row])).values()];
}

/** Without a name, lists only the latest point of each application that has a standby copy. */
async function restorePoints(context: ApiContext, { signal }: Call, name: string | undefined) {
  const { applications, volumes } = context.replica.state;
  const synced = [...volumes.all.values()].flatMap(({ value }) => (value.standby ? value.domain : []));
  const names = [...new Set(name === undefined ? synced : [name])].filter((one) => applications.has(one));

  const rows: TimelineRow[] = [];
  const unlisted = new Set<string>();
  for (let start = 0; start < names.length; start += listsAtOnce)
    await Promise.all(
      names.slice(start, start + listsAtOnce).map(async (application) => {
        const { points, silent } = await listPoints(context, application, signal);
        rows.push(
          ...points.slice(0, name === undefined ? 1 : undefined).map((point) => pointRow(application, point)),
        );
        for (const { cellId, why } of silent)
          unlisted.add(`cannot list the restore points on ${cellId}: ${why}`);
      }),
    );
  return { rows, unlisted: [...unlisted] };
}

export const listRestoreSources: Handler<'listRestoreSources'> = async (
  context,
  { query: { application: name } },
  call,
) => {
  const state = await currentState(context, call.signal);
  const { rows, unlisted } = await restorePoints(context, call, name);

  if (name !== undefined)
    for (const { id, at, revision } of undoable(state, name))
      rows.push({ kind: 'replaced', id, at, application: name, revision });

  if (state.clusterBackup !== undefined)
    try {
      if (call.caller && !may(call.caller, 'admin'))
        throw new SkepError('Unauthorized', 'this requires the admin role');
      rows.push(
        ...(await (name === undefined
          ? clusterBackups(context, call)
          : applicationBackups(context, call, name))),
      );
    } catch (error) {
      call.signal.throwIfAborted();
      unlisted.push(`cannot list backups: ${messageOf(error)}`);
    }

  // A deleted application exists only in its backups.
  if (name !== undefined && rows.length + unlisted.length === 0) existingApplication(state, name);
  return { rows: rows.sort((a, b) => b.at - a.at), unlisted };
};
