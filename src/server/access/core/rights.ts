/** The privilege names that needs.ts requests. Granting any other name would have no effect. */
import { SkepError } from '../../../base/core/errors.ts';
import { didYouMean } from '../../../base/core/words.ts';
import { capabilityNames } from '../../../model/container-options.ts';
import { guardedUlimits, newPrivileges } from '../../../model/container-rights.ts';

const whole = [
  'privileged',
  'gpu',
  'priority',
  'free-ports',
  'jobs-inside',
  'router-data',
  'network=host',
  'pid=host',
  'seccomp=unconfined',
  newPrivileges,
  ...[...capabilityNames, 'ALL'].map((name) => `capability=${name}`),
  ...guardedUlimits.map((name) => `ulimit=${name}`),
];

/** Prefixes that accept any value. */
const open = ['sysctl', 'log-driver', 'apparmor', 'label', 'device', 'runtime', 'tag', 'middleware'].map(
  (word) => `${word}=`,
);

const isRight = (right: string): boolean =>
  whole.includes(right) ||
  open.some((start) => right.startsWith(start) && right !== start) ||
  (right.endsWith('*') && [...whole, ...open].some((name) => name.startsWith(right.slice(0, -1))));

export function refuseUnknownRights(rights: readonly string[]): void {
  const unknown = rights.find((right) => !isRight(right));
  if (unknown === undefined) return;
  const kinds = [...whole, ...open].map((name) => name.replace(/^(capability|ulimit)=.*/, '$1='));
  const names = [...new Set(kinds)].map((name) => name.replace(/=$/, '=NAME'));
  throw new SkepError('InvalidRequest', `unknown privilege ${unknown}`, {
    field: 'add.rights',
    hint: didYouMean(unknown, whole) ?? `valid privileges: ${names.join(', ')}`,
  });
}
