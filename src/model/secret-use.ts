/** How LRPs and tasks use secrets and files. Kept separate from the schemas, which the CLI does not load. */
import type { SecretKind, SecretUse } from './secret.ts';
import { containersOf } from './sidecar-use.ts';

/** Fits in one request even when base64-encoded. */
export const secretMaxBytes = 500 * 1_024;
/** Versions still in use are retained in addition to these. */
export const secretVersionsKept = 20;

export interface SecretId {
  readonly kind: SecretKind;
  readonly name: string;
}

/** `sidecar` is the container that receives it, or unset for the main container. */
export type KnownUse = SecretUse & SecretId & { readonly sidecar?: string };

/** An LRP, a definition or a task. */
export interface SecretUser {
  readonly secrets?: SecretUse[] | undefined;
  readonly files?: SecretUse[] | undefined;
  readonly sidecars?: readonly (SecretUser & { readonly name: string })[] | undefined;
}

export const hasSecrets = ({ secrets, files, sidecars }: SecretUser): boolean =>
  (secrets ?? files) !== undefined || sidecars?.some(hasSecrets) === true;

/** Returns the secrets and files of all containers, main container first. */
export const usesOf = ({ secrets = [], files = [], sidecars = [] }: SecretUser): KnownUse[] => [
  ...secrets.map((use) => ({ ...use, kind: 'secret' as const })),
  ...files.map((use) => ({ ...use, kind: 'file' as const })),
  ...sidecars.flatMap((sidecar) => usesOf(sidecar).map((use) => ({ ...use, sidecar: sidecar.name }))),
];

export const usesOfOne = (user: SecretUser, { kind, name }: SecretId): SecretUse[] =>
  containersOf<SecretUser>(user).flatMap(
    (container) => container[`${kind}s`]?.filter((use) => use.name === name) ?? [],
  );

/** Formats a secret's kind and name, such as `secret db-password`. */
export const secretText = ({ kind, name }: SecretId): string => `${kind} ${name}`;

export const pathOf = ({ kind, name, path }: KnownUse): string => path ?? `/run/${kind}s/${name}`;

/** Where the container finds it: a path, `$NAME` for a variable, or `${NAME}` for a reference. */
export function placeOf(use: KnownUse): string {
  if (use.ref !== undefined) return `\${${use.ref}}`;
  return use.env === undefined ? pathOf(use) : `$${use.env}`;
}

/** Describes how a secret is used, such as `version 3 at /run/secrets/db, uid 70`. */
export function useText(use: KnownUse): string {
  const which = use.version === undefined ? 'the latest version' : `version ${use.version}`;
  const options = (['uid', 'gid', 'mode', 'signal'] as const).flatMap((option) =>
    use[option] === undefined ? [] : [`${option} ${use[option]}`],
  );
  const where = use.folder ? 'as the directory' : (use.env ?? use.ref) === undefined ? 'at' : 'in';
  return [`${which} ${where} ${placeOf(use)}`, ...options].join(', ');
}

/** Returns a name and description for each secret and file. */
export function secretFacts(user: SecretUser): (readonly [string, string])[] {
  const byName = Map.groupBy(usesOf(user), secretText);
  return [...byName].map(([name, uses]) => [name, uses.map(useText).join('; ')]);
}

/** Applies `change` to every secret and file in all of the workload's containers. */
export function mapUses<T extends SecretUser>(
  work: T,
  change: (use: SecretUse, kind: SecretKind) => SecretUse,
): T {
  const { secrets, files, sidecars } = work;
  return {
    ...work,
    ...(secrets && { secrets: secrets.map((use) => change(use, 'secret')) }),
    ...(files && { files: files.map((use) => change(use, 'file')) }),
    ...(sidecars && { sidecars: sidecars.map((sidecar) => mapUses(sidecar, change)) }),
  };
}

/** Unpins all secrets and files, so that they resolve to the latest version. */
export const withoutVersions = <T extends SecretUser>(work: T): T =>
  mapUses(work, ({ version: _version, ...use }) => use);
