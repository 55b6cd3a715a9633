/**
 * Redacts other applications' names from responses. Stored messages may mention them, such as the LRP that preempted an
 * instance.
 */
import { SkepError } from '../../../base/core/errors.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { leadsOnlyTo } from './owners.ts';

const proseField =
  /^(message|text|why|warnings|notes|reason|summary|problem|hint|remedy|placementError|retire)$|cause$/i;

function namesOfOthers(state: ClusterState, application: string): Set<string> {
  const names = new Set<string>(state.applications.keys());
  for (const { value } of [...state.desired.values(), ...state.tasks.values()])
    if (value.domain !== application) names.add(value.guid);
  for (const { value } of state.volumes.all.values())
    if (value.domain !== application) names.add(`${value.domain}/${value.name}`);
  const routes = [...state.edge.routes.values()].map(({ value }) => value);
  for (const { host } of routes) if (host !== undefined) names.add(host);
  // Keep names that the application's users already know.
  for (const route of routes) if (leadsOnlyTo(state, application, route)) names.delete(route.host ?? '');
  const { hosts = [], reach = [] } = state.grants.get(application)?.value ?? {};
  const services = state.applications.get(application)?.value.services.map(({ name }) => name) ?? [];
  const copies = [...state.rehearsals.values()].flatMap(({ value }) =>
    value.application === application ? value.services.map(({ guid }) => guid) : [],
  );
  for (const name of [application, ...hosts, ...reach, ...services, ...copies, ...state.cells.keys()])
    names.delete(name);
  return names;
}

export function withoutOthers<T>(state: ClusterState, application: string, answer: T): T {
  const names = namesOfOthers(state, application);
  const hidden = (text: string): string =>
    text.replaceAll(/[\w*](?:[\w./-]*\w)?/g, (word) =>
      names.has(word) || names.has(word.split('/')[0] ?? '') ? '(another)' : word,
    );
  const walk = (value: unknown, isProse: boolean): unknown => {
    if (typeof value === 'string') return isProse ? hidden(value) : value;
    if (Array.isArray(value)) return value.map((one) => walk(one, isProse));
    if (typeof value !== 'object' || value === null) return value;
    // Leave text written by the application's own users unchanged.
    const isTheirs = (field: string): boolean =>
      ['spec', 'desired', 'code', 'kind'].includes(field) || (field === 'message' && 'number' in value);
    return Object.fromEntries(
      Object.entries(value).map(([field, one]) => [
        field,
        isTheirs(field) ? one : walk(one, isProse || proseField.test(field)),
      ]),
    );
  };
  return walk(answer, false) as T;
}

/** Permission errors only echo the request and are not redacted, since redacting a name would reveal that it exists. */
export function errorWithoutOthers(state: ClusterState, application: string, error: unknown): unknown {
  if (!(error instanceof SkepError) || error.code === 'Unauthorized' || error.code === 'ResourceNotFound')
    return error;
  const { message, hint } = withoutOthers(state, application, { message: error.message, hint: error.hint });
  return message === error.message && hint === error.hint
    ? error
    : new SkepError(error.code, message, { hint, field: error.field });
}
