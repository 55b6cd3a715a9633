/** Records what an in-place restore replaces, and restores that in turn to undo it. */

import { latestUndo } from '../../../api/backups/app-restore-routes.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import type { Application, Replaced, Revision } from '../../../model/application-record.ts';
import { secretText, usesOfOne } from '../../../model/secret-use.ts';
import type { Volume } from '../../../model/volume.ts';
import type { JobOf } from '../../../model/volume-job.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { withJob } from '../../../rules/volume-jobs.ts';
import { encode } from '../../../store/core/codec.ts';
import { applicationKey, revisionKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { outdatedMember, refuseOutdated } from '../../../store/core/version-gate.ts';
import { hasCompleted } from '../../applications/completed.ts';
import { asItRuns } from '../../applications/handlers.ts';
import { specOf } from '../../applications/resolve-request.ts';
import { copyPoint } from '../../backups/volumes/points.ts';
import type { RestoreItem } from '../../backups/volumes/restore.ts';
import type { ApiContext, Call } from '../../context.ts';
import { existingApplication, isApplying, ownLrp, readRevision } from '../../records/applications.ts';
import { type Alongside, changeVolumes } from '../../volumes/change.ts';
import { volumesOfApplication } from '../../workloads/earlier-runs.ts';
import { decodeRecord, put } from '../../write.ts';
import type { RestoredDefinition } from './saved-application.ts';

/** How many restores can be undone. Older data stays available as old copies of the volumes. */
const replacedMax = 10;

type Counts = Readonly<Record<string, number>>;

/** Whether a service differs from the latest revision, after a manual change or a failed deployment. */
function hasDrifted(
  state: ClusterState,
  application: Application,
  revision: Revision,
  counts: Counts,
): boolean {
  const { ran } = application.history[0];
  return revision.services.some(({ name, lrp }) => {
    const running = ownLrp(state, application.name, lrp.guid);
    if (running === undefined) return false;
    const isScaled =
      !lrp.everyCell && !lrp.autoscale && (counts[lrp.guid] ?? running.instances) !== lrp.instances;
    return (
      isScaled || running.generation !== ran?.definitions.find(({ service }) => service === name)?.number
    );
  });
}

/** @param counts the instance counts of the services that the restore has stopped */
function runningRevision(state: ClusterState, latest: Revision, counts: Counts): Revision {
  const spec = asItRuns(state, specOf(latest));
  const digests: Revision['digests'] = {};
  const services = spec.services.map(({ lrp, ...service }) => {
    const running = ownLrp(state, latest.name, lrp.guid);
    const digest = running ? running.imageDigest : latest.digests[lrp.guid];
    if (digest !== undefined) digests[lrp.guid] = digest;
    return { ...service, lrp: { ...lrp, instances: counts[lrp.guid] ?? lrp.instances } };
  });
  const secrets = spec.secrets.map((secret) => {
    const inUse = services.flatMap(({ lrp }) =>
      usesOfOne(lrp, secret).flatMap(({ version }) => version ?? []),
    );
    const stored = latest.secrets.find((one) => secretText(one) === secretText(secret));
    return { ...secret, version: inUse.length > 0 ? Math.max(...inUse) : (stored?.version ?? 1) };
  });
  return { ...latest, number: latest.number + 1, services, routes: spec.routes, secrets, digests };
}

interface Replacement {
  readonly jobId: string;
  readonly volumes: readonly [Volume, ...Volume[]];
  readonly counts: Counts;
}

/**
 * Returns the write that records the replaced data together with the switch. If the services differ from the latest
 * revision, it also saves them as a new one, because an older image may be unable to read that data.
 */
export async function recordReplaced(
  context: ApiContext,
  { actor, signal }: Call,
  { jobId, volumes, counts }: Replacement,
): Promise<Alongside | undefined> {
  const { state } = context.replica;
  const seen = state.applications.get(volumes[0].domain)?.value;
  const sets = volumes.flatMap(({ isNew, data }) => (isNew ? [] : data));
  if (seen === undefined || seen.staging !== undefined || sets.length === 0) return undefined;

  const latest = await readRevision(context, seen, seen.history[0].number, signal);
  const at = context.clock.now();
  const completed = seen.services.flatMap(({ guid }) => (hasCompleted(state, guid) ? { guid, at } : []));
  const key = applicationKey(seen.name);
  return {
    keys: [key],
    decide([record]) {
      const application = decodeRecord('application', record);
      if (application === undefined) return { puts: [], deletes: [] };

      const { history, replaced = [] } = application;
      const mustSave =
        history[0].number === latest.number &&
        !isApplying(application) &&
        hasDrifted(state, application, latest, counts);
      const saved = mustSave ? runningRevision(state, latest, counts) : undefined;
      const revision = saved?.number ?? history[0].number;
      const facts = {
        number: revision,
        at,
        by: actor,
        message: 'as it ran before a restore',
        outcome: 'done',
      } as const;
      const entry = { id: `${latestUndo}-${jobId.slice(0, 8)}`, at, revision, sets, completed };
      const next: Application = {
        ...application,
        history: saved ? [{ ...facts, changes: [] }, ...history] : history,
        secrets: application.secrets.map((secret) =>
          secret.revision === latest.number ? { ...secret, revision } : secret,
        ),
        replaced: [entry, ...replaced.slice(0, replacedMax)],
      };
      const stored = saved
        ? [{ key: revisionKey(seen.name, revision), value: encode('revision', saved) }]
        : [];
      return { puts: [put(key, next), ...stored], deletes: [] };
    },
  };
}

/** The old copies that the restore left. Empty if any of them has been deleted or is active again. */
function itemsOf(state: ClusterState, name: string, { sets }: Replaced): RestoreItem[] {
  const items = volumesOfApplication(state, name).flatMap((volume) =>
    volume.sets.flatMap((set) =>
      sets.includes(set.id) ? { ...copyPoint(volume, set), into: volume, to: set.cellId } : [],
    ),
  );
  return items.length === sets.length ? items : [];
}

/** The restores that can be undone, newest first. */
export function undoable(state: ClusterState, name: string): Replaced[] {
  const { replaced = [], history = [] } = state.applications.get(name)?.value ?? {};
  return replaced
    .slice(0, replacedMax)
    .filter(
      (entry) =>
        history.some(({ number }) => number === entry.revision) && itemsOf(state, name, entry).length > 0,
    );
}

function findReplaced({ name, replaced = [] }: Application, id: string): Replaced {
  const entry = id === latestUndo ? replaced[0] : replaced.find((one) => one.id === id);
  if (entry !== undefined) return entry;
  const what = id === latestUndo ? 'no restore to undo' : `no replaced data with the ID ${id}`;
  throw new SkepError('ResourceNotFound', `${name} has ${what}`, {
    hint: `to list what you can restore: skep backup ls ${name}`,
  });
}

export async function replacedDefinition(
  context: ApiContext,
  name: string,
  id: string,
  signal: AbortSignal,
): Promise<RestoredDefinition> {
  const application = existingApplication(context.replica.state, name);
  const { revision: rollbackTo, completed = [] } = findReplaced(application, id);
  const revision = await readRevision(context, application, rollbackTo, signal);
  const none = { paused: [], pausedSchedules: undefined, shared: [] };
  return { spec: specOf(revision), digests: revision.digests, completed, rollbackTo, ...none };
}

export async function readReplaced(context: ApiContext, name: string, id: string, signal: AbortSignal) {
  const { state } = context.replica;
  const entry = findReplaced(existingApplication(state, name), id);
  if (!undoable(state, name).includes(entry))
    throw new SkepError(
      'ResourceNotFound',
      `the data or revision that this restore of ${name} replaced is no longer kept`,
      {
        hint: `to list what you can restore: skep backup ls ${name}`,
      },
    );

  // A leader of the previous release would switch the data without its configuration.
  refuseOutdated(outdatedMember(state), 'undoing a restore');

  const items = itemsOf(state, name, entry);
  const away = items.find(({ to }) => !state.cells.has(to));
  if (away !== undefined)
    throw new SkepError(
      'Unavailable',
      `the replaced data of volume ${volumeText(away.into)} is on ${away.to}, which is down`,
      {
        hint: 'try again when the host is back',
      },
    );
  return { entry, items, definition: await replacedDefinition(context, name, entry.id, signal) };
}

/** Starts one job that switches the volumes back to their old copies, without copying them. Returns its ID. */
export async function startUndo(
  context: ApiContext,
  call: Call,
  items: readonly RestoreItem[],
  restore: Pick<JobOf<'switch'>, 'stops' | 'application'>,
): Promise<string> {
  const shared = {
    id: randomName(context.rng),
    by: call.actor,
    since: context.clock.now(),
    volumes: items.length,
  };
  const change = (volume: Volume): Volume => {
    const item = items.find(({ into }) => into.id === volume.id);
    const set = volume.sets.find(({ id }) => id === item?.point.id);
    if (set === undefined || item?.into.epoch !== volume.epoch)
      throw new SkepError(
        'ResourceConflict',
        `volume ${volumeText(volume)} was modified concurrently: nothing was changed`,
      );
    const job = { set: { id: set.id, cellId: set.cellId }, leastEpoch: volume.epoch + 1 };
    return withJob(volume, { kind: 'switch', ...shared, ...job, ...restore });
  };
  await changeVolumes(
    context,
    call,
    items.map(({ into }) => into),
    { change },
  );
  return shared.id;
}
