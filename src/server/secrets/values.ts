/** Reads and writes the values of secrets and files. Files are not encrypted, so every backup restores them. */

import type { CellRequestParams } from '../../api/cells/cell-protocol.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Application } from '../../model/application-record.ts';
import type { Secret } from '../../model/secret.ts';
import { type SecretId, type SecretUser, secretText, usesOfOne } from '../../model/secret-use.ts';
import type { Put } from '../../store/bbs.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import { secretKey, secretValueKey } from '../../store/core/keys.ts';
import type { CellContext } from '../cell-report.ts';
import type { ApiContext } from '../context.ts';
import { decodeRecord } from '../write.ts';
import { noSuchSecret, noSuchVersion } from './pin.ts';

type Store = Pick<ApiContext, 'bbs' | 'vault'>;

/** Reads the secret from a quorum. */
export async function readSecret(
  { bbs }: Store,
  id: SecretId,
  signal: AbortSignal,
): Promise<Secret | undefined> {
  const { records } = await bbs.read([secretKey(id)], { signal });
  return decodeRecord('secret', records[0]);
}

export async function readValue(
  store: Store,
  id: SecretId,
  version: number,
  signal: AbortSignal,
): Promise<Buffer> {
  const key = secretValueKey(id, version);
  const [record] = (await store.bbs.read([key], { signal })).records;
  if (record === undefined) throw noSuchVersion(id, version);
  return await openValue(store, id, key, record.value, signal);
}

export async function openValue(
  store: Store,
  { kind }: SecretId,
  key: string,
  stored: string,
  signal: AbortSignal,
): Promise<Buffer> {
  return kind === 'file'
    ? Buffer.from(stored, 'base64')
    : Buffer.from(await store.vault.open(key, stored, { signal }));
}

export async function putValue(
  store: Store,
  id: SecretId,
  version: number,
  value: Buffer,
  signal: AbortSignal,
): Promise<Put> {
  const key = secretValueKey(id, version);
  if (id.kind === 'file') return { key, value: value.toString('base64') };
  return { key, value: await store.vault.seal(key, value, { signal }) };
}

/** A cell gets only the versions that its instances and tasks use, and those it must redact from a task's log. */
export async function valueForCell(context: CellContext, asked: CellRequestParams<'secret'>) {
  const {
    cellId,
    replica: { state },
    signal,
  } = context;
  const work = [
    ...[...(state.claimsByCell.get(cellId)?.values() ?? [])].map(({ record }) => lrpOf(state, record.value)),
    ...[...(state.tasksByCell.get(cellId) ?? [])].map((guid) => state.tasks.get(guid)?.value),
  ];
  const isUser = (one: SecretUser | undefined): boolean =>
    one !== undefined && usesOfOne(one, asked).some(({ version }) => version === asked.version);
  const open = work.find(isUser);
  const ended = open
    ? []
    : [...(state.failedByCell.get(cellId) ?? [])]
        .flatMap((guid) => state.tasks.get(guid)?.value ?? [])
        .filter(isUser);
  const user = open ?? ended[0];
  if (user === undefined) {
    // Retryable, because the cell may have its assignment from a more up-to-date server.
    throw new SkepError(
      'Unavailable',
      `no instance or task on host ${cellId} uses this version of ${secretText(asked)}`,
    );
  }
  const version = asked.version ?? (await readSecret(context, asked, signal))?.versions[0].number;
  if (version === undefined) throw noSuchSecret(state, asked);
  if (ended.length > 0) {
    // The secret may have been removed and recreated, reusing version numbers for different values.
    const known = (await readSecret(context, asked, signal))?.versions.find(
      ({ number }) => number === version,
    );
    if (known === undefined || ended.some(({ createdAt }) => createdAt < known.at))
      throw noSuchVersion(asked, version);
  }
  const base64 = (await readValue(context, asked, version, signal)).toString('base64');
  return { base64, ...namesOf(state.applications.get(user.domain)?.value, asked) };
}

/** Applies only to secrets deployed with the application. Manually set secrets are always redacted. */
function namesOf(
  application: Application | undefined,
  { kind, name }: SecretId,
): { names?: string[]; domains?: string[] } {
  if (!application?.secrets.some((own) => own.kind === kind && own.name === name)) return {};
  const names = [application.name, ...application.services.map((service) => service.name)];
  const domains = application.routes.flatMap((route) => /^[\w.-]+/.exec(route)?.[0] ?? []);
  return { names, ...(domains.length > 0 && { domains }) };
}
