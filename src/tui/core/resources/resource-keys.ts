/** Resolves key handlers for the selected resources. */
import { type ActionId, actions } from '../actions/actions.ts';
import { takesOneRow } from '../keys.ts';
import type { Does, Keys, Page, PageContext } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import type { Resource, ResourceKind } from '../resource.ts';
import type { ResourceEntry } from './entries.ts';
import { resourceActions } from './resource-actions.ts';

export const kindsWith = (action: ActionId): readonly ResourceKind[] =>
  (Object.keys(resourceActions) as ResourceKind[]).filter((kind) => action in resourceActions[kind]);

/**
 * Bulk actions apply to the marked resources. Other actions apply to `resource` and report that they take a single row.
 */
export function resourceKeys(
  resource: Resource,
  marked: readonly Resource[],
  pages: PageFactories,
  context: PageContext,
): Keys {
  const all = marked.length > 0 ? marked : [resource];
  const [first = resource] = all;
  const isMixed = all.some(({ kind }) => kind !== resource.kind);
  const does = (action: ActionId, entry: ResourceEntry<Resource>): Does => {
    const { most = 1 } = entry;
    if (most === 1 && !actions[action].changes) {
      const alone = entry(resource, { all: [resource], pages, context });
      if (all.length === 1 || typeof alone === 'string') return alone;
      return () => [
        ...alone(),
        { do: 'flash', level: 'info', text: `this action works on a single row: using ${resource.name}` },
      ];
    }
    if (isMixed) return 'the marked rows must all be of the same type';
    if (all.length <= most) return entry(first, { all, pages, context });
    return most === 1 ? takesOneRow : `this action works on at most ${most} rows: press Space to unmark one`;
  };
  // Each entry only receives resources of its own kind.
  const entries = Object.entries(resourceActions[resource.kind]) as [ActionId, ResourceEntry<Resource>][];
  return Object.fromEntries(entries.map(([action, entry]) => [action, does(action, entry)]));
}

/** The selected row's keys come first and override those of its resource. */
export function pageKeys(
  { keys = {}, resource, marked = [] }: Page,
  pages: PageFactories,
  context: PageContext,
): Keys {
  const ofResource = resource ? resourceKeys(resource, marked, pages, context) : {};
  return Object.keys(keys).length === 0 ? ofResource : { ...keys, ...ofResource, ...keys };
}

const one = (kind: ResourceKind): string => `${/^[ai]/.test(kind) ? 'an' : 'a'} ${kind}`;

/** Explains why an action does not apply to this resource. */
export function notFor(action: ActionId, resource: Resource | undefined): string {
  const [first, ...more] = kindsWith(action);
  const { hint } = actions[action];
  if (first === undefined) return `"${hint}" is not available on this page`;
  if (resource === undefined)
    return `to use "${hint}", select ${one(first)}${more.length > 0 ? ' or similar' : ''}`;
  const kinds = [one(first), ...more.slice(0, 1)].join(' or ');
  return `"${hint}" applies to ${kinds}, not ${one(resource.kind)}`;
}
