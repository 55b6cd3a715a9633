/**
 * Checks that a record belongs to its key. Code finds a record by its key and then acts on its content, so the two must
 * agree.
 */
import { type Route, routeName } from '../../model/route.ts';
import type { Noun } from './codec.ts';
import type { Key } from './keys.ts';

/** Names the field that contradicts the key, with both values. Undefined when they agree. */
export function misplaced<K extends Key['kind']>(
  key: Key & { readonly kind: K },
  value: Noun<K>,
): string | undefined {
  return contradiction(key, value as Said);
}

type Said = Readonly<Record<string, unknown>>;

function contradiction(key: Key, said: Said): string | undefined {
  switch (key.kind) {
    case 'desired':
    case 'rollout':
    case 'service':
    case 'task':
    case 'strayEnd':
      return differs('guid', said, key.guid);
    case 'definition':
      return differs('guid', said, key.guid) ?? differs('number', said, key.number);
    case 'actual':
      return (
        differs('guid', said, key.guid) ??
        differs('index', said, key.index) ??
        differs('presence', said, presenceOfSlot[key.slot])
      );
    case 'secret':
      return differs('kind', said, key.id.kind) ?? differs('name', said, key.id.name);
    case 'volume':
      return differs('domain', said, key.id.domain) ?? differs('name', said, key.id.name);
    case 'discard':
      return differs('cellId', said, key.cellId) ?? differs('id', said, key.id);
    case 'presence':
    case 'cellSpec':
    case 'strays':
      return differs('cellId', said, key.cellId);
    case 'domain':
    case 'application':
    case 'routeCertificate':
      return differs('name', said, key.name);
    case 'server':
      return differs('server', said, key.server);
    case 'revoked':
      return differs('serial', said, key.serial);
    case 'route':
      return differs('name', { name: routeName(said as Route) }, key.name);
    case 'edgeSettings':
    case 'leader':
    case 'publicAddresses':
    case 'settings':
    case 'httpsSettings':
    case 'roster':
    case 'rebalance':
    case 'restored':
    case 'quorum':
    case 'trust':
    case 'event':
      return undefined;
  }
}

const presenceOfSlot = { ordinary: 'ORDINARY', suspect: 'SUSPECT', evacuating: 'EVACUATING' } as const;

function differs(field: string, said: Said, wanted: string | number): string | undefined {
  if (said[field] === wanted) return undefined;
  return `${field}: is ${JSON.stringify(said[field])} under the key of ${JSON.stringify(wanted)}`;
}
