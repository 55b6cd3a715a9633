/** Restores one application: in place or as a staging copy through a deployment, or as a plain copy through a rehearsal. */

import { authorize } from '../../../api/access.ts';
import { kindLabels } from '../../../api/backups/app-restore-routes.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { withParts } from '../../../base/core/with-parts.ts';
import type { Staging } from '../../../model/application-record.ts';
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
import { type ApiContext, type Call, currentState, type Handler, type HandlerInput } from '../../context.ts';
import { pauseFollowing } from '../../records/gitops.ts';
import { beginRehearsal } from '../../rehearsals/begin.ts';
import type { Planned } from '../../rehearsals/plan.ts';
import { planFor, refuseWithoutAddresses } from '../../rehearsals/plan.ts';
import type { Subject } from '../../rehearsals/subjects.ts';
import { noSuchSecret } from '../../secrets/pin.ts';
import { volumesOfApplication } from '../../workloads/earlier-runs.ts';
import { deployDefinition, deployerOf, requestOf } from './deploy.ts';
import { pointsOf } from './from-point.ts';
import { loadImages } from './saved-images.ts';
import { findSource, readDefinition, type Source } from './source.ts';
import { keepsPassword, redirectItems, renameDefinition, saveStaging, stagingSettings } from './staging.ts';
import { listRestoreSources } from './timeline.ts';
import { startUndo } from './undo.ts';

type Input = HandlerInput<'planAppRestore'>;

type Found = Source & {
  /** Set for a staging copy, whose names the definition and the items then have. */
  readonly staging?: Staging;
};

async function readRestore(
  context: ApiContext,
  { params: { name }, body }: Input,
  call: Call,
): Promise<Found> {
  if (call.caller) authorize(call.caller, 'console');
  const state = await currentState(context, call.signal);
  const { as, route } = body;
  const original = state.applications.get(name)?.value.staging?.of;
  if (original !== undefined)
    throw new SkepError('InvalidRequest', `${name} is a copy of ${original}, and has no backups of its own`, {
      hint: `to refresh it: skep restore ${original} --at now --as ${name}`,
    });
  if (as === undefined) {
    if (route === undefined) return await findSource(context, call, name, body);
    throw new SkepError('InvalidRequest', '--route requires --as', { hint: 'add --as staging' });
  }

  const isRefresh = state.applications.get(as)?.value.staging?.of === name;
  if (!isRefresh) refuseTakenName(state, as, name);
  // A copy that the user placed on one host stays there.
  const [home, ...others] = new Set(volumesOfApplication(state, as).flatMap((volume) => volume.home ?? []));
  const cell = body.cell ?? (home && others.length === 0 && state.cells.has(home) ? home : undefined);
  // Unless told otherwise, a staging copy gets the latest data, even if that is a restore point.
  const wantsLatest = (isRefresh || route !== undefined) && (body.at ?? body.backup) === undefined;
  const source = await findSource(context, call, name, {
    ...body,
    cell,
    at: wantsLatest ? context.clock.now() : body.at,
  });
  const { spec, digests } = source.definition;
  if (state.grants.has(name)) await requireGrants(context, { ...spec, routes: [] }, digests, call.signal);
  if (!isRefresh && route === undefined) return source;

  if (spec.services.some(({ lrp }) => lrp.networkMode !== 'none')) refuseWithoutAddresses(state);
  const definition = renameDefinition(source.definition, as);
  const items = redirectItems(context, definition.spec, source.items);
  return { ...source, definition, items, staging: stagingSettings(state, spec, as, route) };
}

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
  const { saved, definition, items, images, staging } = found;
  const { name } = definition.spec;
  for (const item of items) refuseItem(context.replica.state, item);

  const state = withRestoredVolumes(
    context.replica.state,
    items.map(({ into, to }) => ({ ...into, home: to })),
  );
  const projected = { ...context, replica: withParts(context.replica, { state }) };
  const request = { ...requestOf(definition), staging, pendingImages: images.flatMap(({ names }) => names) };
  const prepared = await prepareFor(projected, name, request, deployerOf(context, name, call));

  const replaced = prepared.services.filter(
    ({ guid, action, update }) => (action === 'remove' || update !== undefined) && !hasCompleted(state, guid),
  );
  const services = definition.spec.services.map(({ lrp }) => lrp.guid);
  const directories =
    saved && !staging
      ? await planDirectories(context, saved.manifest, { services, cell }, call.signal)
      : undefined;
  return {
    projected,
    prepared,
    directories,
    stops: items.length === 0 ? [] : replaced.map(({ guid }) => guid),
  };
}

function inPlaceWarnings(
  state: ClusterState,
  { definition, items, kind }: Found,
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
      'these secrets and files revert to their earlier values',
      secrets.filter(({ change }) => change?.isFirst === false).map(({ name }) => name),
    ],
    ['these secrets and files are shared or external, and keep their current values', shared],
    [
      `these volumes are not in the ${kindLabels[kind]}, and keep their current data`,
      untouched.map(({ name }) => name),
    ],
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
  if (!isTaken) return;
  const { purpose, phase } = state.rehearsals.get(name)?.value ?? {};
  const isCopy =
    state.applications.get(name)?.value.staging !== undefined || (purpose === 'restore' && phase !== 'over');
  throw new SkepError('ResourceExists', `the name ${name} is already in use`, {
    field: 'as',
    hint: `choose another name${isCopy ? `, or remove that copy first: skep down ${name}` : ''}`,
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
    restored: {
      name,
      backups: new Map(items.map(({ volumeId, point }) => [volumeId, point.backup])),
      points: pointsOf(items),
    },
    notes: [],
  };
  return await planFor(context, subject, call);
}

const planAppRestore: Handler<'planAppRestore'> = async (context, input, call) => {
  const found = await readRestore(context, input, call);
  const { kind, id, at, revision, items, images, warnings, staging } = found;
  const { as, cell } = input.body;
  const isPlainCopy = as !== undefined && staging === undefined;
  const plan = {
    kind,
    backup: { id, at },
    revision,
    volumes: items.map(({ into, to, point }) => ({
      name: into.name,
      id: point.id,
      at: point.at,
      backup: point.backup,
      cellId: to,
      replacesData: !isPlainCopy && !into.isNew,
    })),
    images: images.map(({ names }) => shortName(names[0] ?? '')),
    warnings: [...warnings],
  };
  if (isPlainCopy) return { ...plan, copy: (await planCopy(context, call, found, as)).plan };

  const { state } = context.replica;
  const { projected, prepared, stops, directories } = await planInPlace(context, call, found, cell);
  const deployment = await planAnswer(projected, prepared, call, { replacesData: items.length > 0 });
  if (staging === undefined) {
    plan.warnings.push(...(directories?.notes ?? []), ...inPlaceWarnings(state, found, prepared, stops));
    return { ...plan, deployment };
  }

  const [route] = prepared.target.routes;
  if (route === undefined && input.body.route !== undefined)
    throw new SkepError('InvalidRequest', `no service of ${staging.of} can serve ${staging.host}`, {
      hint: 'choose a service that has a network: --route HOST=SERVICE:PORT',
    });
  const url = route && `${route.https === 'off' ? 'http' : 'https'}://${staging.host}`;
  return { ...plan, deployment, staging: { url, isRefresh: keepsPassword(prepared.application) } };
};

const restoreAppData: Handler<'restoreAppData'> = async (context, input, call) => {
  const { params, body } = input;
  const found = await readRestore(context, input, call);
  const { kind, id, saved, items, images, staging, definition } = found;
  if (items.map(({ point }) => point.id).join() !== body.volumes.join())
    throw new SkepError(
      'ResourceConflict',
      'the backups have changed since the plan was created: nothing was restored',
      { hint: 'run the command again to see a new plan' },
    );

  if (body.as !== undefined && staging === undefined) {
    const planned = await planCopy(context, call, found, body.as);
    if (saved) await loadImages(context, call, saved, images);
    return { copy: await beginRehearsal(context, call, planned, { purpose: 'restore', key: id }) };
  }

  const { stops, directories } = await planInPlace(context, call, found, body.cell);
  if (saved) await loadImages(context, call, saved, images);
  if (saved && directories) await restoreDirectories(context, call, saved.target, directories.restores);
  if (staging) await saveStaging(context, call, definition.spec.name, staging);
  await pauseFollowing(context, call, body.as ?? params.name, 'rollback');
  if (items.length === 0) return {};

  const job = { stops, application: { backup: id } };
  if (kind === 'replaced') return { jobId: await startUndo(context, call, items, job) };
  // The definition is restored with the data, so allow a VOLUME of the current image to be missing from the backup.
  return { jobId: await startRestore(context, call, items, { ...job, allowMissing: true }) };
};

const deployRestoredApp: Handler<'deployRestoredApp'> = async (context, { params, body }, call) => {
  if (call.caller) authorize(call.caller, 'console');
  await currentState(context, call.signal);
  const definition = await readDefinition(context, params.name, body.backup, call.signal);
  return await deployDefinition(context, call, definition, body.backup);
};

export const appRestoreHandlers = { listRestoreSources, planAppRestore, restoreAppData, deployRestoredApp };
