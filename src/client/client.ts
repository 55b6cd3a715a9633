/**
 * The client of the API. The CLI and the terminal UI reach a cluster only through it. It speaks over the local socket,
 * over TLS with a certificate, or over plain TCP on this machine. Every error is a `SkepError`: the server's own, or
 * one that says why the server cannot be reached.
 */

import type { RouteInput, RouteName, RouteOutput, WatchMessage, WatchQuery } from '../api/endpoints.ts';
import type { PushQuery } from '../api/images/image-copies.ts';
import type { LogSearch } from '../api/logs/log-search.ts';
import { type backupPath, type metricsPath, paths, socketPaths } from '../api/paths.ts';
import type { ViewQuery } from '../api/views/view-shapes.ts';
import type { ExportQuery, ImportQuery } from '../api/volumes/backup-routes.ts';
import { withDeadline } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Socket } from '../base/socket.ts';
import { defaults } from '../model/defaults.ts';
import { beginDownload, downloadBytes } from './download.ts';
import { Endpoints, endpointsOf } from './endpoints.ts';
import { type EventQuery, type EventRow, eventRows, watchMessages } from './feeds.ts';
import type { ClientOptions } from './options.ts';
import { Ticket } from './options.ts';
import { type Endpoint, headersOf, requestJson, withRequestId } from './request.ts';
import type { StreamOptions } from './urls.ts';
import { openWithArguments, queryString, requestLine } from './urls.ts';
import { openViewFeed, type ViewFeed } from './view-feed.ts';

export type { Prove } from './options.ts';
export type { ViewFeed } from './view-feed.ts';

export interface CallLimits {
  readonly signal: AbortSignal;
  /** How long to wait for an answer, in ms. Default: 10 s, and 75 s for a change. */
  readonly deadlineMs?: number | undefined;
}

export interface Client {
  /** The address of the server, for messages. */
  readonly address: string;
  /** It connects from a host of the cluster, by the local socket or through ssh. So it uses the inner addresses. */
  readonly isOnHost?: boolean;
  /**
   * Calls one route. Throws the error of the server, `Unauthorized` when the user may not open the socket, and
   * `Unavailable` when nobody answers in time. After `Unavailable` the change may have been made.
   */
  call<N extends RouteName>(name: N, input: RouteInput<N>, limits: CallLimits): Promise<RouteOutput<N>>;
  /**
   * All rows, then every change, until the signal aborts. Throws when the connection is lost or refused. Then begin
   * again: it starts with all rows.
   */
  watch(query: WatchQuery, options: { readonly signal: AbortSignal }): AsyncIterable<WatchMessage>;
  /**
   * Events after `since`, then new ones. `since` is the id of an event, or '' for all. It ends and throws as
   * `watch` does.
   */
  events(query: EventQuery, options: { readonly signal: AbortSignal }): AsyncIterable<EventRow>;
  /**
   * Logs, exec, attach, stats or consoles, as frames of core/stream-frames.ts. Resolves when the cell has opened the
   * stream.
   */
  openStream(query: StreamOptions, options: { readonly signal: AbortSignal }): Promise<Socket>;
  /** A search in the logs that cells keep. Older servers throw `ResourceNotFound`. */
  openLogs(query: LogSearch, options: { readonly signal: AbortSignal }): Promise<Socket>;
  /** Sends an image to cells, with the messages of base/image-wire.ts. */
  openPush(query: PushQuery, options: { readonly signal: AbortSignal }): Promise<Socket>;
  /** The data of a volume as a tar, in the frames of core/backup-asks.ts. */
  openExport(query: ExportQuery, options: { readonly signal: AbortSignal }): Promise<Socket>;
  /** Sends a tar in such frames. The answer names the job that makes it the data of the volume. */
  openImport(query: ImportQuery, options: { readonly signal: AbortSignal }): Promise<Socket>;
  /**
   * A part of a sorted list that stays current. Throws `Busy` when the server has no room for another view, and
   * `Unavailable` when it cannot be reached. The signal ends it too.
   */
  view(query: ViewQuery, options: { readonly signal: AbortSignal }): Promise<ViewFeed>;
  /**
   * The bytes of a new backup, or of the metrics. It reads only as fast as the caller. A backup is complete only if its
   * last line says so: when the server fails, it just ends early.
   */
  download(
    path: typeof backupPath | typeof metricsPath,
    options: { readonly signal: AbortSignal },
  ): AsyncIterable<Uint8Array>;
}

const patienceOf = (name: RouteName): number =>
  paths[name].method === 'GET' ? defaults.apiDeadlineMs : defaults.changeCallMs;

const noAnswer = ({ address }: Endpoint, deadlineMs: number): SkepError =>
  new SkepError('Unavailable', `${address} did not respond within ${deadlineMs / 1_000} s`, {
    hint: 'the agent or its host is unresponsive. Try another server with --server HOST:PORT or SKEP_SERVER',
  });

/** Throws `InvalidRequest` for an invalid address. It connects when it is first used. */
export function createClient(options: ClientOptions): Client {
  const endpoints = new Endpoints(endpointsOf(options), options.clock);
  const { prove, socketPath, requestId } = options;
  const ticket =
    prove === undefined || socketPath === undefined
      ? undefined
      : new Ticket(prove, async (signal) => {
          const { body } = await requestJson(endpoints.current, requestLine(paths.challenge, {}), {}, signal);
          return body as RouteOutput<'challenge'>;
        });
  const withHeaders = <T>(
    signal: AbortSignal,
    use: (headers: Record<string, string>) => Promise<T>,
  ): Promise<T> => {
    const send = (held?: string): Promise<T> => use(headersOf(held, requestId));
    return ticket === undefined ? send() : ticket.use(signal, send);
  };
  const open = async (path: string, query: object, signal: AbortSignal): Promise<Socket> => {
    const { socketBase, address, tls, tunnel } = await endpoints.reachable(signal);
    return await withHeaders(signal, (headers) =>
      options.dial(`${socketBase}${path}${queryString(query)}`, {
        signal,
        headers,
        tls,
        through: tunnel?.connect(address),
      }),
    );
  };

  return {
    isOnHost: options.socketPath !== undefined || options.tunnel !== undefined,
    get address() {
      return endpoints.current.address;
    },
    async call(name, input, { signal, deadlineMs = patienceOf(name) }) {
      if (options.tunnel !== undefined) await options.tunnel.ready(signal);
      const late = (): SkepError =>
        withRequestId(noAnswer(endpoints.current, deadlineMs), paths[name].method, requestId);
      return await withDeadline(options.clock, deadlineMs, signal, late, async (inner) => {
        const line = requestLine(paths[name], input);
        const ask = async (endpoint: Endpoint, until: AbortSignal) => ({
          address: endpoint.address,
          ...(await withHeaders(until, (headers) => requestJson(endpoint, line, headers, until))),
        });
        const asking =
          line.method === 'GET' ? endpoints.read(ask, inner) : ask(await endpoints.reachable(inner), inner);
        const { address, body, stale, trust, servers } = await asking.catch(endpoints.noticed);
        if (servers.length > 0) options.onServers?.(servers, address);
        if (stale !== undefined) options.onStale?.(stale);
        options.onTrust?.(trust);
        return body as RouteOutput<typeof name>;
      });
    },
    watch: (query, { signal }) => watchMessages(() => open(socketPaths.watch, query, signal), signal),
    events: (query, { signal }) => eventRows(() => open(socketPaths.events, query, signal), signal),
    openStream: (query, { signal }) =>
      openWithArguments(query, (asked) => open(socketPaths.streams, asked, signal)),
    openLogs: (query, { signal }) => open(socketPaths.logs, query, signal),
    openPush: (query, { signal }) => open(socketPaths.push, query, signal),
    openExport: (query, { signal }) => open(socketPaths.volumeExport, query, signal),
    openImport: (query, { signal }) => open(socketPaths.volumeImport, query, signal),
    view: (query, { signal }) => openViewFeed(() => open(socketPaths.view, {}, signal), query, signal),
    async *download(path, { signal }) {
      const endpoint = await endpoints.reachable(signal);
      const begin = (headers: Record<string, string>) => beginDownload(endpoint, path, headers, signal);
      yield* downloadBytes(endpoint, await withHeaders(signal, begin), signal);
    },
  };
}
