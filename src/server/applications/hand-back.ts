/** Stores the record of a migration from Compose, and decides when the data may go back to the original containers. */

import type { HandBackObstacle } from '../../api/applications/migration-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import {
  type HandBackPhase,
  handBackPhaseSchema,
  isHandedBack,
  type Migration,
} from '../../model/migration.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { claimant } from '../../store/core/claims.ts';
import { applicationKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mountersOf, usersOf, volumesIn } from '../../store/core/volumes.ts';
import type { Handler } from '../context.ts';
import { decodeRecord, latestState, put, putEvent, write } from '../write.ts';
import { releaseVolumes, setOwner } from './data-owner.ts';
import { leftoversOf } from './finish-migration.ts';
import { changesSince, migrationKey, refuseHandedBack, refuseOutdated } from './migration-record.ts';

const refusal = (message: string, hint: string) => new SkepError('InvalidStateTransition', message, { hint });

function requireMigration(migration: Migration | undefined, name: string): Migration {
  if (migration !== undefined) return migration;
  throw new SkepError(
    'ResourceNotFound',
    `there is no record that ${name} was migrated from Docker Compose`,
    {
      hint: "only 'skep up --take-over' creates one. To move data manually, use 'skep volume export'",
    },
  );
}

function migratedVolumes(state: ClusterState, name: string): Volume[] {
  const mounts = state.migrations.get(name)?.value.containers.flatMap(({ mounts }) => mounts) ?? [];
  return volumesIn(state, name).filter((volume) => mounts.some((mount) => mount.volume === volume.name));
}

const isUnchanged = ({ handBack }: Migration, { name, data }: Volume): boolean =>
  handBack?.volumes.some((one) => one.name === name && one.data === data) === true;

const saveMigration: Handler<'saveMigration'> = async (context, { params: { name }, body }, call) => {
  const state = await latestState(context, call.signal);
  const { isRunning, ...project } = body;

  const { result } = await write(context, call, [migrationKey(name), applicationKey(name)], (records) => {
    const stored = decodeRecord('migration', records[0]);
    const application = decodeRecord('application', records[1]);
    const wasHandedBack = stored !== undefined && isHandedBack(stored);
    if (stored?.handBack?.phase === 'swapping') refuseHandedBack(stored);

    // Fail before the first stop if the migration will not refresh an outdated volume. Its deployment checks the rest.
    const outdatedCopies = wasHandedBack
      ? stored.handBack?.volumes.flatMap(({ data, isCopied }) => (isCopied ? data : []))
      : stored?.outdatedCopies;
    refuseOutdated(
      volumesIn(state, name).filter(({ adopted }) => adopted),
      outdatedCopies,
    );

    // An earlier attempt may have stopped the containers and changed their restart policies.
    const earlier = wasHandedBack ? undefined : stored;
    const containers = project.containers.map((container) => {
      const { restart, maxRetries, shouldRun } =
        earlier?.containers.find(({ id }) => id === container.id) ?? container;
      return { ...container, restart, maxRetries, shouldRun };
    });

    // Unless Compose has the current data, Skep has already run the application, possibly without a record.
    const isFresh =
      application === undefined || wasHandedBack || (isRunning && application.services.length === 0);
    const unknown = { at: context.clock.now(), images: [], keptImages: false, secrets: [] };
    const history = isFresh ? {} : (earlier ?? { deployed: unknown });

    const next: Migration = {
      ...history,
      v: 1,
      name,
      ...project,
      containers,
      outdatedCopies,
      handBack: undefined,
    };
    return { puts: [put(migrationKey(name), next)], result: next };
  });
  return result;
};

/** Finds writers that taking the application down would not stop, or whose stop could not be confirmed. */
function findObstacles(state: ClusterState, migration: Migration): HandBackObstacle[] {
  const guids = (state.applications.get(migration.name)?.value.services ?? []).map(({ guid }) => guid);
  const volumes = migratedVolumes(state, migration.name);

  const instances = guids.flatMap((guid) => [...(state.actual.get(guid)?.values() ?? [])]);
  const hosts = new Set([
    migration.host,
    ...volumes.flatMap(({ home }) => home ?? []),
    ...instances.flatMap(({ ordinary, suspect, evacuating }) =>
      [ordinary, suspect, evacuating].flatMap((record) => (record && claimant(record.value)) ?? []),
    ),
  ]);
  const offline = [...hosts]
    .filter((host) => !state.cells.has(host))
    .map((host) => ({ text: `host ${host} is down`, hint: `for details: skep why ${host}` }));

  const tasks = [...state.tasks.values()]
    .filter(({ value }) => value.domain === migration.name && ['PENDING', 'RUNNING'].includes(value.state))
    .map(({ value: { guid } }) => ({
      text: `task ${guid} has not finished`,
      hint: `wait for it, or cancel it: skep task cancel ${guid}`,
    }));

  const busy = volumes.flatMap((volume) => {
    const { job } = volume;
    const hint = `for details: skep volume show ${volumeText(volume)}`;
    const other = usersOf(state, volume).find(
      (user) => user.kind === 'lrp' && !guids.some((guid) => guid === user.guid),
    );
    if (other) return { text: `service ${other.guid} also uses volume ${volumeText(volume)}`, hint };

    const keepsData =
      !job || job.kind === 'copy' || job.kind === 'backup' || (job.kind === 'move' && job.switched);
    return keepsData ? [] : { text: `volume ${volumeText(volume)} is being moved or replaced`, hint };
  });
  return [...offline, ...tasks, ...busy];
}

const getMigration: Handler<'getMigration'> = async (context, { params: { name } }, call) => {
  const state = await latestState(context, call.signal);
  const migration = requireMigration(state.migrations.get(name)?.value, name);
  return {
    migration,
    changes: changesSince(state, migration),
    obstacles: findObstacles(state, migration),
    leftovers: leftoversOf(state, migration, migratedVolumes(state, name)),
  };
};

function requireStopped(
  state: ClusterState,
  migration: Migration,
  services: readonly { guid: string }[],
): void {
  const [obstacle] = findObstacles(state, migration);
  if (obstacle) throw refusal(obstacle.text, obstacle.hint);

  const [writer] = [
    ...services,
    ...migratedVolumes(state, migration.name).flatMap((one) => mountersOf(state, one)),
  ];
  if (writer) throw refusal(`${writer.guid} has not stopped`, `for details: skep why ${writer.guid}`);
}

const orderOf = (phase: HandBackPhase): number => handBackPhaseSchema.options.indexOf(phase);

const advanceHandBack: Handler<'advanceHandBack'> = async (context, { params: { name }, body }, call) => {
  const state = await latestState(context, call.signal);
  const { phase } = body;
  const retry = `to try again: skep app hand-back ${name}`;

  const { result } = await write(context, call, [migrationKey(name), applicationKey(name)], (records) => {
    const migration = requireMigration(decodeRecord('migration', records[0]), name);
    const volumes = migratedVolumes(state, migration.name);
    let { handBack } = migration;

    if (phase === 'copying' && body.id === undefined) {
      refuseHandedBack(migration);
      handBack = { id: randomName(context.rng), phase, volumes: body.volumes };
    } else if (
      handBack === undefined ||
      handBack.id !== body.id ||
      orderOf(phase) > orderOf(handBack.phase) + 1
    )
      throw refusal(`the hand-back of ${name} was cancelled by a deployment or another hand-back`, retry);
    else if (orderOf(phase) <= orderOf(handBack.phase)) return { result: handBack.id };

    if (!isHandedBack(migration))
      requireStopped(state, migration, decodeRecord('application', records[1])?.services ?? []);
    const replaced = phase === 'swapping' && volumes.find((volume) => !isUnchanged(migration, volume));
    if (replaced) throw refusal(`volume ${volumeText(replaced)} changed while it was being copied`, retry);

    const message = `handed back to Docker Compose on ${migration.host}`;
    const event = putEvent(context, call, { type: 'application.ended', subject: name, message });
    const record = put(migrationKey(name), { ...migration, handBack: { ...handBack, phase } });
    return { puts: phase === 'swapping' ? [record, event] : [record], result: handBack.id };
  });
  if (phase !== 'copying') await setOwner(context, call, migratedVolumes(state, name), 'compose');
  return { id: result };
};

export const handBackHandlers = { saveMigration, getMigration, releaseVolumes, advanceHandBack };
