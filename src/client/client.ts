/**
 * The API client, and the only way for the CLI and the terminal UI to reach a cluster. It connects over the local socket,
 * mutual TLS, or plain TCP on loopback. Every error is a `SkepError`, either from the server or about the connection.
 */

import type { RouteInput, RouteName, RouteOutput, WatchMessage, WatchQuery } from '../api/endpoints.ts';
import type { PushQuery } from '../api/images/image-copies.ts';
import type { LogSearch } from '../api/logs/log-search.ts';
import { type backupPath, type metricsPath, paths, socketPaths } from '../api/paths.ts';
import type { ViewQuery } from '../api/views/view-shapes.ts';
import type { ExportQuery, ImportQuery } from '../api/volumes/backup-routes.ts';
import type { DownloadQuery } from '../api/volumes/restore-points.ts';
import { withDeadline } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Socket } from '../base/socket.ts';
import { defaults } from '../model/defaults.ts';
import { beginDownload, downloadBytes } from './download.ts';
import { Endpoints, endpointsOf } from './endpoints.ts';
import { type EventQuery, type EventRow, feed } from './feeds.ts';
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
  /** The request timeout. Defaults to 10 s for reads and 75 s for writes. */
  readonly deadlineMs?: number | undefined;
}

export interface Client {
  /** The address of the server, for messages. */
  readonly address: string;
  /** True over the local socket or SSH, where the cluster's internal addresses are reachable. */
  readonly isOnHost?: boolean;
  /**
   * Calls one route. Throws the server's error, `Unauthorized` when the user may not open the socket, and
   * `Unavailable` on a timeout. After `Unavailable`, a write may still have been applied.
   */
  call<N extends RouteName>(name: N, input: RouteInput<N>, limits: CallLimits): Promise<RouteOutput<N>>;
  /**
   * All rows, then every change, until the signal aborts. Throws when the connection is lost or refused. A new
   * watch starts with all rows again.
   */
  watch(query: WatchQuery, options: { readonly signal: AbortSignal }): AsyncIterable<WatchMessage>;
  /**
   * Events after `since`, then new ones. `since` is the id of an event, or '' for all. It ends and throws as
   * `watch` does.
   */
  events(query: EventQuery, options: { readonly signal: AbortSignal }): AsyncIterable<EventRow>;
  /** Opens a stream of frames for logs, exec, attach, stats or consoles. Resolves once the cell has opened it. */
  openStream(query: StreamOptions, options: { readonly signal: AbortSignal }): Promise<Socket>;
  /** Searches the logs stored on cells. */
  openLogs(query: LogSearch, options: { readonly signal: AbortSignal }): Promise<Socket>;
  /** Sends an image to cells, with the messages of base/image-wire.ts. */
  openPush(query: PushQuery, options: { readonly signal: AbortSignal }): Promise<Socket>;
  /** Downloads a volume as a tar archive, in the frames of api/volumes/backup-asks.ts. */
  openExport(query: ExportQuery, options: { readonly signal: AbortSignal }): Promise<Socket>;
  /** Downloads a file or directory from a restore point, in the same frames. */
  openDownload(query: DownloadQuery, options: { readonly signal: AbortSignal }): Promise<Socket>;
  /** Uploads a tar archive in the same frames. The response identifies the job that imports it. */
  openImport(query: ImportQuery, options: { readonly signal: AbortSignal }): Promise<Socket>;
  /**
   * Subscribes to a window of a sorted list. Throws `Busy` when the server has too many views, and
   * `Unavailable` when it cannot be reached. The signal ends it too.
   */
  view(query: ViewQuery, options: { readonly signal: AbortSignal }): Promise<ViewFeed>;
  /**
   * Streams a new backup or the metrics, with backpressure. If the server fails, the stream just ends, so check that a
   * backup has its trailer.
   */
  download(
    path: typeof backupPath | typeof metricsPath,
    options: { readonly signal: AbortSignal },
  ): AsyncIterable<Uint8Array>;
}

/** Reads that get a longer timeout because they wait for every host's container engine. */
const slowReads: ReadonlySet<RouteName> = new Set(['listImages', 'listUnusedImages']);

const defaultTimeoutMs = (name: RouteName): number =>
  paths[name].method === 'GET' && !slowReads.has(name) ? defaults.apiDeadlineMs : defaults.changeCallMs;

const timeoutError = ({ address }: Endpoint, deadlineMs: number): SkepError =>
  new SkepError('Unavailable', `${address} did not respond within ${deadlineMs / 1_000} s`, {
    hint: 'the agent or its host is unresponsive. Try another server with --server HOST:PORT or SKEP_SERVER',
  });

/** Throws `InvalidRequest` for an invalid address. Connects lazily. */
export function createClient(options: ClientOptions): Client {
  const endpoints = new Endpoints(endpointsOf(options), options.clock);

  // On the local socket, a ticket identifies the user.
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
    async call(name, input, { signal, deadlineMs = defaultTimeoutMs(name) }) {
      if (options.tunnel !== undefined) await options.tunnel.ready(signal);
      const onTimeout = (): SkepError =>
        withRequestId(timeoutError(endpoints.current, deadlineMs), paths[name].method, requestId);

      return await withDeadline(options.clock, deadlineMs, signal, onTimeout, async (inner) => {
        const line = requestLine(paths[name], input);
        const send = async (endpoint: Endpoint, until: AbortSignal) => ({
          address: endpoint.address,
          ...(await withHeaders(until, (headers) => requestJson(endpoint, line, headers, until))),
        });

        // Only reads can safely be retried on another server.
        const response =
          line.method === 'GET' ? endpoints.read(send, inner) : send(await endpoints.reachable(inner), inner);
        const { address, body, stale, trust, servers } = await response.catch(endpoints.noticed);

        if (servers.length > 0) options.onServers?.(servers, address);
        if (stale !== undefined) options.onStale?.(stale);
        options.onTrust?.(trust);
        return body as RouteOutput<typeof name>;
      });
    },
    watch: (query, { signal }) => feed(() => open(socketPaths.watch, query, signal), signal),
    events: (query, { signal }) => feed(() => open(socketPaths.events, query, signal), signal),
    openStream: (query, { signal }) =>
      openWithArguments(query, (asked) => open(socketPaths.streams, asked, signal)),
    openLogs: (query, { signal }) => open(socketPaths.logs, query, signal),
    openPush: (query, { signal }) => open(socketPaths.push, query, signal),
    openExport: (query, { signal }) => open(socketPaths.volumeExport, query, signal),
    openDownload: (query, { signal }) => open(socketPaths.volumeDownload, query, signal),
    openImport: (query, { signal }) => open(socketPaths.volumeImport, query, signal),
    view: (query, { signal }) => openViewFeed(() => open(socketPaths.view, {}, signal), query, signal),
    async *download(path, { signal }) {
      const endpoint = await endpoints.reachable(signal);
      const begin = (headers: Record<string, string>) => beginDownload(endpoint, path, headers, signal);
      yield* downloadBytes(endpoint, await withHeaders(signal, begin), signal);
    },
  };
}
