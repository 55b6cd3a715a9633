/** The WebSockets that an application-scoped user may open. All others are denied. */
import { authorizeLimited, type Caller, closedTo } from '../../api/access.ts';
import { socketPaths } from '../../api/paths.ts';
import { validate } from '../../api/validation.ts';
import { importQuerySchema } from '../../api/volumes/backup-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { volumeText } from '../../model/volume-use.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { type ApiContext, currentState } from '../context.ts';
import { entryReader } from '../mounts/docker-names.ts';
import { isOwnLrp } from './core/owners.ts';
import { withoutOthers } from './core/unnamed.ts';
import { narrowed } from './narrow.ts';

type Query = Readonly<Record<string, string | string[]>>;

type Row = { key: string; row?: unknown };

/**
 * Filters an instance watch. Remembers the application's LRPs, because their last deletions arrive after the LRP record
 * is gone.
 */
export function ownInstances(
  { replica }: ApiContext,
  { application }: Caller,
): (rows: Iterable<Row>) => Iterable<Row> {
  if (application === undefined) return (rows) => rows;
  const known = new Set<string>();
  const isOwn = ({ key, row }: Row): boolean => {
    const [guid = ''] = key.split('/');
    if (isOwnLrp(replica.state, application, guid)) return known.add(guid).has(guid);
    return row === undefined && known.has(guid);
  };
  return (rows) => {
    const own = [...rows].filter(isOwn);
    return own.length === 0 ? own : withoutOthers(replica.state, application, own);
  };
}

/** Returns the context and query to serve the socket with. Throws if the caller may not open it. */
export async function limitedSocket<C extends ApiContext>(
  context: C,
  path: string,
  query: Query,
  caller: Caller,
  signal: AbortSignal,
): Promise<{ readonly context: C; readonly query: Query }> {
  const { application } = caller;
  if (application === undefined) return { context, query };
  const seen = async (): Promise<C> => {
    await currentState(context, signal);
    return { ...context, ...narrowed(context, application) };
  };
  const isOwn = (field: string): boolean => (query[field] ?? application) === application;
  if (path === socketPaths.logs && isOwn('application'))
    return { context: await seen(), query: { ...query, application } };
  if (path === socketPaths.streams && query['kind'] === 'logs') return { context: await seen(), query };
  if (path === socketPaths.watch && query['kind'] === 'instances') return { context, query };
  if (path !== socketPaths.push && !(path === socketPaths.volumeImport && query['domain'] === application))
    throw closedTo(caller);
  authorizeLimited(caller, 'change');
  if (path === socketPaths.push) return { context, query };
  return { context, query: await limitedImport(context, query, signal) };
}

/** Allows only what `skep up` does: filling a new volume, or refilling a directory-sourced one with `--refill`. */
async function limitedImport(context: ApiContext, query: Query, signal: AbortSignal): Promise<Query> {
  const id = validate(importQuerySchema, query, 'query');
  const state = await currentState(context, signal);
  const volume = volumeOf(state, id);
  if (id.ifNew || volume === undefined || volume.isNew === true) return { ...query, ifNew: 'true' };
  const filled = new Map(Object.entries(state.applications.get(id.domain)?.value.filled ?? {}));
  if (filled.get(id.name) || (await entryReader(context, signal)(id))?.fill) return query;
  throw new SkepError(
    'Unauthorized',
    `users restricted to application ${id.domain} are not allowed to replace the data in volume ${volumeText(id)}`,
    {
      hint: 'ask a cluster operator, or import into a new volume',
    },
  );
}
