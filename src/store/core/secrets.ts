/** Tracks which workloads use each version of a secret or file, and which need a newer one. */

import { appendTo } from '../../base/core/collections.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { ownUsesOf } from '../../model/schedule.ts';
import type { Secret, SecretVersion } from '../../model/secret.ts';
import { hasSecrets, type SecretId, type SecretUser, usesOf, usesOfOne } from '../../model/secret-use.ts';
import { historyOf, lrpAt } from './definitions.ts';
import { secretKey } from './keys.ts';
import { activeRollout } from './rollouts.ts';
import type { ClusterState } from './state.ts';

export const secretOf = ({ secrets }: ClusterState, id: SecretId): Secret | undefined =>
  secrets.get(secretKey(id))?.value;

export const whySkipped = ({ skips }: SecretVersion, guid: string): string | undefined =>
  skips?.find((skip) => skip.guid === guid)?.why;

/** The latest version that the LRP should receive automatically. */
const offeredTo = (guid: string, secret: Secret | undefined): SecretVersion | undefined =>
  secret?.versions.find((version) => whySkipped(version, guid) === undefined);

/** Returns the highest pinned version, or 0 if there is none. */
const highestIn = (users: readonly SecretUser[], id: SecretId): number =>
  users.flatMap((user) => usesOfOne(user, id)).reduce((most, { version = 0 }) => Math.max(most, version), 0);

/**
 * Returns the secrets for which the LRP needs an update. Versions already in its history are skipped, so a failed or
 * rolled-back update is not repeated.
 */
export function dueSecrets(state: ClusterState, desired: DesiredLrp): Secret[] {
  if (desired.removedAt !== undefined || desired.rehearsal !== undefined) return [];
  const due = usesOf(desired).flatMap((use) => {
    const secret = secretOf(state, use);
    const offered = offeredTo(desired.guid, secret)?.number ?? 0;
    if (secret === undefined || use.version === undefined || offered <= use.version) return [];
    return offered > highestIn(historyOf(state, desired), use) ? [secret] : [];
  });
  return [...new Set(due)];
}

/**
 * A value that changes when cells must rewrite the LRP's signal-reloaded files, or undefined if it has none. Includes
 * timestamps, because version numbers can repeat after a restore.
 */
export function secretsStamp(state: ClusterState, lrp: DesiredLrp): string | undefined {
  if (!hasSecrets(lrp)) return undefined;
  const versions = usesOf(lrp)
    .filter(({ signal }) => signal !== undefined)
    .map((use) => offeredTo(lrp.guid, secretOf(state, use)));
  return versions.map((version) => `${version?.number}@${version?.at}`).join() || undefined;
}

/** An LRP, a task or a schedule that needs a secret now. */
export interface Need {
  readonly guid: string;
  /** Absent for a task or a schedule. */
  readonly lrp?: DesiredLrp;
  readonly isSchedule?: true;
  /** Empty if it always uses the latest version. */
  readonly versions: readonly number[];
}

/** Returns the current users of each secret, by store key. */
export function needsOf(state: ClusterState): ReadonlyMap<string, readonly Need[]> {
  const needs = new Map<string, Need[]>();
  const add = (who: Omit<Need, 'versions'>, users: readonly SecretUser[]): void => {
    for (const [key, uses] of Map.groupBy(users.flatMap(usesOf), secretKey)) {
      const versions = [...new Set(uses.flatMap(({ version }) => version ?? []))].sort((a, b) => a - b);
      appendTo(needs, key, { ...who, versions });
    }
  };
  for (const lrp of lrpsWithSecrets(state)) add({ guid: lrp.guid, lrp }, liveDefinitions(state, lrp));
  for (const { value: task } of state.tasks.values()) {
    if (hasSecrets(task) && (task.state === 'PENDING' || task.state === 'RUNNING'))
      add({ guid: task.guid }, [task]);
  }

  for (const { value } of state.schedules.values())
    add({ guid: value.name, isSchedule: true }, [ownUsesOf(value.job)]);
  return needs;
}

/** Returns the LRPs that use a secret in any retained definition. */
function lrpsWithSecrets(state: ClusterState): DesiredLrp[] {
  const guids = new Set<ProcessGuid>(state.secretLrps);
  for (const [guid, numbers] of state.definitions) {
    for (const { value } of numbers.values()) if (hasSecrets(value)) guids.add(guid);
  }
  const lrps = [...guids].sort().flatMap((guid) => state.desired.get(guid)?.value ?? []);
  return lrps.filter(({ removedAt }) => removedAt === undefined);
}

/** Returns the desired and running definitions, and the rollback target of an update. */
function liveDefinitions(state: ClusterState, lrp: DesiredLrp): DesiredLrp[] {
  const numbers = new Set([lrp.generation, activeRollout(state, lrp.guid)?.change?.from ?? lrp.generation]);
  for (const { ordinary, suspect, evacuating } of state.actual.get(lrp.guid)?.values() ?? []) {
    for (const record of [ordinary, suspect, evacuating])
      if (record) numbers.add(record.value.definition ?? 1);
  }
  return [...numbers].flatMap((number) => lrpAt(state, lrp, number) ?? []);
}

/**
 * Skips version numbers that retained definitions use for a removed secret of the same name, so a rollback cannot get a
 * different value.
 */
export function firstVersion(state: ClusterState, id: SecretId): number {
  return (
    1 +
    highestIn(
      lrpsWithSecrets(state).flatMap((lrp) => historyOf(state, lrp)),
      id,
    )
  );
}
