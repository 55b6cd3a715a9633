/** The data and configuration that an application gets from a restore point. No backup target is involved. */

import { atText } from '../../../api/moments.ts';
import type { AppPoint } from '../../../api/volumes/point-routes.ts';
import { SkepError } from '../../../base/core/errors.ts';
import type { ApplicationSecret } from '../../../model/application.ts';
import type { Application, Revision } from '../../../model/application-record.ts';
import { wantedIndexes } from '../../../model/desired-lrp.ts';
import type { CellId } from '../../../model/ids.ts';
import { secretText } from '../../../model/secret-use.ts';
import { secretOf } from '../../../store/core/secrets.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumesIn } from '../../../store/core/volumes.ts';
import { revisionAtPoint } from '../../applications/point-revision.ts';
import { specOf } from '../../applications/resolve-request.ts';
import { foundInPoint, hostForPoint, pointNamed } from '../../backups/volumes/host-points.ts';
import type { RestoreItem } from '../../backups/volumes/restore.ts';
import { receivingCell } from '../../backups/volumes/restore-job.ts';
import type { ApiContext, Call } from '../../context.ts';
import { existingApplication, ownLrp } from '../../records/applications.ts';
import { readValue } from '../../secrets/values.ts';
import { listPoints } from '../../volumes/points/list.ts';
import { type RestoredDefinition, usesByOthers, withoutAutoUpdates } from './saved-application.ts';

interface Request {
  readonly point: string;
  readonly as?: string | undefined;
  readonly cell?: CellId | undefined;
}

export async function readPoint(context: ApiContext, { signal }: Call, name: string, request: Request) {
  const list = await listPoints(context, name, signal);
  const { state } = context.replica;
  const application = existingApplication(state, name);
  const point = pointNamed(list, name, request.point);
  const revision = await revisionAtPoint(context, application, point, signal);

  const { items, warnings } = planItems(state, name, point, list.points, request);
  const definition = await definitionOf(context, application, revision, point, signal);
  const { id, at } = point;
  return {
    kind: 'point' as const,
    id,
    at,
    revision: revision.number,
    definition,
    items,
    images: [],
    warnings,
  };
}

export async function pointDefinition(
  context: ApiContext,
  name: string,
  id: string,
  signal: AbortSignal,
): Promise<RestoredDefinition> {
  const point = pointNamed(await listPoints(context, name, signal), name, id);
  const application = existingApplication(context.replica.state, name);
  const revision = await revisionAtPoint(context, application, point, signal);
  return await definitionOf(context, application, revision, point, signal);
}

/** The restore points among the items' sources, by volume ID. */
export const pointsOf = (items: readonly RestoreItem[]) =>
  new Map(
    items.flatMap(({ volumeId, point: { kind, id, at, cellId }, hostnames, into: { bytes = 0 } }) =>
      kind === 'point' ? [[volumeId, { id, at, cellId, hostnames, bytes }] as const] : [],
    ),
  );

/** A volume that syncs separately comes from its own latest point, so that none has writes from after the chosen one. */
function planItems(
  state: ClusterState,
  name: string,
  point: AppPoint,
  all: readonly AppPoint[],
  { as, cell }: Request,
) {
  const earlier = all.filter(({ at, problem }) => at <= point.at && problem === undefined);
  const sources = volumesIn(state, name).flatMap((volume) => {
    const from = [point, ...earlier].find(({ volumes }) => volumes.some(({ id }) => id === volume.id));
    return from ? { volume, from } : [];
  });
  const volumes = sources.map(({ volume }) => volume);
  const usual = as === undefined ? hostForPoint(state, point, volumes) : point.cellId;

  const items = sources.map(
    ({ volume, from }): RestoreItem => ({
      ...foundInPoint(from, volume.id),
      into: volume,
      to: receivingCell(state, volume, cell ?? usual),
    }),
  );
  const warnings = sources.flatMap(({ volume, from }) =>
    from === point
      ? []
      : `volume ${volume.name} syncs separately, so it is restored from ${from.id}, taken ${atText(from.at)}`,
  );
  if (as === undefined && cell === undefined && volumes.some(({ home }) => usual && home !== usual))
    warnings.push(
      `${name} moves to ${usual}, where the restore point is stored, so no data has to be copied`,
    );
  return { items, warnings };
}

async function definitionOf(
  context: ApiContext,
  application: Application,
  revision: Revision,
  point: AppPoint,
  signal: AbortSignal,
): Promise<RestoredDefinition> {
  const { state } = context.replica;
  const { services, paused } = withoutAutoUpdates(revision.services);
  const secrets = await secretsOf(context, application, revision, point, signal);
  // Drops `fill`, because the directories that populated the volumes are on a client.
  const volumes = revision.volumes.map(({ fill: _fill, ...volume }) => volume);

  return {
    spec: { ...specOf(revision), services, volumes, secrets },
    digests: revision.digests,
    completed: completedAt(state, application, revision, point),
    paused,
    pausedSchedules: [...state.schedules.values()].flatMap(({ value }) =>
      value.application === application.name && value.paused ? value.name : [],
    ),
    shared: secrets.filter(({ base64 }) => base64 === undefined).map(secretText),
  };
}

/** The one-shot services whose work is in the point: their deployment had ended, or their instances had completed. */
function completedAt(state: ClusterState, application: Application, revision: Revision, { at }: AppPoint) {
  const { outcome, ran } = application.history.find(({ number }) => number === revision.number) ?? {};
  return revision.services.flatMap(({ lrp: { guid, completes } }) => {
    if (completes === 'must' && outcome === 'done' && ran && ran.at <= at) return { guid, at: ran.at };

    const desired = ownLrp(state, application.name, guid);
    const runs = [...(desired ? wantedIndexes(desired) : [])].map(
      (index) => state.actual.get(guid)?.get(index)?.ordinary?.value,
    );
    const isDone = runs.every((run) => run?.state === 'COMPLETED' && run.since <= at);
    return runs[0] && isDone ? { guid, at: runs[0].since } : [];
  });
}

/** A secret is restored only if it came with the application, and nothing else uses it today. */
async function secretsOf(
  context: ApiContext,
  application: Application,
  revision: Revision,
  point: AppPoint,
  signal: AbortSignal,
): Promise<ApplicationSecret[]> {
  const { state } = context.replica;
  const own = new Set(application.secrets.map(secretText));
  const shared = new Set(usesByOthers(state, application.name).map(secretText));

  const secrets: ApplicationSecret[] = [];
  for (const { kind, name, version, external } of revision.secrets) {
    const [id, text] = [{ kind, name }, secretText({ kind, name })];
    if (external || !own.has(text) || shared.has(text)) {
      secrets.push({ ...id, ...(external && { external }) });
      continue;
    }

    // Version numbers restart when a secret is removed and recreated.
    if (!secretOf(state, id)?.versions.some(({ number, at }) => number === version && at <= point.at))
      throw new SkepError(
        'ResourceNotFound',
        `restore point ${point.id} requires version ${version} of ${text}, which has been deleted`,
        {
          hint: `to restore only a volume's data: skep volume restore ${application.name}/VOLUME ${point.id}`,
        },
      );
    secrets.push({ ...id, base64: (await readValue(context, id, version, signal)).toString('base64') });
  }
  return secrets;
}
