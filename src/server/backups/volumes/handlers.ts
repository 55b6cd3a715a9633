/** Handlers that configure, start, list and restore volume backups. The jobs are also in volumes/backups. */

import { authorize } from '../../../api/access.ts';
import { calendarToStore, nextRun } from '../../../api/schedules/calendar.ts';
import { refuseUnclearZone } from '../../../api/schedules/time-zone.ts';
import { validate } from '../../../api/validation.ts';
import { proposalFor } from '../../../api/volumes/dump-commands.ts';
import { withDeadline } from '../../../base/clock.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import { escapeExclusion } from '../../../model/backup-exclusions.ts';
import { requestedLimits } from '../../../model/backup-limits.ts';
import { targetKey } from '../../../model/backup-target.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import type { Volume } from '../../../model/volume.ts';
import {
  type BackupKeys,
  backupDefaults,
  backupSettingsSchema,
  type VolumeBackup,
} from '../../../model/volume-backup.ts';
import type { VolumeId } from '../../../model/volume-use.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { clipReason } from '../../../model/workload.ts';
import { withJob, withoutJob } from '../../../rules/volume-jobs.ts';
import { backupKeysKey, volumeKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { containersMounting, usersOf, volumeOf } from '../../../store/core/volumes.ts';
import { targetWarning } from '../../../wording/volumes/backup-text.ts';
import { type Need, refuseUngranted } from '../../access/core/granted.ts';
import { narrowed } from '../../access/narrow.ts';
import { type ApiContext, type Call, currentState, type Handler, type HandlerInput } from '../../context.ts';
import { sealedPut } from '../../records/sealed.ts';
import { changeVolumes } from '../../volumes/change.ts';
import { existingVolume, noSuchVolume } from '../../volumes/lookup.ts';
import { decodeRecord, put, putEvent, write } from '../../write.ts';
import { customSettings, withBackups, withoutBackups } from '../core/coverage.ts';
import { writerOf } from '../settings.ts';
import { commandsLrp } from './backup-job.ts';
import { refuseContainerPaths } from './exclusions.ts';
import { listVolumeFiles } from './files.ts';
import { listVolumeBackups } from './list.ts';
import { syncWithTarget } from './ownership.ts';
import {
  homeWithData,
  listing,
  refuseDriver,
  refuseWrongKeys,
  settingsOf,
  storedRepository,
} from './repository.ts';
import { planVolumeRestore, restoreVolume } from './restore.ts';
import { receivingCell } from './restore-job.ts';
import { backupGroup } from './schedule.ts';

/** The length of a generated password, which gives 165 bits of entropy. */
const passwordChars = 32;

function refuseSharedTarget(state: ClusterState, volume: Volume, target: string): void {
  for (const { value: other } of state.volumes.all.values()) {
    if (other.id === volume.id || !other.backup || targetKey(other.backup.target) !== targetKey(target))
      continue;
    throw new SkepError(
      'ResourceExists',
      `${target} is already the backup target for volume ${volumeText(other)}`,
      {
        field: 'target',
        hint: 'each volume requires its own backup repository',
      },
    );
  }
}

type GivenKeys = Pick<HandlerInput<'setVolumeBackup'>['body'], keyof BackupKeys>;

/** Chooses the credentials for a target, tests them from the home cell and encrypts them for the store. */
async function tryRepository(
  context: ApiContext,
  volume: Volume,
  target: string,
  given: GivenKeys,
  call: Call,
) {
  const { home } = volume;
  // Never send the cluster target's credentials to another target.
  const previous = volume.backup?.ofCluster === undefined ? volume.backup : undefined;
  const isSame = previous !== undefined && targetKey(previous.target) === targetKey(target);
  const stored = previous && (await readStoredKeys(context, volume, given, call));
  const { keys, drawn } = chooseKeys(context, given, stored, isSame);
  const repository = { target, keys };
  refuseWrongKeys(repository);

  const cell = home && receivingCell(context.replica.state, volume, undefined);
  const found = cell
    ? await listing(context, cell, repository, call).catch((error: unknown) => askForPassword(volume, error))
    : undefined;

  const warnings = [
    ...(found === undefined
      ? ['the volume is not assigned to a host yet, so the backup target was not tested']
      : []),
    ...(!isSame && found?.backups.length
      ? [`the target already contains ${found.backups.length} backups`]
      : []),
    ...(!isSame && stored && stored.password !== keys.password
      ? [`the stored password for ${previous?.target} was deleted`]
      : []),
  ];
  const facts = {
    isNew: found?.exists === true ? undefined : true,
    localTo: found?.isLocal === true ? home : undefined,
    ofCluster: undefined,
    ...(!(isSame && found?.exists) && { last: undefined, forCluster: undefined, verifiedAt: undefined }),
  };

  const sealed = await sealedPut(
    context,
    backupKeysKey('backup', volume),
    JSON.stringify(repository),
    call.signal,
  );
  return { sealed, drawn, warnings, facts };
}

/**
 * Reads the stored credentials. Ignores errors if a password is given, so that users can replace credentials that
 * cannot be decrypted.
 */
async function readStoredKeys(
  context: ApiContext,
  volume: Volume,
  given: GivenKeys,
  call: Call,
): Promise<BackupKeys | undefined> {
  try {
    return (await storedRepository(context, 'backup', volume, call.signal)).keys;
  } catch (error) {
    if (given.password === undefined) throw error;
    return undefined;
  }
}

/**
 * Fills in missing credentials from the stored ones, generating a password if needed. A new target keeps the password,
 * but never receives another server's login.
 */
function chooseKeys(
  { rng }: ApiContext,
  given: GivenKeys,
  stored: BackupKeys | undefined,
  isSameTarget: boolean,
) {
  const known = given.password ?? stored?.password;
  const password = known ?? randomName(rng, passwordChars);
  const login = isSameTarget ? stored : undefined;
  return {
    keys: { password, s3: given.s3 ?? login?.s3, ssh: given.ssh ?? login?.ssh },
    drawn: known === undefined ? password : undefined,
  };
}

/** Rethrows a listing error, adding a hint about the password if the target already contains a repository. */
function askForPassword(volume: Volume, error: unknown): never {
  if (!(error instanceof SkepError) || error.code !== 'ResourceExists') throw error;
  const hint = `the target already contains a repository. Provide its password: skep volume backup-config ${volumeText(volume)} --to TARGET --password-stdin`;
  throw new SkepError(error.code, error.message, { field: 'password', hint });
}

const insideClusterTarget = (target: string): SkepError =>
  new SkepError(
    'InvalidRequest',
    `${target} is inside the cluster's backup target and uses its credentials`,
    {
      field: 'target',
      hint: 'specify another target, or change the credentials with skep backup to',
    },
  );

type Commands = Pick<VolumeBackup, 'before' | 'after' | 'runIn'>;

/** The commands run in the live container, so adding, changing or removing one requires a grant. */
function commandNeeds(current: Commands, given: Commands): Need[] {
  const isChanged = (['before', 'after', 'runIn'] as const).some(
    (field) => given[field] !== undefined && given[field] !== (current[field] ?? ''),
  );
  return isChanged ? [{ kind: 'rights', name: 'jobs-inside' }] : [];
}

/** Revalidates the exclusions, because escaping can push them over the length limit. */
function withEscapedExclusions(body: HandlerInput<'setVolumeBackup'>['body']): typeof body {
  if (body.exclude === undefined) return body;
  const escaped = { exclude: body.exclude.map(escapeExclusion) };
  return { ...body, ...validate(backupSettingsSchema.pick({ exclude: true }), escaped, 'body') };
}

/** Sets a volume's backup target, schedule and commands. New credentials are tested before they are stored. */
export const setVolumeBackup: Handler<'setVolumeBackup'> = async (context, { params, body }, call) => {
  const { password, s3, ssh, keep: _keep, pauseLimitMs: _limit, ...given } = withEscapedExclusions(body);
  const hasKeys = [given.target, password, s3, ssh].some((value) => value !== undefined);
  const application = call.caller?.application;
  // These settings allow reading the volume. An application user needs a grant instead of the role.
  if (call.caller && application === undefined && (hasKeys || given.before || given.after || given.runIn))
    authorize(call.caller, 'console');

  const state = await currentState(context, call.signal);
  if (state.restored !== undefined && !call.isDryRun) await trySync(context, call, params);
  const volume = existingVolume(
    application === undefined ? state : narrowed(context, application).replica.state,
    params,
  );
  refuseDriver(volume);

  const target = given.target ?? settingsOf(volume).target;
  const staysInCluster =
    volume.backup?.ofCluster !== undefined && targetKey(target) === targetKey(volume.backup.target);
  if (staysInCluster && hasKeys) throw insideClusterTarget(target);
  if (application !== undefined)
    refuseUngranted(application, state.grants.get(application)?.value, [
      ...(staysInCluster ? [] : [{ kind: 'backupTargets', name: target } as const]),
      ...commandNeeds(customSettings(volume), given),
    ]);

  const since = context.clock.now();
  const merged = (stored: Volume): VolumeBackup => {
    const old = stored.backup ?? stored.suspendedBackup;
    // A volume that switches to its own target gets the default schedule and retention, unless the user has set them.
    const { schedule, keep } = backupDefaults;
    const usual =
      old?.ofCluster !== undefined && hasKeys ? { schedule, keep, ...customSettings(stored) } : {};
    const limits = requestedLimits(body, hasKeys ? undefined : old?.ofCluster);
    const all = { ...backupDefaults, ...old, ...usual, ...given, ...limits, target, since } as VolumeBackup;

    return {
      ...all,
      ...calendarToStore(all, old),
      exclude: all.exclude?.length ? all.exclude : undefined,
      setBy: writerOf(context),
    };
  };
  const wanted = merged(volume);
  refuseUnclearZone(wanted.timeZone, volume.backup?.timeZone);
  nextRun(wanted, since);
  if (wanted.before || wanted.after) commandsLrp(state, volume, wanted);
  refuseSharedTarget(state, volume, target);
  await refuseContainerPaths(context, volume, given.exclude ?? [], call);

  const tried = hasKeys
    ? await tryRepository(context, volume, target, { password, s3, ssh }, call)
    : undefined;

  const key = volumeKey(volume);
  const { result: next } = await write(context, call, [key, { unique: 'backup-targets' }], ([record]) => {
    const old = decodeRecord('volume', record);
    if (old?.id !== volume.id) throw noSuchVolume(state, params);
    if (old.backup?.since !== volume.backup?.since)
      throw new SkepError(
        'ResourceConflict',
        'the backup settings were modified concurrently: nothing was changed',
      );
    if (tried !== undefined) refuseWhileInUse(old);
    refuseSharedTarget(context.replica.state, old, target);

    const result = { ...withBackups(old, { ...merged(old), ...tried?.facts }), noBackup: undefined };
    const commands = given.before || given.after ? ', with new commands' : '';
    const message = clipReason(`backup target set to ${target}, schedule ${wanted.schedule}${commands}`);
    const line = putEvent(context, call, { type: 'volume.changed', subject: volumeText(volume), message });
    return { puts: [put(key, result), line, ...(tried ? [tried.sealed] : [])], result };
  });

  await trySync(context, call, next);
  return describeSettings(state, next, tried);
};

function describeSettings(
  state: ClusterState,
  volume: Volume,
  tried: Awaited<ReturnType<typeof tryRepository>> | undefined,
) {
  const backup = settingsOf(volume);
  const own = targetWarning(volume, volume.home && state.cells.get(volume.home)?.value.address);
  const warnings = [...(own === undefined ? [] : [own]), ...(tried?.warnings ?? [])];
  const proposal = backup.before === undefined ? proposalOf(state, volume) : undefined;
  return { backup, password: tried?.drawn, nextAt: nextRun(backup, backup.since), warnings, proposal };
}

const syncDeadlineMs = 20_000;

/** Settings can change while the target is unreachable. The next backup then records them. */
async function trySync(context: ApiContext, call: Call, id: VolumeId): Promise<void> {
  const volume = volumeOf(context.replica.state, id);
  if (volume === undefined) return;
  const late = () => new SkepError('Timeout', 'the backup target did not respond');
  await withDeadline(context.clock, syncDeadlineMs, call.signal, late, (signal) =>
    syncWithTarget({ context, call: { ...call, signal }, signal, volumes: [volume] }),
  ).catch((error: unknown) => context.log.warn('backup.settings_not_noted', { reason: messageOf(error) }));
}

export function proposalOf(state: ClusterState, volume: Volume) {
  return usersOf(state, volume).flatMap(({ kind, guid }) => {
    const lrp = kind === 'lrp' ? state.desired.get(guid as ProcessGuid)?.value : undefined;
    // The commands run in this container.
    const [writer] = lrp === undefined ? [] : containersMounting(lrp, volume);
    if (lrp === undefined || writer?.readOnly !== false) return [];

    const { env, secrets = [], action } = lrp.sidecars?.find(({ name }) => name === writer.sidecar) ?? lrp;
    const variables = [...env.map(({ name }) => name), ...secrets.flatMap((secret) => secret.env ?? [])];
    return proposalFor({ image: writer.image, path: writer.mount.path, variables, args: action.args }) ?? [];
  })[0];
}

/** Throws while a backup or a restore uses the repository. */
function refuseWhileInUse(volume: Volume): void {
  if (volume.job?.kind === 'backup' || volume.job?.kind === 'restore') withoutJob(volume);
}

const removeVolumeBackup: Handler<'removeVolumeBackup'> = async (context, { params }, call) => {
  const state = await currentState(context, call.signal);
  const key = volumeKey(params);
  await write(context, call, [key], ([record]) => {
    const volume = decodeRecord('volume', record);
    if (volume === undefined) throw noSuchVolume(state, params);
    refuseWhileInUse(volume);

    const { target, ofCluster } = settingsOf(volume);
    const forgotten = ofCluster === undefined ? `; deleted the stored password for ${target}` : '';
    const message = clipReason(`backups disabled${forgotten}`);
    const line = putEvent(context, call, { type: 'volume.changed', subject: volumeText(volume), message });

    // Otherwise the next cluster backup would include the volume.
    const off = state.clusterBackup && { noBackup: true };
    const puts = [put(key, { ...withoutBackups(volume), ...off }), line];
    return { puts, deletes: [backupKeysKey('backup', volume)], result: undefined };
  });
  return {};
};

const startVolumeBackup: Handler<'startVolumeBackup'> = async (context, { params, body }, call) => {
  const state = await currentState(context, call.signal);
  const volumes = backupGroup(state, existingVolume(state, params));
  const job = {
    kind: 'backup',
    volumes: volumes.length,
    id: randomName(context.rng),
    by: call.actor,
    since: context.clock.now(),
  } as const;
  const change = (volume: Volume): Volume => {
    homeWithData(state, volume);
    const backup = { ...settingsOf(volume), ...(body.verify && { verifiedAt: undefined }) };
    return { ...withJob(volume, job), backup };
  };
  await changeVolumes(context, call, volumes, { change });
  return { jobId: job.id };
};

export const volumeBackupHandlers = {
  planVolumeRestore,
  listVolumeFiles,
  setVolumeBackup,
  removeVolumeBackup,
  startVolumeBackup,
  listVolumeBackups,
  restoreVolume,
};
