/** Checks a case's results under Compose and Skep against the list of known differences. */
import type { Facts } from './cases.ts';
import type { Difference } from './differences.ts';
import type { UnderSkep } from './under-skep.ts';

const shown = (value: string | undefined): string =>
  value === undefined ? 'nothing' : JSON.stringify(value);

/** Returns the names of the facts that differ. */
export const unequal = (one: Facts, other: Facts): string[] =>
  Object.keys({ ...one, ...other }).filter((fact) => one[fact] !== other[fact]);

/** Returns the mismatches, or an empty list if everything is as listed. */
export function faultsOf(
  probes: readonly string[],
  compose: Facts,
  { facts: skep, said }: UnderSkep,
  differences: readonly Difference[],
): string[] {
  const listed = differences.filter(({ fact }) => probes.includes(fact.split(',')[0] ?? ''));
  const both = (fact: string) =>
    `${fact}: Compose shows ${shown(compose[fact])}, and Skep ${shown(skep[fact])}`;
  const unfinished = probes.filter((probe) => compose[`${probe}, finished`] === undefined);
  const unlisted = unequal(compose, skep).filter((fact) => !listed.some((one) => one.fact === fact));
  const wrong = listed.flatMap(({ fact, skep: expected, finding = '' }) => {
    if (compose[fact] === skep[fact]) return `${both(fact)}. The difference is gone: take it from the list`;
    if (skep[fact] !== expected) return `${both(fact)}. The list has ${shown(expected)}`;
    return said.replace(/\s+/g, ' ').includes(finding) ? [] : `${both(fact)}. Skep did not say: ${finding}`;
  });
  return [
    ...unfinished.map((probe) => `${probe} did not finish under Compose`),
    ...unlisted.map((fact) => `${both(fact)}. That is not listed`),
    ...wrong,
  ];
}
