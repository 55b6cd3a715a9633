/**
 * Determines which application owns a secret, route or event. A prefix is ambiguous: `shop_db_key` could belong to
 * `shop` or `shop_db`.
 */
import type { ClusterEvent } from '../../../model/event.ts';
import type { ProcessGuid, TaskGuid } from '../../../model/ids.ts';
import type { RouteSpec } from '../../../model/route.ts';
import { ownUsesOf } from '../../../model/schedule.ts';
import { type SecretId, type SecretUser, secretText, usesOf } from '../../../model/secret-use.ts';
import { secretOf } from '../../../store/core/secrets.ts';
import type { ClusterState } from '../../../store/core/state.ts';

/**
 * An application owns the secrets it stored, and those named `APPLICATION_…` that it has claimed or that are unclaimed.
 */
export function ownSecrets(state: ClusterState, application: string): (id: SecretId) => boolean {
  const storedBy = storingApplications(state);
  const isFree = freeSecrets(state, application);
  return (id) => {
    const storing = storedBy.get(secretText(id));
    if (storing !== undefined) return storing === application;
    return (
      id.name.startsWith(`${application}_`) && (secretOf(state, id)?.owner === application || isFree(id))
    );
  };
}

function storingApplications({ rehearsals, applications }: ClusterState): Map<string, string> {
  const storedBy = new Map<string, string>();
  // Include rehearsals: one for `shop_db` stores new values as `shop_db-rehearsal-…` before any of its LRPs uses them.
  for (const { value } of [...rehearsals.values(), ...applications.values()])
    for (const secret of value.secrets) storedBy.set(secretText(secret), value.name);
  return storedBy;
}

/** Matches unowned secrets that no other application uses and that are not prefixed by a longer application name. */
export function freeSecrets(state: ClusterState, application: string): (id: SecretId) => boolean {
  const others = workOf(state).filter(
    ({ domain = '' }) => (state.rehearsals.get(domain)?.value.application ?? domain) !== application,
  );
  const used = new Set(others.flatMap((one) => usesOf(one).map(secretText)));
  const known = new Set([
    ...[state.applications, state.grants, state.follows].flatMap((byName) => [...byName.keys()]),
    ...others.flatMap(({ domain }) => domain ?? []),
  ]);
  const longer = [...known].filter((name) => name.startsWith(`${application}_`));
  return (id) =>
    secretOf(state, id)?.owner === undefined &&
    !used.has(secretText(id)) &&
    !longer.some((name) => id.name.startsWith(`${name}_`));
}

/** Returns every workload that can use secrets. A removed service's schedule has no domain. */
function workOf({
  desired,
  tasks,
  schedules,
}: ClusterState): (SecretUser & { domain: string | undefined })[] {
  const jobs = [...schedules.values()].map(({ value: { job } }) => ({
    ...ownUsesOf(job),
    domain: job.kind === 'image' ? job.task.domain : desired.get(job.service)?.value.domain,
  }));
  return [...[...desired.values(), ...tasks.values()].map(({ value }) => value), ...jobs];
}

export function isOwnLrp(state: ClusterState, application: string, guid: string): boolean {
  const domain = state.desired.get(guid as ProcessGuid)?.value.domain;
  if (domain !== undefined) return domain === application;
  return state.applications.get(application)?.value.services.some((one) => one.guid === guid) === true;
}

export const leadsOnlyTo = (state: ClusterState, application: string, { targets }: RouteSpec): boolean =>
  targets.every(({ guid }) => isOwnLrp(state, application, guid));

/** Events do not record their application, so events for deleted resources belong to none. */
export function isOwnEvent(
  state: ClusterState,
  application: string,
  { type, subject }: ClusterEvent,
): boolean {
  const [topic] = type.split('.');
  const [first = ''] = subject.split('/');
  if (topic === 'rehearsal') return subject === application;
  if (topic === 'application' || topic === 'follow' || topic === 'volume') return first === application;
  if (topic === 'lrp' || topic === 'instance') return isOwnLrp(state, application, first);
  return topic === 'task' && state.tasks.get(subject as TaskGuid)?.value.domain === application;
}
