/** Validates and prepares a WebSocket request, so that rejections happen before the upgrade. */

import type { IncomingMessage } from 'node:http';
import { z } from 'zod';
import {
  authorizeCell,
  authorizeHostShell,
  authorizeLimited,
  type Caller,
  may,
  mayEnterHost,
  streamRights,
} from '../../api/access.ts';
import type { UpgradeAction } from '../../api/auth/server-shapes.ts';
import {
  cellLinkPath,
  cellLinkQuerySchema,
  cellStreamPath,
  type StreamRequest,
} from '../../api/cells/cell-protocol.ts';
import type { ExecProcess } from '../../api/cells/exec-process.ts';
import { type StreamQuery, streamQuerySchema, watchQuerySchema } from '../../api/endpoints.ts';
import { cellImagePath, copyQuerySchema, pushQuerySchema } from '../../api/images/image-copies.ts';
import { socketPaths } from '../../api/paths.ts';
import { validate } from '../../api/validation.ts';
import { SkepError } from '../../base/core/errors.ts';
import { wireMaxBytes } from '../../base/image-wire.ts';
import type { Socket } from '../../base/socket.ts';
import type { CellId } from '../../model/ids.ts';
import { limitedSocket } from '../access/sockets.ts';
import { prepareExport, prepareImport } from '../backups/volumes/archives.ts';
import { prepareDownload } from '../backups/volumes/files.ts';
import { connectSockets, serveWithArguments, tellEntered } from '../connect-sockets.ts';
import { type Call, currentState } from '../context.ts';
import { serveCopy } from '../images/copy.ts';
import { servePush } from '../images/push.ts';
import type { ViewHub } from '../views/hub.ts';
import { serveView } from '../views/serve.ts';
import { noteSeen } from '../workloads/tasks.ts';
import { putEvent, write } from '../write.ts';
import { refuseBrowsers, refuseUnsupported, releaseOf } from './identify.ts';
import { type ApiOptions, starting } from './options.ts';
import { assignRequestId } from './request-id.ts';
import { streamTarget, withChosenInstance } from './stream-target.ts';
import { eventStreamQuerySchema, serveEvents, serveWatch } from './watch.ts';

/** The handler for a WebSocket. `abandon` runs if it never opens. */
export interface Prepared {
  serve(socket: Socket): Promise<void> | void;
  abandon?(): void;
  /** The largest message that the client may send. */
  readonly maxMessageBytes: number;
}

/** The message size limit for queries and listen-only clients. */
const questionMaxBytes = 64 * 1024;
/** For cell reports. The largest lists 2,000 containers. */
const reportMaxBytes = 1024 * 1024;
/** The message size limit for data sent to a container or host, such as terminal input or a release. */
const inputMaxBytes = 16 * 1024 * 1024;

type Query = Readonly<Record<string, string | string[]>>;

/** Whether the path is for cells only. */
const isForCells = ({ pathname }: URL): boolean =>
  pathname === cellLinkPath || pathname === cellImagePath || pathname.startsWith(cellStreamPath);

const urlOf = (request: IncomingMessage): URL => new URL(request.url ?? '/', 'http://skep');

/** Identifies the caller. Throws if they are unauthorized or the request is not a WebSocket upgrade. */
export function callerOfSocket(
  options: ApiOptions,
  request: IncomingMessage,
): { readonly caller: Caller; readonly isCell: boolean } {
  refuseBrowsers(request);
  const isCell = isForCells(urlOf(request));
  refuseUnsupported(isCell ? 'this host' : 'this client', releaseOf(request));
  const caller = { ...options.identify(request), requestId: assignRequestId(request) };
  // Application-scoped users are checked later, by `limitedSocket`.
  authorizeLimited(caller, isCell ? 'cell' : 'read');
  refuseNoWebSocket(request);
  return { caller, isCell };
}

/** Throws if the request is rejected. */
export async function prepareSocket(
  whole: ApiOptions,
  views: ViewHub,
  request: IncomingMessage,
  caller: Caller,
  signal: AbortSignal,
): Promise<Prepared> {
  signal.throwIfAborted();
  const url = urlOf(request);
  const notReady = whole.ready();
  if (notReady !== undefined) throw starting(whole.server, notReady);
  const { context: options, query } = await limitedSocket(whole, url.pathname, queryOf(url), caller, signal);
  switch (url.pathname) {
    case socketPaths.watch: {
      const checked = validate(watchQuerySchema, query, 'query');
      await currentState(options, signal);
      return listening((socket) => serveWatch(options, checked, socket, caller));
    }
    case socketPaths.events: {
      const checked = validate(eventStreamQuerySchema, query, 'query');
      await currentState(options, signal);
      return listening((socket) => serveEvents(options, checked, socket, caller));
    }
    case socketPaths.view:
      return prepareView(options, views, query, signal);
    case socketPaths.streams:
      return prepareStream(options, query, caller, signal);
    case socketPaths.logs: {
      const { prepareLogs } = await import('../logs/serve-logs.ts');
      const serve = prepareLogs(options, query);
      await currentState(options, signal);
      return listening(serve);
    }
    case socketPaths.push: {
      authorizeLimited(caller, 'change');
      const checked = validate(pushQuerySchema, query, 'query');
      return {
        serve: (socket) => servePush(options, checked, caller, socket),
        maxMessageBytes: wireMaxBytes,
      };
    }
    case socketPaths.volumeExport:
      return listening(await prepareExport(options, query, caller, signal));
    case socketPaths.volumeDownload:
      return listening(prepareDownload(options, query, caller));
    case socketPaths.volumeImport:
      return { serve: await prepareImport(options, query, caller, signal), maxMessageBytes: reportMaxBytes };
    case cellImagePath: {
      const checked = validate(copyQuerySchema, query, 'query');
      authorizeCell(caller, checked.cell);
      return { serve: (socket) => serveCopy(options, checked, socket), maxMessageBytes: reportMaxBytes };
    }
    case cellLinkPath: {
      const { cell: cellId } = validate(cellLinkQuerySchema, query, 'query');
      authorizeCell(caller, cellId);
      const hasUnknownRelease = releaseOf(request) === undefined;
      return {
        serve: (socket) => options.dispatcher.serve(cellId, socket, { hasUnknownRelease }),
        maxMessageBytes: reportMaxBytes,
      };
    }
  }
  if (url.pathname.startsWith(cellStreamPath)) return prepareCellStream(options, url, caller);
  throw new SkepError('ResourceNotFound', `no WebSocket endpoint at ${url.pathname}`);
}

function prepareCellStream(options: Pick<ApiOptions, 'dispatcher'>, url: URL, caller: Caller): Prepared {
  const streamId = validate(
    z.string().regex(/^[a-zA-Z0-9_-]{1,128}$/),
    url.pathname.slice(cellStreamPath.length),
    'stream id',
  );
  const cellId = caller.how === 'certificate' ? caller.name : undefined;
  return {
    serve: (socket) => options.dispatcher.acceptStream(streamId, socket, cellId),
    maxMessageBytes: inputMaxBytes,
  };
}

const listening = (serve: Prepared['serve']): Prepared => ({ serve, maxMessageBytes: questionMaxBytes });

/** Throws `InvalidRequest` unless this is a WebSocket version 13 upgrade. */
function refuseNoWebSocket({ method, headers }: IncomingMessage): void {
  const version = headers['sec-websocket-version'];
  const isKey = /^[+/0-9A-Za-z]{22}==$/.test(headers['sec-websocket-key'] ?? '');
  if (method === 'GET' && headers.upgrade?.toLowerCase() === 'websocket' && version === '13' && isKey) return;
  throw new SkepError('InvalidRequest', 'invalid upgrade request: expected WebSocket version 13', {
    hint: 'send GET with "upgrade: websocket", "sec-websocket-version: 13" and a "sec-websocket-key"',
  });
}

/** Reserves a slot before the upgrade, so a view over the limit is rejected with a reason. */
async function prepareView(
  options: ApiOptions,
  views: ViewHub,
  query: Query,
  signal: AbortSignal,
): Promise<Prepared> {
  validate(z.strictObject({}), query, 'query');
  await currentState(options, signal);
  const leave = views.enter();
  return { ...listening((socket) => serveView(options, views, socket).finally(leave)), abandon: leave };
}

const endReportedMs = 2_000;

/**
 * Returns a callback that marks a failed task as seen when its log is read. A no-op for viewers, who may not change
 * anything.
 */
function seeing(options: ApiOptions, { kind, task, target }: StreamQuery, who: Caller): () => Promise<void> {
  if (kind !== 'logs' || !task || !may(who, 'change')) return () => Promise.resolve();
  const call = { actor: who.actor, signal: new AbortController().signal };
  return () => noteSeen(options, target, call);
}

/** Opens the stream on the cell before accepting the client's upgrade. */
async function prepareStream(
  options: ApiOptions,
  query: Query,
  who: Caller,
  signal: AbortSignal,
): Promise<Prepared> {
  const { arg } = query;
  const lists = typeof arg === 'string' ? { ...query, arg: [arg] } : query;
  const checked = validate(streamQuerySchema, lists, 'query');
  authorizeLimited(who, streamRights[checked.kind]);
  if (checked.kind === 'console' && checked.cell !== undefined) authorizeHostShell(who);
  const state = await currentState(options, signal);
  const seen = seeing(options, checked, who);
  void seen();
  const caller = { actor: who.actor, server: options.server, mayEnterHost: mayEnterHost(who) };
  const chosen = withChosenInstance(state, checked);
  const { cellId, request } = streamTarget(state, chosen, options.clock.now(), caller);
  if (request.kind === 'upgrade')
    await noteUpgrade(options, cellId, request.action, {
      actor: who.actor,
      requestId: who.requestId,
      signal,
    });
  const open = async (asked: StreamRequest, arg: string[], inner: AbortSignal): Promise<Socket> => {
    const cellSocket = await options.dispatcher.openStream(cellId, asked, { signal: inner });
    await tellEntered(
      options,
      { ...chosen, arg },
      { actor: who.actor, requestId: who.requestId, signal: inner },
    );
    return cellSocket;
  };
  if ((checked.argsFollow || checked.processFollows) && request.kind === 'exec') {
    const openWith = (process: ExecProcess, inner: AbortSignal) =>
      open({ ...request, ...process }, process.args, inner);
    return {
      serve: (socket) => serveWithArguments(options, socket, openWith),
      maxMessageBytes: inputMaxBytes,
    };
  }
  const cellSocket = await open(request, checked.arg, signal);
  return {
    serve: async (socket) => {
      await connectSockets(socket, cellSocket, options.log);
      // A user who followed the log to the end has seen the outcome, but the cell reports it slightly later.
      if (checked.follow) options.clock.after(endReportedMs, () => void seen());
    },
    abandon: () => cellSocket.close(1001, 'the client disconnected'),
    maxMessageBytes: streamRights[checked.kind] === 'read' ? questionMaxBytes : inputMaxBytes,
  };
}

/** Event message for each action, or undefined if the action is not logged. */
const upgradeMessages: Readonly<Record<UpgradeAction, string | undefined>> = {
  install: 'is installing another Skep version',
  rollback: 'is rolling back to the previous Skep version',
  check: 'is checking whether it can install another Skep version',
  last: undefined,
};

/** Records who is upgrading a host before the upgrade starts. */
async function noteUpgrade(
  options: ApiOptions,
  cellId: CellId,
  action: UpgradeAction,
  call: Call,
): Promise<void> {
  const message = upgradeMessages[action];
  if (message === undefined) return;
  const line = putEvent(options, call, { type: 'cell.upgrading', subject: cellId, message, cellId });
  await write(options, call, [], () => ({ puts: [line], result: undefined }));
}

/** A parameter that appears several times becomes a list. */
function queryOf(url: URL): Query {
  const query: Record<string, string | string[]> = {};
  for (const name of new Set(url.searchParams.keys())) {
    const values = url.searchParams.getAll(name);
    query[name] = values.length === 1 ? (values[0] ?? '') : values;
  }
  return query;
}
