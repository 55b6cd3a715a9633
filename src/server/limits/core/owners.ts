/** Whose a secret, a route or an event is. A prefix alone says nothing: `shop_db_key` may be of `shop` or of `shop_db`. */
import type { ClusterEvent } from '../../../model/event.ts';
import type { ProcessGuid, TaskGuid } from '../../../model/ids.ts';
import type { RouteSpec } from '../../../model/route.ts';
import { type SecretId, secretText, usesOf } from '../../../model/secret-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';

/** Its own are those that it has stored, and those named `APPLICATION_…` to which nobody else has a claim. */
export function ownSecrets(state: ClusterState, application: string): (id: SecretId) => boolean {
  const stored = new Map<string, string>();
  // The copy of `shop_db` stores new values as `shop_db-rehearsal-…`, before any of its LRPs uses them.
  for (const { value } of [...state.rehearsals.values(), ...state.applications.values()])
    for (const secret of value.secrets) stored.set(secretText(secret), value.name);
  const work = [...state.desired.values(), ...state.tasks.values()].map(({ value }) => value);
  const others = work.filter(({ domain }) => domain !== application);
  const used = new Set(others.flatMap((one) => usesOf(one).map(secretText)));
  const known = new Set([
    ...state.applications.keys(),
    ...state.grants.keys(),
    ...others.map(({ domain }) => domain),
  ]);
  const longer = [...known].filter((name) => name.startsWith(`${application}_`));
  return (id) => {
    const owner = stored.get(secretText(id));
    if (owner !== undefined) return owner === application;
    if (used.has(secretText(id)) || longer.some((name) => id.name.startsWith(`${name}_`))) return false;
    return id.name.startsWith(`${application}_`);
  };
}

export function isOwnLrp(state: ClusterState, application: string, guid: string): boolean {
  const domain = state.desired.get(guid as ProcessGuid)?.value.domain;
  if (domain !== undefined) return domain === application;
  return state.applications.get(application)?.value.services.some((one) => one.guid === guid) === true;
}

export const leadsOnlyTo = (state: ClusterState, application: string, { targets }: RouteSpec): boolean =>
  targets.every(({ guid }) => isOwnLrp(state, application, guid));

/** An event names no application. So that of something which is gone belongs to nobody. */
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
