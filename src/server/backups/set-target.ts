/** `skep backup to`: tests a target, plans what it would hold, and sets it as the cluster's target. */

import { authorize } from '../../api/access.ts';
import type { BackupPlan } from '../../api/backups/cluster-backup-routes.ts';
import { calendarToStore, nextRun } from '../../api/schedules/calendar.ts';
import { refuseUnclearZone } from '../../api/schedules/time-zone.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { claimTarget } from '../../base/file-repository.ts';
import { chosenLimits, requestedLimits } from '../../model/backup-limits.ts';
import {
  backupsIn,
  directoryText,
  imagesPath,
  ownerIn,
  repositoryAt,
  storePath,
  type Tagged,
  type TargetLogin,
} from '../../model/backup-manifest.ts';
import { parseTarget, targetKey } from '../../model/backup-target.ts';
import type { BindMountSettings, ClusterBackup, ClusterBackupKeys } from '../../model/cluster-backup.ts';
import { noOwner } from '../../model/recovery.ts';
import { faultsNote } from '../../model/restorable.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { volumeText } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import { clusterBackupKey, clusterBackupKeysKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isUpgraded, outdatedMember, refuseOutdated } from '../../store/core/version-gate.ts';
import type { ApiContext, Call, Handler, HandlerInput } from '../context.ts';
import { sealedPut } from '../records/sealed.ts';
import { readKeyring } from '../secrets/keyring.ts';
import { decodeRecord, endDryRun, latestState, put, putEvent, write } from '../write.ts';
import { findDirectories, measureMs } from './bind-mounts/find.ts';
import { wantedBindMounts } from './core/bind-mounts.ts';
import { coveredVolumes, customSettings, lastingGaps } from './core/coverage.ts';
import { hostsOf } from './core/manifest.ts';
import { knownFaults } from './faults.ts';
import { neededImages, ownImages, shortName } from './images.ts';
import { noteIn } from './notes.ts';
import { lockToSet, passphraseLine, recordLock } from './passphrase.ts';
import { inheritedSettings, ownerFor, recordSettings, retentionWarnings } from './settings.ts';
import {
  derive,
  ensureRepository,
  hasCode,
  repositoryIn,
  snapshotsAt,
  storedKeys,
  withRepository,
} from './target.ts';
import { proposalOf } from './volumes/handlers.ts';
import { listing, refuseWrongKeys } from './volumes/repository.ts';

/** The length of a generated password, which gives 165 bits of entropy. */
const passwordChars = 32;
/** OpenSSH drops connections when more than ten log in at once. */
const cellsAtOnce = 8;

/** The result of inspecting a target without changing it. */
interface Found {
  readonly target: string;
  readonly login: TargetLogin;
  readonly holds: BackupPlan['holds'];
  readonly isLocal: boolean;
  /** Only set for a `known` target. */
  readonly opened?: { readonly keys: ClusterBackupKeys; readonly snapshots: readonly Tagged[] };
}

/** Probes the target. Credentials stored for one backup server are never sent to another. */
async function tryTarget(
  context: ApiContext,
  call: Call,
  given: HandlerInput<'planClusterBackup'>['body'],
): Promise<Found> {
  const { signal } = call;
  // Requires the console role, because whoever chooses the target can read every volume.
  if (call.caller) authorize(call.caller, 'console');
  const state = await latestState(context, signal);
  const { target } = given;
  const [old, keys] = [state.clusterBackup?.value, await storedKeys(context, signal)];
  const kept = old !== undefined && targetKey(old.target) === targetKey(target) ? keys?.login : undefined;
  const login = { s3: given.s3 ?? kept?.s3, ssh: given.ssh ?? kept?.ssh };
  refuseWrongKeys({ target, keys: login });
  const store = repositoryAt(target, storePath, login, keys?.password ?? randomName(context.rng));
  const isLocal = await withRepository(context, store, signal, (open) => open.isLocal());
  if (isLocal && parseTarget(target)?.kind === 'folder' && hostsOf(state).length > 1)
    throw new SkepError(
      'InvalidRequest',
      `${target} is a local directory on ${context.server}, which the other hosts cannot access`,
      {
        field: 'target',
        hint: 'use SFTP or S3, or mount the same network share at that path on every host',
      },
    );
  try {
    const snapshots = await snapshotsAt(context, store, signal);
    return { target, login, isLocal, holds: 'known', ...(keys && { opened: { keys, snapshots } }) };
  } catch (error) {
    if (hasCode(error, 'ResourceNotFound')) return { target, login, isLocal, holds: 'empty' };
    if (hasCode(error, 'ResourceExists')) return { target, login, isLocal, holds: 'locked' };
    throw error;
  }
}

/** Throws if a volume's host cannot use the target. Returns warnings, and the host that stores the target, if any. */
async function tryFromCells(context: ApiContext, call: Call, { target, login, isLocal }: Found) {
  const { state } = context.replica;
  const repository = repositoryAt(target, imagesPath, login, randomName(context.rng));
  const homes = new Set(
    coveredVolumes(state).flatMap(({ home, backup }) => (backup && !backup.ofCluster ? [] : home)),
  );
  const warnings = [...homes].flatMap((home) =>
    home && !state.cells.has(home)
      ? `${home} is down, so the backup target was not tested from that host`
      : [],
  );
  // A cell only reports that the target is local while it is empty.
  const old = state.clusterBackup?.value;
  let localTo = isLocal ? context.server : old?.target === target ? old.localTo : undefined;
  const waiting = [...state.cells].flatMap(([cellId, { value }]) => (value.rootless ? [] : cellId)).values();
  const tryInTurn = async (): Promise<void> => {
    for (const cellId of waiting) {
      try {
        if ((await listing(context, cellId, repository, call)).isLocal) localTo ??= cellId;
      } catch (error) {
        // The password is deliberately wrong, so this error proves that the cell reached the target.
        if (hasCode(error, 'ResourceExists')) continue;
        const text = `host ${cellId} cannot use the backup target: ${messageOf(error)}`;
        if (!homes.has(cellId)) warnings.push(`${text}. Volumes placed on that host will not be backed up`);
        else
          throw new SkepError('InvalidRequest', text, { field: 'target', hint: (error as SkepError).hint });
      }
    }
  };
  await Promise.all(Array.from({ length: cellsAtOnce }, tryInTurn));
  return { warnings, localTo };
}

/** The retention that the target would get, and what it would delete. */
async function planRetention(context: ApiContext, call: Call, found: Found, options: Options) {
  const { holds, opened } = found;
  const password = options.passphrase ?? opened?.keys.password;
  if (holds === 'locked' && password === undefined) {
    const warning =
      'the passphrase is required to calculate how many existing backups the retention policy would delete';
    return { retention: {}, warnings: [warning] };
  }

  const snapshots = password === undefined ? [] : await openStore(context, call, found, options);
  const inherited = inheritedSettings(context, snapshots);
  const { keep, hasExplicitKeep } = settingsOf(inherited, options);
  const retention = { keep, hasExplicitKeep };
  const warnings = retentionWarnings(retention, snapshots, context.clock.now());
  return { retention, timeZone: inherited?.timeZone, warnings, bindMounts: inherited?.bindMounts };
}

/** The bind mounts that backups would include. */
async function planBindMounts(context: ApiContext, call: Call, target: string, settings: BindMountSettings) {
  const { state } = context.replica;
  if (!isUpgraded(state)) return { gaps: lastingGaps(state) };

  const rules = { target, bindMounts: settings };
  const mounts = wantedBindMounts(state, rules);
  const { found, failed, gaps } = await findDirectories(
    context,
    mounts,
    { measureMs: measureMs.target },
    call.signal,
  );
  return {
    bindMounts: { ...settings, directories: found.map(({ host, path, bytes }) => ({ host, path, bytes })) },
    gaps: [...lastingGaps(state, rules), ...gaps],
    warnings: failed.map(
      (place) => `bind mount ${directoryText(place)} is included, but was not measured: ${place.reason}`,
    ),
  };
}

export const planClusterBackup: Handler<'planClusterBackup'> = async (context, { body }, call) => {
  const found = await tryTarget(context, call, body);
  const planned = await planRetention(context, call, found, body);
  const fromCells = await tryFromCells(context, call, found);
  const { state } = context.replica;
  const { localTo } = fromCells;
  const images = await ownImages(context, await neededImages(context, call.signal), [], call.signal);
  const old = state.clusterBackup?.value.target;
  const binds = await planBindMounts(
    context,
    call,
    body.target,
    body.bindMounts ?? planned.bindMounts ?? { exclude: [] },
  );
  return {
    ...planned,
    bindMounts: binds.bindMounts,
    holds: found.holds,
    hasPassphrase: (await readKeyring(context, call)).passphrase !== undefined,
    volumes: coveredVolumes(state).map((volume) => ({
      name: volumeText(volume),
      proposal: customSettings(volume).before ? undefined : proposalOf(state, volume),
      ownTarget: volume.backup?.ofCluster === undefined ? volume.backup?.target : undefined,
    })),
    images: images.map(({ name }) => shortName(name)),
    gaps: binds.gaps.flatMap(({ kind, name, text }) => (kind === 'empty' ? [] : { kind, name, text })),
    warnings: [
      ...(localTo === undefined
        ? []
        : [`the backup target is on ${localTo}: if that host is lost, the backups are lost too`]),
      ...(old === undefined || found.holds === 'known'
        ? []
        : [`existing backups remain in ${old}, and retention no longer applies to them`]),
      ...planned.warnings,
      ...fromCells.warnings,
      ...(binds.warnings ?? []),
      "all hosts share the target's credentials, so an attacker on any host can delete all backups unless the target has its own snapshots or versioning",
    ],
  };
};

type Options = HandlerInput<'setClusterBackup'>['body'];

function settingsOf(
  old: ReturnType<typeof inheritedSettings>,
  { target, schedule, timeZone, bindMounts, ...limits }: Options,
) {
  const before = old ?? backupDefaults;
  const calendar = calendarToStore(
    { schedule: schedule ?? before.schedule, timeZone: timeZone ?? before.timeZone },
    old,
  );
  refuseUnclearZone(calendar.timeZone, old?.timeZone);
  nextRun(calendar, 0);
  return {
    target,
    ...calendar,
    keep: before.keep,
    pauseLimitMs: before.pauseLimitMs,
    ...chosenLimits(before),
    ...requestedLimits(limits),
    bindMounts: bindMounts ?? old?.bindMounts,
  };
}

/** Lists the store repository's snapshots with the passphrase or the stored key. Changes nothing. */
async function openStore(context: ApiContext, call: Call, found: Found, { passphrase, takeOver }: Options) {
  const { target, login, holds, opened } = found;
  if (passphrase === undefined) {
    if (opened !== undefined && takeOver !== true) return opened.snapshots;
    throw new SkepError('InvalidRequest', `${target} requires the passphrase`, { field: 'passphrase' });
  }
  if (holds === 'empty') return [];
  return await snapshotsAt(context, repositoryAt(target, storePath, login, passphrase), call.signal).catch(
    (error: unknown) => {
      if (!hasCode(error, 'ResourceExists')) throw error;
      throw new SkepError(
        'InvalidRequest',
        `incorrect passphrase for the backups in ${target}: nothing was changed`,
        {
          field: 'passphrase',
          hint: 'enter the passphrase for those backups, or choose an empty directory',
        },
      );
    },
  );
}

function refuseForeign(target: string, snapshots: readonly Tagged[], ownId: string, clusterId: string): void {
  const owner = ownerIn(snapshots);
  if (owner === undefined || owner.id === ownId) return;
  const who = owner.clusterId === clusterId ? 'another copy of this cluster' : `cluster ${owner.clusterId}`;
  throw new SkepError('ResourceConflict', `${target} contains backups from ${who}: nothing was changed`, {
    field: 'target',
    hint: "choose an empty directory, or restore that cluster with 'skep host add --restore'. To use this target anyway, add --take-over: the other cluster stops backing up, and your retention policy deletes its backups over time",
  });
}

/** The passphrase is the first key, so it can unlock whatever an interrupted command leaves behind. */
async function makeKeys(
  context: ApiContext,
  call: Call,
  found: Found,
  passphrase = '',
): Promise<ClusterBackupKeys> {
  const { target, login, holds, opened } = found;
  if (opened !== undefined) return { ...opened.keys, login };
  const password = randomName(context.rng, passwordChars);
  return await withRepository(
    context,
    repositoryAt(target, storePath, login, passphrase),
    call.signal,
    async (store) => {
      if (holds === 'empty') await store.create();
      await store.addPassword(password);
      return { login, password, seed: await store.seed() };
    },
  );
}

/** Runs all validation before the first change. */
export async function setTarget(context: ApiContext, call: Call, options: Options): Promise<void> {
  const { signal } = call;
  const { clusterId } = context;
  const found = await tryTarget(context, call, options);
  const old = context.replica.state.clusterBackup?.value;
  const snapshots = await openStore(context, call, found, options);
  const settings = settingsOf(inheritedSettings(context, snapshots), options);
  if (settings.bindMounts) refuseOutdated(outdatedMember(context.replica.state), 'backing up bind mounts');
  const owner = options.takeOver === true ? randomName(context.rng) : ownerFor(context, snapshots);
  if (options.takeOver !== true) refuseForeign(options.target, snapshots, owner, clusterId);
  const lock = await lockToSet(context, call, options.passphrase, found.holds !== 'empty');
  const { localTo } = await tryFromCells(context, call, found);

  endDryRun(call);

  const keys = await makeKeys(context, call, found, options.passphrase);
  const target = { ...keys, target: options.target };
  await withRepository(context, repositoryIn(target, storePath), signal, async (store) => {
    await claimTarget(store, { id: owner, clusterId }, snapshots);
    await recordSettings(context, store, { ...settings, owner }, snapshots);
    const verified = options.passphrase && (lock ?? (await readKeyring(context, call)).passphrase);
    if (verified) await recordLock(store, verified, snapshots);
  });
  await ensureRepository(context, repositoryIn(target, imagesPath), signal);
  if (lock !== undefined)
    await context.backupLock.setPassphrase(lock, passphraseLine(context, call, 'set'), call);
  const sealed = await sealedPut(context, clusterBackupKeysKey, JSON.stringify(keys), signal);
  const repository = derive(keys.seed, 'id').slice(0, 16);
  await write(context, call, [clusterBackupKey], ([record]) => {
    const now = decodeRecord('clusterBackup', record);
    if (now?.since !== old?.since)
      throw new SkepError('ResourceConflict', 'the backup settings were modified concurrently', {
        hint: 'try again',
      });
    const [runId, since] = [randomName(context.rng), context.clock.now()];
    const next = {
      v: 1,
      ...pastOf(now, { repository, owner, ...settings }),
      ...(isBehind(context.replica.state, now, snapshots) && {
        run: { id: runId, since, step: 'open' as const },
      }),
      faults:
        now?.repository === repository ? knownFaults(context, snapshots) : noteIn(faultsNote, snapshots),
      ...settings,
      since,
      owner,
      repository,
      localTo,
    } as const;
    const message = clipReason(
      `cluster backup target set to ${options.target}, schedule ${settings.schedule}`,
    );
    const line = putEvent(context, call, { type: 'backup.changed', subject: 'backups', message });
    return { puts: [put(clusterBackupKey, next), sealed, line], result: undefined };
  });
}

/**
 * Whether the cluster was just restored from an older backup. Without a new backup, the next restore would bring back
 * the abandoned data.
 */
function isBehind(
  { recovery }: ClusterState,
  old: ClusterBackup | undefined,
  snapshots: readonly Tagged[],
): boolean {
  const restored = recovery?.value.snapshot;
  return old?.owner === noOwner && restored !== undefined && restored !== backupsIn(snapshots)[0]?.id;
}

/** The run history that still applies to the new target. */
function pastOf(
  old: ClusterBackup | undefined,
  next: Pick<ClusterBackup, 'repository' | 'owner' | 'target'>,
) {
  if (old?.repository !== next.repository) return {};
  const { last, checked, deletedVolumes, run, ended } = old;
  return {
    last,
    checked,
    deletedVolumes,
    ...(old.owner === next.owner && old.target === next.target && { run, ended }),
  };
}
