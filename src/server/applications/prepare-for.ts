/**
 * Compares a request with the running application, under the caller's permissions. A Compose file allows nothing that
 * the commands would not.
 */
import { closedTo } from '../../api/access.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { hasGuardedField } from '../../model/new-fields.ts';
import { routeName } from '../../model/route.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { outdatedMember, refuseOutdated } from '../../store/core/version-gate.ts';
import { isGranted, type Need, refuseUngranted } from '../access/core/granted.ts';
import { type Asked, needsOfSpec } from '../access/core/needs.ts';
import { isOwnLrp, leadsOnlyTo, ownSecrets } from '../access/core/owners.ts';
import { needsOfImages } from '../access/images.ts';
import { narrowed } from '../access/narrow.ts';
import type { ApiContext, Call } from '../context.ts';
import { existingApplication, readRevision } from '../records/applications.ts';
import { authorizeJob } from '../schedules/handlers.ts';
import { latestState } from '../write.ts';
import { type Prepared, prepare } from './prepare.ts';
import type { PlanRequest } from './resolve-request.ts';
import { isolateIfStaging, specOf } from './resolve-request.ts';

export async function requireGrants(
  context: ApiContext,
  spec: ApplicationSpec,
  digests: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<void> {
  const { state } = context.replica;
  refuseUngranted(spec.name, state.grants.get(spec.name)?.value, [
    ...needsIn(state, spec),
    ...(await needsOfImages(context, spec, digests, signal)),
  ]);
}

export async function prepareFor(
  context: ApiContext,
  name: string,
  request: PlanRequest,
  call: Call,
): Promise<Prepared> {
  const { caller, signal } = call;
  if (caller?.application === undefined) {
    const prepared = await prepare(context, name, request, signal);
    // The write would be refused too, but only after the plan and its confirmation.
    if (hasGuardedField('revision', prepared.target))
      refuseOutdated(outdatedMember(prepared.state), 'this file');
    for (const { after } of prepared.schedules) if (after !== undefined) authorizeJob(call, after.job);
    return prepared;
  }
  if (caller.application !== name || (request.spec?.name ?? name) !== name) throw closedTo(caller);
  // Application users cannot skip the snapshot, because an operator needs it to undo their deployment.
  if (request.noSnapshot === true)
    throw new SkepError(
      'Unauthorized',
      `users restricted to application ${name} are not allowed to skip the pre-update snapshot`,
      {
        hint: 'remove --no-snapshot, or ask an operator',
      },
    );
  // Read the latest state, so a just-revoked grant no longer applies.
  const state = await latestState(context, signal);
  const grants = state.grants.get(name)?.value;
  const admit = (spec: ApplicationSpec, digests: Readonly<Record<string, string>>) =>
    requireGrants(context, spec, digests, signal);
  // Check grants first, because the comparison could confirm guesses about other applications.
  const { spec: requested } = isolateIfStaging(request, state.applications.get(name)?.value).request;
  if (requested !== undefined) await admit(requested, request.restored?.digests ?? request.digests ?? {});
  else if (request.to !== undefined) {
    const application = existingApplication(narrowed(context, name).replica.state, name);
    const earlier = await readRevision(context, application, request.to, signal);
    await admit(specOf(earlier), earlier.digests);
  }
  const prepared = await prepare(context, name, request, signal).catch(async (error: unknown) => {
    throw await ownReason(context, name, request, error, signal);
  });
  // Check again, since the result adds unchanged services and resolved images.
  await admit(specOf(prepared.target), prepared.target.digests);
  refuseUngranted(
    name,
    grants,
    prepared.adoptions.map(({ volume }) => ({ kind: 'dockerVolumes', name: volume.name })),
  );
  return prepared;
}

const taken = (what: string, field?: string): SkepError =>
  new SkepError('ResourceExists', what, {
    field,
    hint: "change the conflicting value, or ask an operator to run 'skep up --plan' to identify the conflict",
  });

/** The error may name other applications. Returns the error from the narrowed state instead, or a generic conflict. */
async function ownReason(
  context: ApiContext,
  name: string,
  request: PlanRequest,
  error: unknown,
  signal: AbortSignal,
): Promise<unknown> {
  if (!(error instanceof SkepError) || error.retryable || signal.aborted) return error;
  return await prepare(narrowed(context, name), name, request, signal).then(
    () =>
      taken(
        `a name, port, route or volume in ${name} conflicts with a resource outside the application`,
        error.field,
      ),
    (own: unknown) => own,
  );
}

/** Returns the grants the application needs. Throws for anything that cannot be granted. */
function needsIn(state: ClusterState, spec: ApplicationSpec): Need[] {
  const { name: application } = spec;
  const grants = state.grants.get(application)?.value;
  const isOwnSecret = ownSecrets(state, application);
  const isOwn = (guid: string): boolean =>
    spec.services.some(({ lrp }) => lrp.guid === guid) || isOwnLrp(state, application, guid);
  const refusal = (text: string) =>
    new SkepError(
      'Unauthorized',
      `users restricted to application ${application} are not allowed to ${text}`,
      {
        hint: 'remove it',
      },
    );
  const resolve = ({ kind, name }: Asked): Need[] => {
    if (kind === 'unknown') throw refusal(`set the field ${name}`);
    if (kind === 'secret' || kind === 'file')
      return isOwnSecret({ kind, name }) ? [] : [{ kind: 'secrets', name }];
    if (kind !== 'lrp' && kind !== 'login')
      return kind === 'reach' && name === application ? [] : [{ kind, name }];
    const domain = state.desired.get(name as ProcessGuid)?.value.domain;
    if (isOwn(name) || (domain !== undefined && isGranted(grants, { kind: 'reach', name: domain })))
      return [];
    throw refusal(`reference service ${name}, which is outside the applications they can access`);
  };
  const volumes = [...state.volumes.all.values()].flatMap(({ value }) =>
    value.domain === application && value.isNew !== true ? value.name : [],
  );
  const needs = needsOfSpec(spec, new Set(volumes)).flatMap(resolve);
  // A grant allows only reading. Storing a value would make the application the secret's owner.
  const foreign = spec.secrets.find((one) => one.base64 !== undefined && !isOwnSecret(one));
  if (foreign !== undefined && isGranted(grants, { kind: 'secrets', name: foreign.name }))
    throw refusal(`store ${foreign.kind} ${foreign.name}: declare it as external`);
  if (needs.every((need) => isGranted(grants, need))) refuseTakenRoutes(state, spec);
  return needs;
}

/**
 * A longer path would divert requests from another application's route, so it needs a grant for that exact hostname.
 */
function refuseTakenRoutes(state: ClusterState, { name, routes }: ApplicationSpec): void {
  const grants = state.grants.get(name)?.value;
  const others = [...state.edge.routes.values()].filter(({ value }) => !leadsOnlyTo(state, name, value));
  const clash = routes.find((route) =>
    others.some(
      ({ value }) =>
        routeName(value) === routeName(route) ||
        (route.host !== undefined && value.host === route.host && !grants?.hosts.includes(route.host)),
    ),
  );
  if (clash !== undefined) throw taken(`route ${routeName(clash)} conflicts with a route outside ${name}`);
}
