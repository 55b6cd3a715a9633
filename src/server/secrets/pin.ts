/** Checks the secrets and files that an LRP or a task names, and fills in their versions. */
import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import type { SecretUse } from '../../model/secret.ts';
import {
  type KnownUse,
  placeOf,
  type SecretId,
  type SecretUser,
  secretText,
  usesOf,
} from '../../model/secret-use.ts';
import { withoutSidecars } from '../../model/sidecar-use.ts';
import type { EnvVar } from '../../model/workload.ts';
import { secretOf } from '../../store/core/secrets.ts';
import type { ClusterState } from '../../store/core/state.ts';

export function noSuchSecret(state: ClusterState, { kind, name }: SecretId): SkepError {
  const names = [...state.secrets.values()].flatMap(({ value }) => (value.kind === kind ? [value.name] : []));
  return new SkepError('ResourceNotFound', `${kind} "${name}" not found`, {
    hint: didYouMean(name, names) ?? `to create it: skep ${kind} set ${name} < FILE`,
  });
}

export const noSuchVersion = (id: SecretId, version: number): SkepError =>
  new SkepError('ResourceNotFound', `${secretText(id)} has no version ${version}`, {
    hint: `list the available versions: skep ${id.kind} history ${id.name}`,
  });

interface Work extends SecretUser {
  readonly env: readonly EnvVar[];
  readonly sidecars?: readonly (Work & { readonly name: string })[] | undefined;
}

/** Throws if a secret or file cannot be provided to its container. Empty lists are omitted. */
export function pinSecrets<T extends Work>(state: ClusterState, work: T): T {
  const { secrets = [], files = [], sidecars = [], ...rest } = work;
  refuseClash(withoutSidecars(work));
  return {
    ...(rest as T),
    ...(secrets.length > 0 && { secrets: secrets.map((use) => pinned(state, { ...use, kind: 'secret' })) }),
    ...(files.length > 0 && { files: files.map((use) => pinned(state, { ...use, kind: 'file' })) }),
    ...(sidecars.length > 0 && { sidecars: sidecars.map((one) => pinSecrets(state, one)) }),
  };
}

function pinned(state: ClusterState, use: KnownUse): SecretUse {
  const secret = secretOf(state, use);
  if (secret === undefined) throw noSuchSecret(state, use);
  const { kind: _kind, version = secret.versions[0].number, ...rest } = use;
  if (use.signal !== undefined) return rest;
  if (!secret.versions.some(({ number }) => number === version)) throw noSuchVersion(use, version);
  return { ...rest, version };
}

function refuseClash(work: Work): void {
  const taken = new Map(work.env.map(({ name }) => [`$${name}`, 'a plain environment variable']));
  for (const use of usesOf(work)) {
    const place = placeOf(use);
    const other = taken.get(place);
    if (other !== undefined) {
      throw new SkepError('InvalidRequest', `${other} and ${secretText(use)} both target ${place}`, {
        field: `${use.kind}s`,
        hint: "remove one of the conflicting entries by running 'skep update' with --env-rm, --secret-rm or --file-rm",
      });
    }
    taken.set(place, secretText(use));
  }
}

export function refuseSignals(task: SecretUser): void {
  const use = usesOf(task).find(({ signal }) => signal !== undefined);
  if (use === undefined) return;
  const message = `cannot set a signal for ${secretText(use)}: a task keeps the version it started with`;
  throw new SkepError('InvalidRequest', message, { field: `${use.kind}s`, hint: 'remove the signal' });
}
