/** The WebSockets that a user for one application may open. All others are closed. */
import { authorizeLimited, type Caller, closedTo } from '../../api/access.ts';
import { socketPaths } from '../../api/paths.ts';
import { type ApiContext, currentState } from '../context.ts';
import { isOwnLrp } from './core/owners.ts';
import { withoutOthers } from './core/unnamed.ts';
import { narrowed } from './narrow.ts';

type Query = Readonly<Record<string, string | string[]>>;

type Row = { key: string; row?: unknown };

/** For a watch of instances. It remembers the LRPs, because their last rows go when the record is gone. */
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

/** The context and the query with which the socket is served. Throws when it is closed to the caller. */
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
  return { context, query };
}
