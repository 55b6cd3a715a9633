/** How LRPs and tasks use secrets and files. Apart from the schemas, which the CLI does not load. */
import type { SecretKind, SecretUse } from './secret.ts';
import { containersOf } from './sidecar-use.ts';

/** In base64 it still fits into one request. */
export const secretMaxBytes = 500 * 1_024;
/** Versions that something runs are kept besides. */
export const secretVersionsKept = 20;

export interface SecretId {
  readonly kind: SecretKind;
  readonly name: string;
}

/** `sidecar`: the one that gets it. Absent: the main container. */
export type KnownUse = SecretUse & SecretId & { readonly sidecar?: string };

/** An LRP, a definition or a task. */
export interface SecretUser {
  readonly secrets?: SecretUse[] | undefined;
  readonly files?: SecretUse[] | undefined;
  readonly sidecars?: readonly (SecretUser & { readonly name: string })[] | undefined;
}

export const hasSecrets = ({ secrets, files, sidecars }: SecretUser): boolean =>
  (secrets ?? files) !== undefined || sidecars?.some(hasSecrets) === true;

/** Of all its containers, the main one first. */
export const usesOf = ({ secrets = [], files = [], sidecars = [] }: SecretUser): KnownUse[] => [
  ...secrets.map((use) => ({ ...use, kind: 'secret' as const })),
  ...files.map((use) => ({ ...use, kind: 'file' as const })),
  ...sidecars.flatMap((sidecar) => usesOf(sidecar).map((use) => ({ ...use, sidecar: sidecar.name }))),
];

export const usesOfOne = (user: SecretUser, { kind, name }: SecretId): SecretUse[] =>
  containersOf<SecretUser>(user).flatMap(
    (container) => container[`${kind}s`]?.filter((use) => use.name === name) ?? [],
  );

/** `secret db-password`. */
export const secretText = ({ kind, name }: SecretId): string => `${kind} ${name}`;

export const pathOf = ({ kind, name, path }: KnownUse): string => path ?? `/run/${kind}s/${name}`;

/** Where the container finds it: a path, `$NAME` for a variable, or `${NAME}` for a reference. */
export function placeOf(use: KnownUse): string {
  if (use.ref !== undefined) return `\${${use.ref}}`;
  return use.env === undefined ? pathOf(use) : `$${use.env}`;
}

/** `version 3 at /run/secrets/db, uid 70`. */
export function useText(use: KnownUse): string {
  const which = use.version === undefined ? 'the latest version' : `version ${use.version}`;
  const options = (['uid', 'gid', 'mode', 'signal'] as const).flatMap((option) =>
    use[option] === undefined ? [] : [`${option} ${use[option]}`],
  );
  const where = use.folder ? 'as the directory' : (use.env ?? use.ref) === undefined ? 'at' : 'in';
  return [`${which} ${where} ${placeOf(use)}`, ...options].join(', ');
}

/** A name and a text for each secret and file. */
export function secretFacts(user: SecretUser): (readonly [string, string])[] {
  const byName = Map.groupBy(usesOf(user), secretText);
  return [...byName].map(([name, uses]) => [name, uses.map(useText).join('; ')]);
}

/** The work with each secret and file of all its containers changed. */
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

/** The work with the newest version of each secret and file. */
export const withoutVersions = <T extends SecretUser>(work: T): T =>
  mapUses(work, ({ version: _version, ...use }) => use);
