/** Computes the fields that `skep update` sends by merging the given options into the LRP's current values. */

import { didYouMean } from '../../base/core/words.ts';
import { type DesiredLrp, desiredLrpSpecSchema, type UpdatedFields } from '../../model/desired-lrp.ts';
import type { Mount } from '../../model/mount.ts';
import type { SecretUse } from '../../model/secret.ts';
import type { ServiceSettings } from '../../model/service.ts';
import type { Step } from '../../model/step-tree.ts';
import type { EnvVar } from '../../model/workload.ts';
import { mergeMounts, namesOfMount } from '../workload-flags/mount-flag.ts';
import { mergeUses } from '../workload-flags/secret-flag.ts';
import { changedSetup } from '../workload-flags/step-flags.ts';
import { mergeSidecars, type NamedSidecar } from '../workloads/sidecar-flag.ts';

export interface NamedFields {
  /** The given fields, in the format that `skep run` sends. */
  readonly given: Readonly<Record<string, unknown>>;
  /** Fields to reset to their defaults, such as `memoryMb` or the nested `placement.os`. */
  readonly reset: readonly string[];
  readonly envRm: readonly string[];
  readonly labelRm: readonly string[];
  readonly secretRm?: readonly string[];
  readonly fileRm?: readonly string[];
  readonly volumeRm?: readonly string[];
  readonly sidecarRm?: readonly string[];
}

type Named = EnvVar | SecretUse;
type Fields = Readonly<Record<string, unknown>>;
/** Service names, published ports and shared mounts are not part of the definition. */
type Change = UpdatedFields & { readonly service?: ServiceSettings; readonly sharedMounts?: string[] | null };

/**
 * Returns complete fields, because the server replaces each field as a whole. Removals are applied before additions.
 */
export function changeOf(desired: DesiredLrp, named: NamedFields): Change {
  const { given, reset, envRm, labelRm, secretRm = [], fileRm = [], volumeRm = [], sidecarRm = [] } = named;
  const { guid, image } = desired;
  const usual: Fields = desiredLrpSpecSchema.parse({ guid, image });
  const next: Record<string, unknown> = {};
  const now = (field: string): unknown => (field in next ? next : (desired as Fields))[field];
  const kinds = reset.flatMap((path) => /^setup\.(.*)/.exec(path)?.[1] ?? []);
  for (const path of reset.filter((one) => !one.startsWith('setup.'))) {
    const [field = '', part] = path.split('.');
    // Null falls back to the image's default.
    next[field] = part === undefined ? (usual[field] ?? null) : withoutPart(now(field), usual[field], part);
  }
  for (const [field, names] of Object.entries({
    env: envRm,
    secrets: secretRm,
    files: fileRm,
    sidecars: sidecarRm,
  })) {
    if (names.length > 0)
      next[field] = ((now(field) ?? []) as Named[]).filter(({ name }) => !names.includes(name));
  }
  if (volumeRm.length > 0) {
    const isKept = (mount: Mount) => !namesOfMount(mount).some((name) => volumeRm.includes(name));
    next['mounts'] = ((now('mounts') ?? []) as Mount[]).filter(isKept);
  }
  if (labelRm.length > 0) {
    const labels = Object.entries(now('labels') as object).filter(([name]) => !labelRm.includes(name));
    next['labels'] = Object.fromEntries(labels);
  }
  for (const [field, value] of Object.entries(given)) next[field] = merged(field, now(field), value);
  if (kinds.length > 0 || 'setup' in given)
    next['setup'] = changedSetup(desired.setup, given['setup'] as Step | undefined, kinds);
  return next as Change;
}

function withoutPart(whole: unknown, usual: unknown, part: string): Fields {
  const { [part]: _before, ...rest } = (whole ?? {}) as Fields;
  const value = (usual as Fields | undefined)?.[part];
  return value === undefined ? rest : { ...rest, [part]: value };
}

/**
 * Merges secrets, files, mounts, sidecars, variables, labels, placement, action and service settings by entry. Other
 * fields are replaced.
 */
function merged(field: string, before: unknown, value: unknown): unknown {
  if (field === 'secrets' || field === 'files')
    return mergeUses((before ?? []) as SecretUse[], value as SecretUse[]);
  if (field === 'sharedMounts') return [...new Set([before ?? [], value].flat())];
  if (field === 'mounts') return mergeMounts((before ?? []) as Mount[], value as Mount[]);
  if (field === 'sidecars') return mergeSidecars((before ?? []) as NamedSidecar[], value as NamedSidecar[]);
  if (field === 'env') {
    const all = [...(before as EnvVar[]), ...(value as EnvVar[])];
    return [...new Map(all.map((variable) => [variable.name, variable])).values()];
  }
  const hasParts = ['labels', 'placement', 'action', 'service'].includes(field);
  return hasParts ? { ...(before as Fields), ...(value as Fields) } : value;
}

/** Lists names to remove that do not exist, since they are probably typos. */
export function unknownNames(desired: DesiredLrp, named: NamedFields): string[] {
  const { env, labels, secrets, files, mounts = [] } = desired;
  const { envRm, labelRm, secretRm = [], fileRm = [], volumeRm = [] } = named;
  const namesOf = (all: readonly { readonly name: string }[] = []): string[] => all.map(({ name }) => name);
  const missing = (flag: string, names: readonly string[], known: readonly string[]): string[] =>
    names
      .filter((name) => !known.includes(name))
      .map((name) => `${flag}: ${name} not found; ${didYouMean(name, known) ?? ''}`.replace(/; $/, ''));
  return [
    ...missing('--env-rm', envRm, namesOf(env)),
    ...missing('--secret-rm', secretRm, namesOf(secrets)),
    ...missing('--file-rm', fileRm, namesOf(files)),
    ...missing('--volume-rm', volumeRm, mounts.flatMap(namesOfMount)),
    ...missing('--sidecar-rm', named.sidecarRm ?? [], namesOf(desired.sidecars)),
    ...missing('--label-rm', labelRm, Object.keys(labels)),
  ];
}
