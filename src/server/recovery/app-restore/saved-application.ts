/** Reads one application from a cluster backup, as it was running then. */

import { SkepError } from '../../../base/core/errors.ts';
import { readBytes } from '../../../base/file-repository.ts';
import type { ApplicationSecret, ApplicationService, ApplicationSpec } from '../../../model/application.ts';
import type { Application, Apply, Revision } from '../../../model/application-record.ts';
import { schedulesOf } from '../../../model/application-schedule.ts';
import type { Tagged } from '../../../model/backup-manifest.ts';
import { backupsIn, storeFile, storePath } from '../../../model/backup-manifest.ts';
import { wantedIndexes } from '../../../model/desired-lrp.ts';
import { ownUsesOf } from '../../../model/schedule.ts';
import type { SecretId } from '../../../model/secret-use.ts';
import { secretText, usesOf } from '../../../model/secret-use.ts';
import { recordsInMemory } from '../../../store/backup-file.ts';
import { decode } from '../../../store/core/codec.ts';
import type { Key } from '../../../store/core/keys.ts';
import {
  actualKey,
  applicationKey,
  desiredKey,
  parseKey,
  revisionKey,
  secretKey,
  secretValueKey,
} from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { withoutPin } from '../../applications/host-data.ts';
import { askedFor } from '../../applications/kept.ts';
import { specOf } from '../../applications/resolve-request.ts';
import type { NamedManifest, Target } from '../../backups/target.ts';
import { openTarget, readManifest, repositoryIn, withRepository } from '../../backups/target.ts';
import type { ApiContext } from '../../context.ts';
import { scheduleKey } from '../../schedules/records.ts';
import { openValue } from '../../secrets/values.ts';
import { decodeRecord } from '../../write.ts';

export interface SavedApplication {
  readonly target: Target;
  readonly snapshots: readonly Tagged[];
  readonly manifest: NamedManifest;
  readonly records: ReadonlyMap<string, string>;
  readonly application: Application;
  readonly revision: Revision;
}

export function savedRecord<K extends Key['kind']>(
  records: ReadonlyMap<string, string>,
  kind: K,
  key: string,
) {
  const value = records.get(key);
  return decodeRecord(kind, value === undefined ? undefined : { key, value, revision: 0 });
}

async function readRecords(context: ApiContext, target: Target, id: string, signal: AbortSignal) {
  const bytes = await withRepository(context, repositoryIn(target, storePath), signal, (store) =>
    readBytes(store, id, storeFile),
  );
  const records = new Map<string, string>();
  for await (const { key, value } of recordsInMemory(bytes, `backup ${id}`)) {
    const kind = parseKey(key)?.kind;
    if (kind !== 'event' && (kind !== 'actual' || value.includes('"COMPLETED"'))) records.set(key, value);
  }
  return records;
}

/** Finds the application in a cluster backup, skipping backups in which it was deleted or taken down. */
export async function findSavedApplication(
  context: ApiContext,
  name: string,
  { backup, at = Infinity }: { readonly backup?: string | undefined; readonly at?: number | undefined },
  signal: AbortSignal,
): Promise<SavedApplication> {
  const { target, snapshots } = await openTarget(context, signal);
  const candidates = backupsIn(snapshots).filter((one) => backup?.startsWith(one.id) ?? one.at <= at);

  for (const { id } of candidates) {
    const records = await readRecords(context, target, id, signal);
    const application = savedRecord(records, 'application', applicationKey(name));
    if (application === undefined || application.apply.kind === 'down' || application.staging) continue;

    const revision = decode('revision', records.get(revisionKey(name, application.history[0].number)) ?? '');
    if (!revision.ok)
      throw new SkepError(
        'InvalidRequest',
        `cannot read the configuration of ${name} in backup ${id}: ${revision.reason}`,
      );
    const manifest = { ...(await readManifest(context, target, id, signal)), id };
    return { target, snapshots, manifest, records, application, revision: revision.value };
  }

  const where = backup
    ? `backup ${backup}`
    : `any cluster backup${at === Infinity ? '' : ' from that time or earlier'}`;
  throw new SkepError('ResourceNotFound', `application "${name}" not found in ${where}`, {
    hint: `to list its backups and restore points: skep backup ls ${name}`,
  });
}

export interface RestoredDefinition {
  /** The spec, including the values of the application's own secrets. */
  readonly spec: ApplicationSpec;
  readonly digests: Revision['digests'];
  /** The one-shot services that had completed. */
  readonly completed: NonNullable<Apply['completed']>;
  /** Services whose automatic updates were removed from the spec. */
  readonly paused: readonly string[];
  readonly pausedSchedules: Apply['pausedSchedules'];
  /** Secrets and files that keep their current values. */
  readonly shared: readonly string[];
  /** Set if the definition is this stored revision, which is deployed as a rollback. */
  readonly rollbackTo?: number;
}

export async function restoredDefinition(
  context: ApiContext,
  saved: SavedApplication,
  signal: AbortSignal,
): Promise<RestoredDefinition> {
  const { records, revision } = saved;
  const digests: Revision['digests'] = {};
  const completed: RestoredDefinition['completed'] = [];

  const asRun = revision.services.map((service) => {
    const { guid } = service.lrp;
    const running = savedRecord(records, 'desired', desiredKey(guid));
    const asked = running && running.removedAt === undefined ? askedFor(running, service.lrp) : service.lrp;
    const hasDirectory = saved.manifest.directories?.some(({ users }) => users.includes(guid));
    const lrp = hasDirectory ? withoutPin(asked) : asked;
    const digest = running ? running.imageDigest : revision.digests[guid];
    if (digest !== undefined) digests[guid] = digest;

    const runs = [...(running ? wantedIndexes(running) : [])].map((index) =>
      savedRecord(records, 'actual', actualKey(guid, index)),
    );
    if (runs[0] && runs.every((run) => run?.state === 'COMPLETED'))
      completed.push({ guid, at: runs[0].since });
    return { ...service, lrp };
  });
  const { services, paused } = withoutAutoUpdates(asRun);

  const secrets = await restoredSecrets(context, saved, services, signal);
  // Drops `fill`, because the directories that populated the volumes are on a client.
  const volumes = revision.volumes.map(({ fill: _fill, ...volume }) => volume);
  const shared = secrets.filter(({ base64 }) => base64 === undefined).map(secretText);
  const pausedSchedules = services
    .flatMap(schedulesOf)
    .flatMap(({ name }) => (savedRecord(records, 'schedule', scheduleKey(name))?.paused ? name : []));
  const spec = { ...specOf(revision), services, volumes, secrets };
  return { spec, digests, completed, paused, pausedSchedules, shared };
}

/** A secret is restored only if it came with the application, and nothing else uses it today. */
async function restoredSecrets(
  context: ApiContext,
  saved: SavedApplication,
  services: readonly ApplicationService[],
  signal: AbortSignal,
): Promise<ApplicationSecret[]> {
  const { records, application, revision } = saved;
  const outsiders = usesByOthers(context.replica.state, application.name);
  const uses = services.flatMap(({ lrp }) =>
    usesOf(savedRecord(records, 'desired', desiredKey(lrp.guid)) ?? lrp),
  );
  const ids = new Map(
    [...revision.secrets, ...uses].map(({ kind, name }) => [secretText({ kind, name }), { kind, name }]),
  );

  const secrets: ApplicationSecret[] = [];
  for (const [text, id] of ids) {
    const isIt = (other: SecretId): boolean => secretText(other) === text;
    const external = !revision.secrets.some((one) => isIt(one) && !one.external);
    if (external || !application.secrets.some(isIt) || outsiders.some(isIt)) {
      secrets.push({ ...id, ...(external && { external }) });
      continue;
    }

    const inUse = Math.max(0, ...uses.filter(isIt).map(({ version = 0 }) => version));
    const key = secretValueKey(
      id,
      inUse || (savedRecord(records, 'secret', secretKey(id))?.versions[0].number ?? 1),
    );
    const stored = records.get(key);
    if (stored === undefined)
      throw new SkepError('ResourceNotFound', `backup ${saved.manifest.id} has no value for ${text}`);
    secrets.push({ ...id, base64: (await openValue(context, id, key, stored, signal)).toString('base64') });
  }
  return secrets;
}

/** An automatic update would undo the restore. `paused` names the services that had them. */
export function withoutAutoUpdates(all: readonly ApplicationService[]) {
  const services = all.map((service) => {
    const { watchImage } = service.lrp;
    if (watchImage?.autoUpdate === undefined) return service;
    return { ...service, lrp: { ...service.lrp, watchImage: { everyMs: watchImage.everyMs } } };
  });
  return { services, paused: all.flatMap(({ name, lrp }) => (lrp.watchImage?.autoUpdate ? name : [])) };
}

/** The secrets and files that anything outside the application uses. */
export const usesByOthers = ({ desired, schedules }: ClusterState, name: string): SecretId[] => [
  ...[...desired.values()].flatMap(({ value }) =>
    value.domain === name || value.rehearsal ? [] : usesOf(value),
  ),
  ...[...schedules.values()].flatMap(({ value }) =>
    value.application === name ? [] : usesOf(ownUsesOf(value.job)),
  ),
];
