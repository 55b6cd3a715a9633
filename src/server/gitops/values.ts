/** The values a commit inherits from the cluster: those set by a user, never those from an earlier commit. */
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { cleanLine } from '../../base/core/clean-text.ts';
import { someOf } from '../../base/core/text.ts';
import { unpackDirectory } from '../../base/directory-archive.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { gitActor, personalVersion } from '../../model/secret-origin.ts';
import { pathOf, secretText, usesOf } from '../../model/secret-use.ts';
import { secretOf } from '../../store/core/secrets.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isGranted } from '../access/core/granted.ts';
import { ownSecrets } from '../access/core/owners.ts';
import type { ApiContext, Call } from '../context.ts';
import { noteOrigin } from '../secrets/origin.ts';
import { readValue } from '../secrets/values.ts';

/** @param earlier its secrets stay listed, so a revoked grant causes an error instead of a fallback to the default */
export function storedVariables(
  state: ClusterState,
  name: string,
  earlier: ApplicationSpec | undefined,
): string[] {
  const isOwn = ownSecrets(state, name);
  const grants = state.grants.get(name)?.value;
  const used = new Set(earlier?.secrets.map(secretText));
  return [...state.secrets.values()]
    .map(({ value }) => value)
    .filter(
      (one) => one.kind === 'secret' && one.name.startsWith(`${name}_`) && personalVersion(one.versions),
    )
    .filter(
      (one) =>
        isOwn(one) || used.has(secretText(one)) || isGranted(grants, { kind: 'secrets', name: one.name }),
    )
    .map((one) => one.name.slice(name.length + 1))
    .filter((variable) => /^(?!COMPOSE_)[A-Za-z_]\w*$/.test(variable));
}

/** Restores a user's value if an earlier commit overwrote it and this commit sets none. */
export async function withPersonalValues(
  context: ApiContext,
  spec: ApplicationSpec,
  signal: AbortSignal,
): Promise<ApplicationSpec> {
  const secrets: ApplicationSpec['secrets'] = [];
  for (const one of spec.secrets) {
    const versions = secretOf(context.replica.state, one)?.versions ?? [];
    const personal = one.base64 === undefined && !one.external ? personalVersion(versions) : undefined;
    if (personal === undefined || personal === versions[0]) secrets.push(one);
    else
      secrets.push({
        ...one,
        base64: (await readValue(context, one, personal.number, signal)).toString('base64'),
      });
  }
  return { ...spec, secrets };
}

/**
 * `skep up` in a checkout also stores values that are in Git. Marks them as coming from Git once a commit has the same
 * value.
 */
export async function takeOverValues(
  context: ApiContext,
  call: Call,
  spec: ApplicationSpec,
  plan: ApplicationPlan,
): Promise<void> {
  const changed = new Set(plan.secrets.map(secretText));
  for (const one of spec.secrets) {
    if (one.kind !== 'secret' || one.base64 === undefined || changed.has(secretText(one))) continue;
    const newest = secretOf(context.replica.state, one)?.versions[0];
    // Every version written by a deployment has `skips`.
    if (newest?.skips !== undefined && newest.origin === undefined && newest.by !== gitActor)
      await noteOrigin(context, call, one, { number: newest.number, origin: 'commit' });
  }
}

/** A sentence for each mounted directory that has files in the cluster which the commit lacks. */
export async function droppedFromDirectories(
  context: ApiContext,
  earlier: ApplicationSpec | undefined,
  spec: ApplicationSpec,
  signal: AbortSignal,
): Promise<string[]> {
  const mounted = ({ services }: ApplicationSpec) =>
    services.flatMap(({ lrp }) => usesOf(lrp).filter(({ folder }) => folder));
  const wanted = new Set(mounted(spec).map(secretText));
  const pathsIn = async (packed: Buffer) =>
    (await unpackDirectory(packed)).flatMap(({ kind, path }) => (kind === 'directory' ? [] : path));
  const reasons = new Set<string>();
  for (const use of earlier === undefined ? [] : mounted(earlier)) {
    const { base64 } = spec.secrets.find((one) => secretText(one) === secretText(use)) ?? {};
    const stored = secretOf(context.replica.state, use)?.versions[0].number;
    if (base64 === undefined || stored === undefined || !wanted.has(secretText(use))) continue;
    const kept = new Set(await pathsIn(Buffer.from(base64, 'base64')));
    const lost = (await pathsIn(await readValue(context, use, stored, signal))).filter(
      (path) => !kept.has(path),
    );
    if (lost.length > 0)
      reasons.add(cleanLine(`the commit is missing ${someOf(lost, 3)} in ${pathOf(use)}`, 300));
  }
  return [...reasons];
}
