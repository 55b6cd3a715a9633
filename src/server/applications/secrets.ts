/**
 * Compares the secrets and files of an application with the stored ones, and stores new values. Values stay in this
 * file: all others get numbers of versions.
 */
import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationSecret, ApplicationSpec } from '../../model/application.ts';
import { applicationLimits } from '../../model/application-names.ts';
import type { Revision } from '../../model/application-record.ts';
import type { DesiredLrp, DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { mapUses, type SecretId, secretMaxBytes, secretText, usesOfOne } from '../../model/secret-use.ts';
import { secretKey } from '../../store/core/keys.ts';
import { firstVersion, secretOf } from '../../store/core/secrets.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext, Call } from '../context.ts';
import { existingApplication } from '../records/applications.ts';
import { refuseMoreSecrets, storeSecret } from '../secrets/handlers.ts';
import { noSuchSecret } from '../secrets/pin.ts';
import { readValue } from '../secrets/values.ts';

export interface ComparedSecret extends SecretId {
  readonly external: boolean;
  /** The client sent its value, so the application owns it. */
  readonly isGiven: boolean;
  /** The version with the wanted value, after the apply. */
  readonly version: number;
  /** Versions that run now and have the wanted value. */
  readonly equal: ReadonlySet<number>;
  /** Present when it gets a new version. */
  readonly change?: { readonly isFirst: boolean; readonly value: Buffer; readonly from?: number | undefined };
}

const readsAtOnce = 16;

/** @param earlier the revision whose values are wanted again */
export async function compareSecrets(
  context: ApiContext,
  { name, secrets }: ApplicationSpec,
  running: readonly DesiredLrp[],
  earlier: Revision | undefined,
  signal: AbortSignal,
): Promise<ComparedSecret[]> {
  refuseLarge(secrets);
  const fresh = secrets.filter((one) => secretOf(context.replica.state, one) === undefined);
  for (const [kind, { length }] of Map.groupBy(fresh, (one) => one.kind))
    refuseMoreSecrets(context.replica.state, kind, length);
  const wanted = earlier && versionsOf(context.replica.state, name, earlier);
  const compared: ComparedSecret[] = [];
  for (let at = 0; at < secrets.length; at += readsAtOnce) {
    const some = secrets.slice(at, at + readsAtOnce);
    const from = (one: ApplicationSecret) => wanted?.get(secretKey(one));
    compared.push(
      ...(await Promise.all(some.map((one) => compareOne(context, one, running, from(one), signal)))),
    );
  }
  return compared;
}

/** The versions that a rollback returns to. What somebody else has stored stays as it is. */
function versionsOf(state: ClusterState, name: string, { number, secrets }: Revision): Map<string, number> {
  const application = existingApplication(state, name);
  const owned = new Set(application.secrets.map(secretKey));
  const appliedAt = application.history.find((one) => one.number === number)?.at ?? Infinity;
  const own = secrets.filter((one) => !one.external && owned.has(secretKey(one)));
  for (const secret of own) {
    const stored = secretOf(state, secret)?.versions.find((one) => one.number === secret.version);
    // A secret that was removed and stored again counts its versions from 1.
    if (stored !== undefined && stored.at <= appliedAt) continue;
    throw new SkepError(
      'ResourceNotFound',
      `revision ${number} requires version ${secret.version} of ${secretText(secret)}, which has been deleted`,
      { hint: "choose another revision, or run 'skep up' with that revision's Compose files" },
    );
  }
  return new Map(own.map((one) => [secretKey(one), one.version]));
}

function refuseLarge(secrets: readonly ApplicationSecret[]): void {
  let total = 0;
  for (const secret of secrets) {
    const bytes = Buffer.byteLength(secret.base64 ?? '', 'base64');
    total += bytes;
    if (bytes > secretMaxBytes)
      throw new SkepError(
        'TooLarge',
        `${secretText(secret)} is ${bytes} bytes (the limit is ${secretMaxBytes})`,
      );
  }
  if (total <= applicationLimits.contentBytes) return;
  const message = `secrets and files total ${total} bytes (the limit is ${applicationLimits.contentBytes})`;
  throw new SkepError('TooLarge', message, { hint: 'move large files into an image or a volume' });
}

async function compareOne(
  context: ApiContext,
  { kind, name, base64, external = false }: ApplicationSecret,
  running: readonly DesiredLrp[],
  from: number | undefined,
  signal: AbortSignal,
): Promise<ComparedSecret> {
  const { state } = context.replica;
  const id = { kind, name };
  const known = { ...id, external, isGiven: base64 !== undefined };
  const newest = secretOf(state, id)?.versions[0].number;
  const given = base64 === undefined ? undefined : Buffer.from(base64, 'base64');
  if (newest === undefined) {
    if (given === undefined) throw noSuchSecret(state, id);
    return {
      ...known,
      version: firstVersion(state, id),
      equal: new Set(),
      change: { isFirst: true, value: given },
    };
  }
  const versions = running.flatMap((lrp) => usesOfOne(lrp, id).flatMap(({ version }) => version ?? []));
  // A file without the value means what runs. The newest version may be one whose update has failed.
  const kept = external || versions.length === 0 ? newest : Math.max(...versions);
  const value = given ?? (await readValue(context, id, from ?? kept, signal));
  const equal = new Set<number>();
  for (const version of new Set([newest, ...versions])) {
    const stored = await readValue(context, id, version, signal).catch((error: unknown) => {
      // A value whose key is lost counts as another one. A store that does not answer must not replace instances.
      if (error instanceof SkepError && !error.retryable) return undefined;
      throw error;
    });
    if (stored?.equals(value)) equal.add(version);
  }
  if (equal.has(newest)) return { ...known, version: newest, equal };
  if (given === undefined && from === undefined) return { ...known, version: kept, equal };
  return { ...known, version: newest + 1, equal, change: { isFirst: false, value, from } };
}

/** Gives each use its version. A service keeps the version that it runs if that has the right value. */
export function withVersions(
  lrp: DesiredLrpSpec,
  running: DesiredLrp | undefined,
  compared: ReadonlyMap<string, ComparedSecret>,
): DesiredLrpSpec {
  return mapUses(lrp, ({ version: _sent, ...use }, kind) => {
    const secret = compared.get(secretKey({ kind, name: use.name }));
    if (secret === undefined || use.signal !== undefined) return use;
    const had = usesOfOne(running ?? {}, secret).find(({ version = 0 }) => secret.equal.has(version));
    return { ...use, version: had?.version ?? secret.version };
  });
}

/** The records of secrets as they would be after the apply. */
export function secretsAfter(
  state: ClusterState,
  compared: Iterable<ComparedSecret>,
): ClusterState['secrets'] {
  return new Map(
    [...compared].map(({ kind, name, version, equal }) => {
      const key = secretKey({ kind, name });
      const facts = (number: number) => ({ number, at: 0, by: '' });
      const older = secretOf(state, { kind, name })?.versions ?? [...equal].map(facts);
      return [key, { key, revision: 0, value: { v: 1, kind, name, versions: [facts(version), ...older] } }];
    }),
  );
}

/** The secrets' own updater leaves these LRPs alone, because the apply updates them in its order. */
export async function storeSecrets(
  context: ApiContext,
  call: Call,
  application: string,
  compared: Iterable<ComparedSecret>,
  lrps: readonly DesiredLrpSpec[],
): Promise<void> {
  const why = `it is managed by 'skep up' for ${application}`;
  for (const { kind, name, version, change } of compared) {
    if (change === undefined) continue;
    const id = { kind, name };
    const users = lrps.filter((lrp) => usesOfOne(lrp, id).some(({ signal }) => signal === undefined));
    const skips = [...new Set(users.map(({ guid }) => guid))].map((guid) => ({ guid, why }));
    const stored = await storeSecret(context, call, id, async () => change.value, {
      from: change.from,
      skips: () => skips,
    });
    if (stored.version === version) continue;
    throw new SkepError(
      'ResourceConflict',
      `${secretText(id)} was modified concurrently: no services were changed`,
      {
        hint: 'run the command again to see a new plan',
      },
    );
  }
}
