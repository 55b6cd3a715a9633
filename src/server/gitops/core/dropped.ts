/**
 * Finds values and files that the running application has but a commit lacks, for example because Git ignores them.
 * Dropping them needs approval.
 */
import type { CheckoutAnswer } from '../../../api/gitops/checkout.ts';
import { someOf } from '../../../base/core/text.ts';
import type { ApplicationSpec } from '../../../model/application.ts';
import type { DesiredLrpSpec } from '../../../model/desired-lrp.ts';
import type { Follow } from '../../../model/follow.ts';
import { personalVersion } from '../../../model/secret-origin.ts';
import { usesOf, usesOfOne } from '../../../model/secret-use.ts';
import { withoutSidecars } from '../../../model/sidecar-use.ts';
import { secretOf } from '../../../store/core/secrets.ts';
import type { ClusterState } from '../../../store/core/state.ts';

type Container = Pick<DesiredLrpSpec, 'image' | 'env' | 'secrets' | 'files' | 'mounts' | 'tmpfs'>;

/** Returns the containers, keyed by Compose service name. */
const containersIn = (services: ApplicationSpec['services']): Map<string, Container> =>
  new Map(
    services.flatMap(({ name, lrp }): [string, Container][] => [
      ...(lrp.sidecars ?? []).map((one): [string, Container] => [
        one.after ? one.name : `${name}:${one.name}`,
        one,
      ]),
      [name, withoutSidecars(lrp)],
    ]),
  );

/** True if no commit has been deployed since tracking began. */
export const isBeginning = ({ baseline, current }: Follow): boolean => (baseline ?? current) === undefined;

function hasUpByHand(state: ClusterState, { name, baseline }: Follow): boolean {
  const { number = 0, commit, from } = state.applications.get(name)?.value.history[0] ?? {};
  return number > (baseline?.revision ?? 0) && (commit ?? from) === undefined;
}

/** @param earlier the last revision, used for services that are not running */
export function droppedBy(
  state: ClusterState,
  follow: Follow,
  earlier: ApplicationSpec | undefined,
  { spec, imageDefaults = [] }: CheckoutAnswer,
): string[] {
  const ran = (earlier?.services ?? []).map((one) => ({
    ...one,
    lrp: state.desired.get(one.lrp.guid)?.value ?? one.lrp,
  }));
  const wanted = containersIn(spec?.services ?? []);
  const isFirst = isBeginning(follow);
  // A value that disappears between two commits was removed on purpose.
  const isFromPerson = isFirst || hasUpByHand(state, follow);
  return [...containersIn(ran)].flatMap(([name, before]) => {
    const after = wanted.get(name);
    if (after === undefined) return [];
    const values = new Set([
      ...(isFirst ? variablesOf(before).filter((one) => !variablesOf(after).includes(one)) : []),
      ...(isFromPerson ? lostSecrets(state, before, after) : []),
    ]);
    const unset =
      isFirst && before.image !== after.image && imageDefaults.find(({ service }) => service === name);
    return [
      ...(values.size > 0 ? [`it drops ${someOf([...values], 5)} from ${name}`] : []),
      ...(unset
        ? [
            `the commit has no value for \${${unset.variable}}, so ${name} would use ${after.image} instead of ${before.image}`,
          ]
        : []),
      ...vanishedFiles(before, after).map(
        (path) => `the commit is missing the file that ${name} mounts at ${path}`,
      ),
    ];
  });
}

const variablesOf = ({ env, secrets = [] }: Container): string[] => [
  ...env.map(({ name }) => name),
  ...secrets.flatMap((use) => use.env ?? []),
];

const lostSecrets = (state: ClusterState, { secrets }: Container, after: Container): string[] =>
  usesOf({ secrets })
    .filter(
      (use) => usesOfOne(after, use).length === 0 && personalVersion(secretOf(state, use)?.versions ?? []),
    )
    .map(({ env, ref, name }) => env ?? ref ?? name);

/** Mounting a missing file results in an empty volume or tmpfs. */
function vanishedFiles(before: Container, { mounts = [], tmpfs = [] }: Container): string[] {
  const paths = usesOf(before).map(({ path }) => path);
  return [...mounts.filter(({ kind }) => kind === 'volume'), ...tmpfs]
    .map(({ path }) => path)
    .filter((path) => paths.includes(path));
}
