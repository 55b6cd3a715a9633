/** Restores one application from a cluster backup: in place through a deployment, or as a copy through a rehearsal. */

import { authorize } from '../../../api/access.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { withParts } from '../../../base/core/with-parts.ts';
import { defaultDomain } from '../../../model/defaults.ts';
import type { CellId } from '../../../model/ids.ts';
import { mapUses } from '../../../model/secret-use.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumeKey } from '../../../store/core/keys.ts';
import { secretOf } from '../../../store/core/secrets.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { rebuildWarnings } from '../../../wording/mirror/text.ts';
import { hasCompleted } from '../../applications/completed.ts';
import { planAnswer } from '../../applications/plan.ts';
import type { Prepared } from '../../applications/prepare.ts';
import { prepareFor, requireGrants } from '../../applications/prepare-for.ts';
import { planDirectories, restoreDirectories } from '../../backups/bind-mounts/restore.ts';
import { shortName } from '../../backups/images.ts';
import { refuseItem, startRestore } from '../../backups/volumes/restore.ts';
import type { ApiContext, Call, Handler, HandlerInput } from '../../context.ts';
import { pauseFollowing } from '../../records/gitops.ts';
import { beginRehearsal } from '../../rehearsals/begin.ts';
import type { Planned } from '../../rehearsals/plan.ts';
import { planFor } from '../../rehearsals/plan.ts';
import type { Subject } from '../../rehearsals/subjects.ts';
import { noSuchSecret } from '../../secrets/pin.ts';
import { volumesOfApplication } from '../../workloads/earlier-runs.ts';
import { deployDefinition, deployerOf, requestOf } from './deploy.ts';
import { findSavedApplication, restoredDefinition } from './saved-application.ts';
import { findSavedData } from './saved-data.ts';
import { loadImages } from './saved-images.ts';

type Input = HandlerInput<'planAppRestore'>;

async function readDefinition(context: ApiContext, { params, body }: Input, call: Call) {
  if (call.caller) authorize(call.caller, 'console');
  const saved = await findSavedApplication(context, params.name, body, call.signal);
  return { saved, definition: await restoredDefinition(context, saved, call.signal) };
}

async function readBackup(context: ApiContext, input: Input, call: Call) {
  const { saved, definition } = await readDefinition(context, input, call);
  const data = await findSavedData(context, call, saved, definition, input.body);
  return { saved, definition, ...data };
}
type Found = Awaited<ReturnType<typeof readBackup>>;

/** The state as if the volumes were already restored. */
function withRestoredVolumes(state: ClusterState, volumes: readonly Volume[]): ClusterState {
  const all = new Map(state.volumes.all);
  for (const volume of volumes)
    all.set(volumeKey(volume), {
      key: volumeKey(volume),
      revision: 0,
      value: { ...volume, isNew: undefined, hold: undefined },
    });
  return withParts(state, { volumes: withParts(state.volumes, { all }) });
}

async function planInPlace(context: ApiContext, call: Call, found: Found, cell: CellId | undefined) {
  const { saved, definition, items, images } = found;
  const { name } = definition.spec;
  for (const item of items) refuseItem(context.replica.state, item);

  const state = withRestoredVolumes(
    context.replica.state,
    items.map(({ into, to }) => ({ ...into, home: to })),
  );
  const projected = { ...context, replica: withParts(context.replica, { state }) };
  const request = { ...requestOf(definition), pendingImages: images.flatMap(({ names }) => names) };
  const prepared = await prepareFor(projected, name, request, deployerOf(context, name, call));

  const replaced = prepared.services.filter(
    ({ guid, action, update }) => (action === 'remove' || update !== undefined) && !hasCompleted(state, guid),
  );
  const services = definition.spec.services.map(({ lrp }) => lrp.guid);
  const directories = await planDirectories(context, saved.manifest, { services, cell }, call.signal);
  return {
    projected,
    prepared,
    directories,
    stops: items.length === 0 ? [] : replaced.map(({ guid }) => guid),
  };
}

function inPlaceWarnings(
  state: ClusterState,
  { definition, items }: Found,
  { secrets }: Prepared,
  stops: readonly string[],
): string[] {
  const { spec, paused, shared, completed } = definition;
  const untouched = volumesOfApplication(state, spec.name).filter(
    ({ id, isNew }) => !isNew && !items.some(({ into }) => into.id === id),
  );
  const lists: [string, readonly string[]][] = [
    ['these services will be stopped before the data is replaced', stops],
    [
      'these secrets and files revert to their values in the backup',
      secrets.filter(({ change }) => change?.isFirst === false).map(({ name }) => name),
    ],
    ['these secrets and files are shared or external, and keep their current values', shared],
    ['these volumes are not in the backup, and keep their current data', untouched.map(({ name }) => name)],
    ['these one-shot services had completed, and will not run again', completed.map(({ guid }) => guid)],
    ["automatic image updates are paused until the next 'skep up' for", paused],
  ];
  return [
    ...lists.flatMap(([text, names]) => (names.length === 0 ? [] : `${text}: ${names.join(', ')}`)),
    ...volumesOfApplication(state, spec.name).flatMap((one) =>
      untouched.includes(one) ? [] : rebuildWarnings(one, 'the restore'),
    ),
    ...(state.follows.has(spec.name)
      ? [`Git deployments will be paused. To resume them: skep app resume ${spec.name}`]
      : []),
  ];
}

function refuseTakenName(state: ClusterState, name: string, original: string): void {
  const work = [...state.desired.values(), ...state.tasks.values(), ...state.volumes.all.values()];
  const isTaken =
    [original, defaultDomain].includes(name) ||
    state.applications.has(name) ||
    state.grants.has(name) ||
    state.follows.has(name) ||
    (state.rehearsals.get(name)?.value.phase ?? 'over') !== 'over' ||
    work.some(({ value }) => value.domain === name);
  if (isTaken)
    throw new SkepError('ResourceExists', `the name ${name} is already in use`, {
      field: 'as',
      hint: 'choose another name',
    });
}

async function planCopy(
  context: ApiContext,
  call: Call,
  { definition, items }: Found,
  name: string,
): Promise<Planned> {
  const { spec, digests, completed } = definition;
  const { state } = context.replica;
  refuseTakenName(state, name, spec.name);
  if (state.grants.has(spec.name))
    await requireGrants(context, { ...spec, routes: [] }, digests, call.signal);
  for (const secret of spec.secrets)
    if (secret.base64 === undefined && !secretOf(state, secret)) throw noSuchSecret(state, secret);

  const subject: Subject = {
    application: spec.name,
    services: spec.services.map((service) => ({
      ...service,
      lrp: mapUses(service.lrp, ({ version: _saved, ...use }) => use),
    })),
    digests,
    completed: new Set(
      spec.services.flatMap((one) => (completed.some(({ guid }) => guid === one.lrp.guid) ? one.name : [])),
    ),
    secrets: spec.secrets.flatMap(({ kind, name: own, base64 }) =>
      base64 === undefined
        ? []
        : {
            kind,
            name: own,
            external: false,
            isGiven: true,
            version: 1,
            equal: new Set<number>(),
            change: { isFirst: true, value: Buffer.from(base64, 'base64') },
          },
    ),
    state: withRestoredVolumes(
      state,
      items.map(({ into, to, volumeId }) => ({ ...into, id: volumeId, home: to })),
    ),
    restored: { name, backups: new Map(items.map(({ volumeId, point }) => [volumeId, point.backup])) },
    notes: [],
  };
  return await planFor(context, subject, call);
}

const planAppRestore: Handler<'planAppRestore'> = async (context, input, call) => {
  const found = await readBackup(context, input, call);
  const { saved, items, images, warnings } = found;
  const { as } = input.body;
  const plan = {
    backup: { id: saved.manifest.id, at: saved.manifest.at },
    revision: saved.revision.number,
    volumes: items.flatMap(({ into, to, point: { backup } }) =>
      backup ? { name: into.name, backup, cellId: to, replacesData: !as && !into.isNew } : [],
    ),
    images: images.map(({ names }) => shortName(names[0] ?? '')),
    warnings: [...warnings],
  };
  if (as !== undefined) return { ...plan, copy: (await planCopy(context, call, found, as)).plan };

  const { projected, prepared, stops, directories } = await planInPlace(
    context,
    call,
    found,
    input.body.cell,
  );
  plan.warnings.push(...directories.notes, ...inPlaceWarnings(context.replica.state, found, prepared, stops));
  const restore = { replacesData: items.length > 0 };
  return { ...plan, deployment: await planAnswer(projected, prepared, call, restore) };
};

const restoreAppData: Handler<'restoreAppData'> = async (context, input, call) => {
  const { params, body } = input;
  const found = await readBackup(context, input, call);
  const { saved, items, images } = found;
  if (items.map(({ point }) => point.id).join() !== body.volumes.join())
    throw new SkepError(
      'ResourceConflict',
      'the backups have changed since the plan was created: nothing was restored',
      { hint: 'run the command again to see a new plan' },
    );

  if (body.as !== undefined) {
    const planned = await planCopy(context, call, found, body.as);
    await loadImages(context, call, saved, images);
    return {
      copy: await beginRehearsal(context, call, planned, { purpose: 'restore', key: saved.manifest.id }),
    };
  }

  const { stops, directories } = await planInPlace(context, call, found, body.cell);
  await loadImages(context, call, saved, images);
  await restoreDirectories(context, call, saved.target, directories.restores);
  await pauseFollowing(context, call, params.name, 'rollback');
  // The definition is restored with the data, so allow a VOLUME of the current image to be missing from the backup.
  return items.length === 0
    ? {}
    : {
        jobId: await startRestore(context, call, items, {
          stops,
          allowMissing: true,
          application: { backup: saved.manifest.id },
        }),
      };
};

const deployRestoredApp: Handler<'deployRestoredApp'> = async (context, input, call) => {
  const { saved, definition } = await readDefinition(context, input, call);
  return await deployDefinition(context, call, definition, saved.manifest.id);
};

export const appRestoreHandlers = { planAppRestore, restoreAppData, deployRestoredApp };
