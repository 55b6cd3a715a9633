/** Connects two sockets, so that a stream can pass through the server. */
import { type ExecProcess, execProcessSchema } from '../api/cells/exec-process.ts';
import { packFrame } from '../api/cells/stream-frames.ts';
import type { StreamQuery } from '../api/endpoints.ts';
import { validate } from '../api/validation.ts';
import { free } from '../base/buffers.ts';
import { withDeadline } from '../base/clock.ts';
import { errorBodyOf, messageOf, SkepError } from '../base/core/errors.ts';
import { parseJson } from '../base/core/read-json.ts';
import type { Log } from '../base/log.ts';
import type { Socket } from '../base/socket.ts';
import { defaults } from '../model/defaults.ts';
import type { ApiContext, Call } from './context.ts';
import { RecentForwards } from './copy-forward.ts';
import { putEvent, write } from './write.ts';

/**
 * Relays messages both ways until one end closes, then closes the other with the same code and reason. Reads the next
 * message only after the last one was accepted, so a slow end only slows its own stream.
 */
export async function connectSockets(client: Socket, cell: Socket, log: Log): Promise<void> {
  await Promise.all([pass(client, cell, log), pass(cell, client, log)]);
}

async function pass(from: Socket, to: Socket, log: Log): Promise<void> {
  try {
    for await (const message of from.messages) {
      await to.send(message);
      if (typeof message !== 'string') free(message);
    }
    const { code, reason } = await from.closed;
    to.close(code, reason);
  } catch (error) {
    // The receiver disconnected while a message was in flight.
    if (!(error instanceof SkepError)) log.error('stream.failed', { reason: messageOf(error) });
    const { code, reason } = await endOf(to, error);
    from.close(code, reason);
  }
}

/** How the connection of the receiver ended. */
function endOf(socket: Socket, error: unknown): Promise<{ code: number; reason: string }> {
  socket.close(1011, messageOf(error));
  return socket.closed;
}

// Exec arguments that are too long for a URL arrive as the first message. The cell is only contacted after that, so its
// errors are sent as a frame.

/** Never throws. `open` opens the stream to the cell. */
export async function serveWithArguments(
  { clock, log }: Pick<ApiContext, 'clock' | 'log'>,
  socket: Socket,
  open: (process: ExecProcess, signal: AbortSignal) => Promise<Socket>,
): Promise<void> {
  const gone = new AbortController();
  void socket.closed.then(() => gone.abort(new SkepError('Cancelled', 'the client disconnected')));
  const late = (): SkepError =>
    new SkepError(
      'Timeout',
      `timed out after ${defaults.apiDeadlineMs / 1_000} s waiting for the command arguments`,
    );
  let cell: Socket;
  try {
    const process = await withDeadline(clock, defaults.apiDeadlineMs, gone.signal, late, () =>
      processOf(socket),
    );
    cell = await open(process, gone.signal);
  } catch (error) {
    const { code, message, hint } = errorBodyOf(error);
    const frame = JSON.stringify({ kind: 'error', code, message, hint });
    await socket.send(packFrame('control', new TextEncoder().encode(frame))).catch(() => undefined);
    return socket.close(1000, 'the stream was rejected');
  }
  await connectSockets(socket, cell, log);
}

async function processOf(socket: Socket): Promise<ExecProcess> {
  const { value } = await socket.messages[Symbol.asyncIterator]().next();
  const sent = typeof value === 'string' ? parseJson(value) : undefined;
  if (typeof sent === 'object' && !Array.isArray(sent)) return validate(execProcessSchema, sent, 'arguments');
  return { args: validate(execProcessSchema.shape.args, sent, 'arguments') };
}

/** Returns undefined for streams that do not access a container, and for consoles, which the cell reports itself. */
function enteredText({ kind, arg, path = '', port }: StreamQuery): string | undefined {
  const quoted = (value: unknown): string => JSON.stringify(value).slice(0, 300);
  const texts: Partial<Record<StreamQuery['kind'], string>> = {
    attach: 'requested to attach to the container',
    exec: `requested to run ${quoted(arg)} in the container`,
    copyIn: `requested to copy files to ${quoted(path)} in the container`,
    copyOut: `requested to copy ${quoted(path)} from the container`,
    forward: `requested to forward connections to port ${port}`,
  };
  return texts[kind];
}

/** The recent forwards, tracked separately for each server. */
const recentForwards = new WeakMap<ApiContext, RecentForwards>();

/**
 * Records container access in the event log before the cell responds, so the request may still be rejected. A failed
 * write is only logged, because consoles must work without a quorum.
 */
export async function tellEntered(context: ApiContext, query: StreamQuery, call: Call): Promise<void> {
  const message = enteredText(query);
  if (message === undefined) return;
  const recent = recentForwards.get(context) ?? new RecentForwards();
  recentForwards.set(context, recent);
  const key = `${call.actor} ${query.target} ${query.port}`;
  if (query.kind === 'forward') {
    // Each `skep forward` begins with a check, and gets an event of its own.
    if (query.check === true) recent.forget(key);
    if (!recent.isNew(key, context.clock.monotonic())) return;
  }
  try {
    const event = putEvent(context, call, {
      type: 'console.entered',
      subject: query.target,
      message: query.sidecar === undefined ? message : `in sidecar ${query.sidecar}: ${message}`,
    });
    await write(context, call, [], () => ({ puts: [event], result: undefined }));
  } catch (error) {
    recent.forget(key);
    context.log.warn('api.journal_failed', {
      subject: query.target,
      by: call.actor,
      reason: messageOf(error),
    });
  }
}
