/**
 * Compares an application's secrets and files with the stored ones, and stores new values. Only this file handles
 * values; other code uses version numbers.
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
  /** True if the client sent the secret's value, in which case the application owns it. */
  readonly isGiven: boolean;
  /** The version that has the desired value after the deployment. */
  readonly version: number;
  /** The versions in use that already have the desired value. */
  readonly equal: ReadonlySet<number>;
  /** Set if the secret gets a new version. */
  readonly change?: { readonly isFirst: boolean; readonly value: Buffer; readonly from?: number | undefined };
}

const readsAtOnce = 16;

/** @param earlier the revision whose values a rollback restores */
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

/** The versions that a rollback restores. Secrets that the application does not own are left unchanged. */
function versionsOf(state: ClusterState, name: string, { number, secrets }: Revision): Map<string, number> {
  const application = existingApplication(state, name);
  const owned = new Set(application.secrets.map(secretKey));
  const appliedAt = application.history.find((one) => one.number === number)?.at ?? Infinity;
  const own = secrets.filter((one) => !one.external && owned.has(secretKey(one)));
  for (const secret of own) {
    const stored = secretOf(state, secret)?.versions.find((one) => one.number === secret.version);
    // Version numbers restart at 1 when a secret is removed and recreated.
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
  // If the file has no value, keep the running version. The newest one may be from a failed update.
  const kept = external || versions.length === 0 ? newest : Math.max(...versions);
  const value = given ?? (await readValue(context, id, from ?? kept, signal));
  const equal = new Set<number>();
  for (const version of new Set([newest, ...versions])) {
    const stored = await readValue(context, id, version, signal).catch((error: unknown) => {
      // Treat a value whose key is lost as different. But an unresponsive store must not cause instances to be
      // replaced.
      if (error instanceof SkepError && !error.retryable) return undefined;
      throw error;
    });
    if (stored?.equals(value)) equal.add(version);
  }
  if (equal.has(newest)) return { ...known, version: newest, equal };
  if (given === undefined && from === undefined) return { ...known, version: kept, equal };
  return { ...known, version: newest + 1, equal, change: { isFirst: false, value, from } };
}

/** Pins each use to a version. A service keeps its running version if that has the right value. */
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

/** The secret records as they would be after the deployment. */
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

/** Tells the secret updater to skip these LRPs, because the deployment updates them in dependency order. */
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
