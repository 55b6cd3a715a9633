/**
 * Serves the streams that a server asks for: logs, consoles, metrics and more. For each one the cell opens another
 * connection to that server.
 */

import type { CallbackAnswer, CallbackRequest } from '../../api/cells/callback-shapes.ts';
import { cellStreamPath, type StreamRequest } from '../../api/cells/cell-protocol.ts';
import type { CopyForwardRequest } from '../../api/cells/copy-forward.ts';
import type { LogEnd } from '../../api/cells/log-end.ts';
import type { Prepared, PrepareRequest } from '../../api/cells/preparation.ts';
import { controlSchema, packFrame, unpackFrame } from '../../api/cells/stream-frames.ts';
import type { CellDoctor, Check } from '../../api/status/doctor-shapes.ts';
import type { VolumeAsk } from '../../api/volumes/volume-asks.ts';
import type { InstanceActivity } from '../../api/workloads/instance-activity.ts';
import { type Clock, pause, whenAborted, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { Dial, Socket } from '../../base/socket.ts';
import type { Container } from '../core/container.ts';
import { hiddenError } from '../core/start-error.ts';
import type { HostInspector, Witness } from '../host.ts';
import { type PulledImages } from '../images/pulled-images.ts';
import { drain, sendControl, sendData, sendError } from '../links/send.ts';
import type {
  ConsoleRequest,
  LogsRequest,
  StatsRequest,
  StreamService,
  UpgradeRequest,
} from '../links/stream-service.ts';
import { type StreamTarget, target } from '../links/stream-target.ts';
import { serveSinkTest } from '../log-sinks/follow.ts';
import type { CellLogs } from '../logs/cell-logs.ts';
import { shownLines } from '../logs/shown-lines.ts';
import { answerReboot, type RebootParts } from '../reboots.ts';
import type { ProcessStream, Runtime } from '../runtime.ts';
import type { CellSecrets } from '../secrets/cell-secrets.ts';
import { type ServerRole, serveOrder } from '../server-role.ts';
import type { Pauses } from '../volumes/pauses.ts';
import { answerAboutImages } from './serve-image.ts';
import { answerAboutNetwork, type NetworkParts } from './serve-network.ts';
import { untilEnded } from './until-ended.ts';

const dialDeadlineMs = 5_000;
/** Grace period between SIGHUP and SIGKILL after a process's client disconnects. */
const hangUpGraceMs = 2_000;
/** Concurrent streams beyond this limit are rejected. */
const maxStreams = 256;

export interface StreamsOptions extends RebootParts, NetworkParts {
  readonly runtime: Runtime;
  readonly pauses: Pick<Pauses, 'startWhenResumed'>;
  readonly dial: Dial;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  readonly stats: StreamService<StatsRequest>;
  readonly consoles: StreamService<ConsoleRequest>;
  readonly secrets: Pick<CellSecrets, 'logHider' | 'errorHider'>;
  readonly logs?: CellLogs | undefined;
  readonly upgrades: StreamService<UpgradeRequest>;
  readonly images?: StreamService<Extract<StreamRequest, { kind: 'imageCopy' }>> | undefined;
  readonly pruneImages?: PulledImages['prune'];
  readonly logSearch?: StreamService<Extract<StreamRequest, { kind: 'logSearch' }>> | undefined;
  readonly volumes?: StreamService<VolumeAsk> | undefined;
  copyForward?(): Promise<StreamService<CopyForwardRequest>>;
  /** Absent when this host cannot be a server. */
  readonly serverRole?: ServerRole | undefined;
  /** Runs the `skep doctor` checks on this host. */
  readonly doctor?: (() => Promise<readonly Check[]>) | undefined;
  readonly inspector?: HostInspector | undefined;
  readonly witness?: Witness | undefined;
  /** The logs of tasks that have no container. */
  readonly outputs?: { outputOf(attempt: string): StreamService<LogsRequest> | undefined };
  callback?(request: CallbackRequest, signal: AbortSignal): Promise<CallbackAnswer>;
  prepare?(request: PrepareRequest, signal: AbortSignal): Promise<Prepared>;
  readonly cellId: string;
  find(query: StreamTarget, previous: boolean): Container | undefined;
  /** Returns undefined unless `instanceGuid` identifies an attempt of an interactive task. */
  clientOf?(instanceGuid: string): { join(signal: AbortSignal): Promise<ProcessStream> } | undefined;
  /** Returns the cell's own details about a container's exit, which supplement the engine's. */
  endOf(container: Container): LogEnd;
  /** Returns what the cell is doing with an instance, or undefined if the instance is unknown. */
  tell(instanceGuid: string, index: StreamTarget['index']): InstanceActivity | undefined;
}

export interface Streams {
  open(address: string, streamId: string, request: StreamRequest): void;
  readonly count: number;
}

export function serveStreams(options: StreamsOptions): Streams {
  const { clock, log, signal } = options;
  let count = 0;

  async function serve(address: string, streamId: string, request: StreamRequest): Promise<void> {
    const url = `ws://${address}${cellStreamPath}${encodeURIComponent(streamId)}`;
    const late = (): SkepError =>
      new SkepError('Unavailable', `timed out opening a stream to server ${address}`);
    const socket = await withDeadline(clock, dialDeadlineMs, signal, late, (inner) =>
      options.dial(url, { signal: inner }),
    );
    const ending = new AbortController();
    const ended = AbortSignal.any([signal, ending.signal]);
    void socket.closed.then(() => ending.abort());
    try {
      if (count > maxStreams)
        throw new SkepError('Busy', `this host has reached the limit of ${maxStreams} streams`);
      await serveKind(options, socket, request, ended);
    } catch (error) {
      // Mask secrets in the error, because reading a log can make the engine restart the log driver.
      const shown =
        request.kind === 'logs'
          ? hiddenError(error, options.secrets.errorHider(request.instanceGuid))
          : error;
      await sendError(socket, shown).catch(() => undefined);
    } finally {
      socket.close(1000, 'the stream has ended');
    }
  }

  return {
    open(address, streamId, request) {
      count += 1;
      serve(address, streamId, request)
        .catch((error: unknown) => log.warn('stream.failed', { server: address, reason: messageOf(error) }))
        .finally(() => {
          count -= 1;
        });
    },
    get count() {
      return count;
    },
  };
}

async function serveKind(
  options: StreamsOptions,
  socket: Socket,
  request: StreamRequest,
  signal: AbortSignal,
): Promise<void> {
  switch (request.kind) {
    case 'logs':
      return await (options.outputs?.outputOf(request.instanceGuid)?.serve(socket, request, signal) ??
        serveLogs(options, socket, target(options, request), request, signal));
    case 'logSearch':
      return await options.logSearch?.serve(socket, request, signal);
    case 'exec':
    case 'attach':
      return await serveProcess(options, socket, request, signal);
    case 'copyIn':
    case 'copyOut':
    case 'forward':
      return await (await options.copyForward?.())?.serve(socket, request, signal);
    case 'stats':
      return await options.stats.serve(socket, request, signal);
    case 'consoles':
    case 'console':
      if ('doing' in request && request.doing === true) return await serveDoing(options, socket, request);
      return await options.consoles.serve(socket, request, signal);
    case 'upgrade':
      return await options.upgrades.serve(socket, request, signal);
    case 'reboot':
      return await sendData(socket, await answerReboot(options, request));
    case 'serve':
    case 'deleteOldState':
      return await serveOrder(options.serverRole, options.log, socket, request);
    case 'doctor':
      return await serveDoctor(options, socket);
    case 'images':
    case 'removeImage':
    case 'login':
    case 'image':
    case 'imageNews':
      return await sendData(socket, await answerAboutImages(options.runtime, request, signal));
    case 'pruneImages':
      return await sendData(socket, await options.pruneImages?.(request.ids));
    case 'listeners':
    case 'address':
    case 'connections':
    case 'requests':
    case 'tryPorts':
    case 'arrivedTries':
      return await sendData(socket, await answerAboutNetwork(options, request, signal));
    case 'disks':
    case 'processes':
      return await sendData(socket, await inspectHost(options, request));
    case 'listening':
      return await serveListening(options, socket, request);
    case 'imageCopy':
      return await options.images?.serve(socket, request, signal);
    case 'volume':
      return await options.volumes?.serve(socket, request.ask, signal);
    case 'callback':
      return await sendData(socket, await options.callback?.(request, signal));
    case 'prepare':
      return await sendData(socket, await options.prepare?.(request, signal));
    case 'sinkTest':
      return await serveSinkTest(options, socket, request, signal);
    case 'unknown':
      throw new SkepError('InvalidRequest', `host ${options.cellId} does not support this request`, {
        hint: 'the host is running an older release than the server. To upgrade it: skep upgrade',
      });
  }
}

async function serveListening(options: StreamsOptions, socket: Socket, of: StreamTarget): Promise<void> {
  const container = options.find(of, false);
  const sight = container && options.witness?.see(container);
  await sendData(socket, { listens: sight === 'gone' ? undefined : sight?.listens });
}

async function serveDoctor({ doctor, cellId }: StreamsOptions, socket: Socket): Promise<void> {
  if (doctor === undefined) throw new SkepError('Unavailable', `host ${cellId} does not support diagnostics`);
  await sendData(socket, { cellId, checks: [...(await doctor())] } satisfies CellDoctor);
}

async function serveDoing(
  { tell, cellId }: StreamsOptions,
  socket: Socket,
  { instanceGuid = '', instance }: Extract<StreamRequest, { kind: 'consoles' }>,
): Promise<void> {
  const doing = tell(instanceGuid, instance);
  if (doing === undefined) {
    throw new SkepError('ResourceNotFound', `host ${cellId} has no record of this instance`);
  }
  await sendData(socket, doing);
}

type ProcessRequest = Extract<StreamRequest, { kind: 'exec' | 'attach' }>;

async function serveLogs(
  options: StreamsOptions,
  socket: Socket,
  container: Container,
  request: LogsRequest,
  signal: AbortSignal,
): Promise<void> {
  const hide = await options.secrets.logHider(container, signal);
  await sendControl(socket, { kind: 'opened', startedAt: container.startedAt });
  const { follow, tail, since } = request;
  const encoder = new TextEncoder();
  void drain(socket);
  for await (const { stream, ...frame } of shownLines(options, container, hide, {
    follow,
    tail,
    since,
    signal,
  })) {
    await socket.send(packFrame(stream, encoder.encode(JSON.stringify(frame))));
  }
  const ended = follow && !signal.aborted ? await untilEnded(options, container, signal) : container;
  // The error makes a following client reopen the log.
  if (signal.aborted || (follow && ended.state === 'running'))
    throw new SkepError(
      'Unavailable',
      `the agent or the container engine on ${options.cellId} is restarting`,
    );
  const end = ended.state === 'exited' ? endOf(options, ended) : undefined;
  // The code of a followed log is also the command's exit status.
  const code = follow ? end?.code : undefined;
  await sendControl(socket, { kind: 'exit', ...(code !== undefined && { code }), ...(end && { end }) });
}

function endOf(options: StreamsOptions, container: Container): LogEnd {
  const { exitCode, startedAt, finishedAt, oomKilled } = container;
  const ranMs = startedAt === undefined || finishedAt === undefined ? undefined : finishedAt - startedAt;
  return {
    cellId: options.cellId,
    at: finishedAt,
    ranMs,
    code: exitCode,
    ...(oomKilled ? { reason: 'out of memory' } : {}),
    ...options.endOf(container),
  };
}

async function serveProcess(
  options: StreamsOptions,
  socket: Socket,
  request: ProcessRequest,
  signal: AbortSignal,
): Promise<void> {
  const life = new AbortController();
  const process =
    request.kind === 'exec'
      ? await options.pauses.startWhenResumed(target(options, request).id, signal, () =>
          options.runtime.exec(target(options, request).id, { ...execOptions(request), signal: life.signal }),
        )
      : await (options.clientOf?.(request.instanceGuid)?.join(signal) ??
          options.runtime.attach(target(options, request).id, { stdin: request.stdin, signal: life.signal }));
  let hasEnded = false;
  try {
    await sendControl(socket, { kind: 'opened', ...(process.hasTerminal && { tty: true }) });
    pumpInput(socket, process).catch((error: unknown) =>
      options.log.debug('stream.input_ended', { reason: messageOf(error) }),
    );
    hasEnded = await Promise.race([pumpOutput(socket, process), whenAborted(signal).then(() => false)]);
    if (!hasEnded) return;
    const code = await process.exitCode;
    await sendControl(socket, code === undefined ? { kind: 'exit' } : { kind: 'exit', code });
  } finally {
    if (!hasEnded && request.kind === 'exec') await hangUp(options, process);
    life.abort();
  }
}

function execOptions(request: Extract<StreamRequest, { kind: 'exec' }>) {
  const { args, tty, stdin, user, size, env, dir } = request;
  return { args, tty, stdin, user, size, env, dir };
}

/** True when all output of the process has been sent. */
async function pumpOutput(socket: Socket, process: ProcessStream): Promise<boolean> {
  for await (const { stream, data } of process.output) await socket.send(packFrame(stream, data));
  return true;
}

/** Forwards client input in order, reading the next frame only after the process has accepted the previous one. */
async function pumpInput(socket: Socket, process: ProcessStream): Promise<void> {
  for await (const data of socket.messages) {
    const frame = typeof data === 'string' ? undefined : unpackFrame(data);
    if (frame?.channel === 'stdin') await process.write(frame.payload);
    if (frame?.channel === 'control') await control(socket, process, frame.payload);
  }
}

async function control(socket: Socket, process: ProcessStream, payload: Uint8Array): Promise<void> {
  const message = controlSchema.parse(JSON.parse(new TextDecoder().decode(payload)));
  if (message.kind === 'resize') await process.resize(message.size);
  if (message.kind === 'signal')
    await process.kill(message.name).catch((error: unknown) => {
      if (!(error instanceof SkepError)) throw error;
      // Notify the client, or Ctrl-C would fail silently.
      const { code, message: text, hint } = error;
      return sendControl(socket, {
        kind: 'notice',
        code,
        message: text,
        ...(hint !== undefined && { hint }),
      });
    });
  if (message.kind === 'endInput') process.endInput();
}

/** Handles a client disconnect like a terminal hangup: sends SIGHUP, then SIGKILL to the process and its children. */
async function hangUp(options: StreamsOptions, process: ProcessStream): Promise<void> {
  const ended = process.exitCode.then(
    () => undefined,
    () => undefined,
  );
  try {
    await process.kill('SIGHUP');
    const patience = new AbortController();
    await Promise.race([ended, pause(options.clock, hangUpGraceMs, patience.signal)]);
    patience.abort();
    await process.kill('SIGKILL');
  } catch (error) {
    options.log.debug('stream.hang_up_failed', { reason: messageOf(error) });
  }
}

async function inspectHost(
  { inspector, secrets }: StreamsOptions,
  request: Extract<StreamRequest, { kind: 'disks' | 'processes' }>,
) {
  if (inspector === undefined)
    throw new SkepError('Unavailable', 'this host cannot report disk usage or processes');
  if (request.kind === 'disks') return await inspector.disks(request.waitMs);

  const mask = (owner: string, text: string): string => secrets.errorHider(owner)(text);
  return { rows: await inspector.processes(request.withCommands ? mask : undefined) };
}
