/** Compares definitions semantically, ignoring the order of most lists. */

import type { Defined } from './definition.ts';
import { definedFields } from './definition.ts';
import { fieldsWith } from './service-fields.ts';

/** Returns the fields that differ between two definitions, ignoring insignificant order. */
export const changedFields = (before: Defined, after: Defined): (keyof Defined)[] =>
  definedFields.filter((name) => !meansTheSame(name, before, after));

const textOf = (value: unknown): string | undefined =>
  JSON.stringify(value, (_key, part: unknown) =>
    typeof part !== 'object' || part === null || Array.isArray(part)
      ? part
      : Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))),
  );

/** The sort is stable, so entries with the same key keep their order. */
const sorted = <T>(list: readonly T[] | undefined, keyOf: (item: T) => unknown = (item) => item) =>
  list
    ?.map((item) => ({ item, key: textOf(keyOf(item)) ?? '' }))
    .sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0))
    .map(({ item }) => item);

const byName = ({ name }: { readonly name: string }): string => name;
const plain = (list: readonly unknown[] | undefined) => sorted(list);

const inOneOrder: { readonly [Name in keyof Defined]?: (defined: Defined) => unknown } = {
  ...Object.fromEntries(
    fieldsWith({ unordered: true }).map((name) => [name, (defined: Defined) => plain(defined[name])]),
  ),
  // Sort by name only, because order determines which duplicate wins.
  env: ({ env }) => sorted(env, byName),
  extraHosts: ({ extraHosts }) => sorted(extraHosts, byName),
  dnsOptions: ({ dnsOptions }) => sorted(dnsOptions, (option) => option.split(':')[0]),
  securityOpt: ({ securityOpt }) => sorted(securityOpt, (option) => option.split('=')[0]),
  dockerDefaults: ({ dockerDefaults: own }) => own && { ...own, unsetEnv: plain(own.unsetEnv) },
  sidecars: ({ sidecars }) =>
    sidecars?.map((sidecar) => {
      // Sidecars use the same field names as definitions.
      const own = sidecar as unknown as Defined;
      const fields = Object.entries(sidecar) as [keyof Defined, unknown][];
      return Object.fromEntries(fields.map(([name, value]) => [name, inOneOrder[name]?.(own) ?? value]));
    }),
  placement: ({ placement }) =>
    Object.fromEntries(
      Object.entries(placement).map(([name, value]) => [name, Array.isArray(value) ? plain(value) : value]),
    ),
};

/** For `skep run`, order sets CF_INSTANCE_PORT and the network search order. Compose files guarantee neither. */
const ofComposeFiles: typeof inOneOrder = {
  ports: ({ ports }) => plain(ports),
  fixedPorts: ({ fixedPorts }) => plain(fixedPorts),
  networks: ({ networks }) =>
    plain(networks?.map((network) => ({ ...network, aliases: plain(network.aliases) }))),
};

export function meansTheSame(name: keyof Defined, before: Defined, after: Defined): boolean {
  if (before[name] === after[name]) return true;
  const meaningOf =
    inOneOrder[name] ??
    (after.dockerDefaults && ofComposeFiles[name]) ??
    ((defined: Defined) => defined[name]);
  return textOf(meaningOf(before)) === textOf(meaningOf(after));
}

/** Serializes a definition canonically, ignoring placement. */
export const workText = (defined: Defined): string =>
  definedFields
    .filter((name) => name !== 'placement' && defined[name] !== undefined)
    .map((name) => `${name}=${textOf(inOneOrder[name]?.(defined) ?? defined[name])}`)
    .join();
