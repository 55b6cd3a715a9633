/** A console stream that reconnects through any responsive server until the program exits or the user detaches. */

import { cellOfConsole } from '../api/cells/console-shapes.ts';
import type { Control } from '../api/cells/stream-frames.ts';
import { type Clock, closeOnAbort, withDeadline } from '../base/clock.ts';
import { backoffMs } from '../base/core/backoff.ts';
import { type ErrorCode, errorFromBody, messageOf, SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Socket } from '../base/socket.ts';
import { readStream, sendControl, sendInput } from '../client/stream.ts';
import type { StreamOptions } from '../client/urls.ts';
import type { CellId, ProcessGuid } from '../model/ids.ts';
import type { ClusterConnection } from './connection.ts';
import { instanceNamed, problemText } from './core/actions/subject.ts';
import type { ConsoleRequest } from './core/page.ts';
import type { Size } from './core/screen/key.ts';

const retry = { firstMs: 300, maxMs: 5_000 };
/** If the cell does not open the stream in time, the attempt is retried, possibly through another server. */
const openDeadlineMs = 15_000;
/** Transient errors worth retrying, unlike a container without a shell. */
const passing: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['Unavailable', 'Timeout', 'Busy']);

export interface ConsoleLinkOptions {
  readonly connection: ClusterConnection;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly request: ConsoleRequest;
  /** The current terminal size. */
  size(): Size;
  /** Awaited before reading more, to apply backpressure. */
  onOutput(bytes: Uint8Array): Promise<void>;
  /** The stream has opened. If `resumed`, a full repaint follows, drawn for `size`. */
  onOpen(resumed: boolean, size: Size | undefined): void;
  /** The cell has received the input up to this offset. */
  onInputAck(offset: number): void;
  /** Another client set the session's terminal size. */
  onSize(size: Size): void;
  onNotice(message: string): void;
  /** The stream is disconnected and will be retried. */
  onLost(message: string): void;
}

export interface ConsoleEnd {
  /** The exit code, or undefined if the program did not exit on its own. */
  readonly code: number | undefined;
  /** The program exited successfully, as a shell does after `exit`. */
  readonly isLeft: boolean;
  /** Explains why the console ended. */
  readonly message: string;
}

/** A pane's connection to a console on a cell or to a local command. */
export interface PaneLink {
  readonly cell: string;
  readonly session: string | undefined;
  readonly isOpen: boolean;
  run(signal: AbortSignal): Promise<ConsoleEnd | undefined>;
  retryNow(): void;
  send(bytes: Uint8Array): Promise<void>;
  control(message: Control): Promise<void>;
}

export class ConsoleLink implements PaneLink {
  readonly #options: ConsoleLinkOptions;
  #socket: Socket | undefined;
  #session: string | undefined;
  #retryNow: (() => void) | undefined;

  constructor(options: ConsoleLinkOptions) {
    this.#options = options;
    this.#session = options.request.session;
  }

  /** The cell that hosts the session, or '' until it is known. */
  get cell(): string {
    return this.#session === undefined ? '' : cellOfConsole(this.#session);
  }
  get session(): string | undefined {
    return this.#session;
  }
  get isOpen(): boolean {
    return this.#socket !== undefined;
  }

  /** Runs until the program exits or a permanent error occurs. Aborting only detaches, and returns undefined. */
  async run(signal: AbortSignal): Promise<ConsoleEnd | undefined> {
    const { clock, connection, rng, onLost } = this.#options;
    for (let failures = 1; !signal.aborted; failures += 1) {
      const openedAt = clock.monotonic();
      try {
        return await this.#once(signal);
      } catch (error) {
        if (signal.aborted) return undefined;
        const known = error instanceof SkepError ? error : new SkepError('Internal', messageOf(error));
        if (!passing.has(known.code))
          return { code: undefined, isLeft: false, message: await this.#explained(known, signal) };
        if (clock.monotonic() - openedAt > retry.maxMs) failures = 1;
        connection.suspect();
        onLost(`${known.message}; retrying`);
        await this.#pause(backoffMs(retry, failures, rng), signal);
      }
    }
    return undefined;
  }

  /** Skips the current retry delay. */
  retryNow(): void {
    this.#retryNow?.();
  }

  /** Sends input and resolves once it is written. Rejects with `Unavailable` while disconnected. */
  send(bytes: Uint8Array): Promise<void> {
    return this.#socket === undefined ? this.#refused() : sendInput(this.#socket, bytes);
  }

  /** Sends a control message to the cell. Rejects with `Unavailable` while disconnected. */
  control(message: Control): Promise<void> {
    return this.#socket === undefined ? this.#refused() : sendControl(this.#socket, message);
  }

  #refused(): Promise<never> {
    return Promise.reject(new SkepError('Unavailable', 'the console is not connected'));
  }

  async #pause(ms: number, signal: AbortSignal): Promise<void> {
    const now = new AbortController();
    this.#retryNow = () => now.abort();
    await this.#options.connection.change(ms, AbortSignal.any([signal, now.signal]));
    this.#retryNow = undefined;
  }

  async #once(signal: AbortSignal): Promise<ConsoleEnd> {
    const { clock, connection } = this.#options;
    const late = (): SkepError =>
      new SkepError('Timeout', 'timed out waiting for the host to open the console');
    const socket = await withDeadline(clock, openDeadlineMs, signal, late, (inner) =>
      connection.client.openStream(this.#query(), { signal: inner }),
    );
    const close = closeOnAbort(signal, () => socket.close());
    try {
      for await (const message of readStream(socket)) {
        if (message.kind === 'data') await this.#options.onOutput(message.payload);
        else {
          const end = this.#heard(message.control, socket);
          if (end !== undefined) return end;
        }
      }
      const { code, reason } = await socket.closed;
      throw new SkepError('Unavailable', `the connection was lost: ${reason || `code ${code}`}`);
    } finally {
      this.#socket = undefined;
      close();
    }
  }

  #query(): StreamOptions {
    const { request, size } = this.#options;
    const task = request.task === true ? { task: true } : {};
    if (request.kind === 'attach') return { kind: 'attach', target: request.target, ...task };
    if (this.#session !== undefined)
      return { kind: 'console', session: this.#session, watch: request.watch === true, ...size() };
    if (request.host === true) return { kind: 'console', cell: request.target as CellId, ...size() };
    return { kind: 'console', target: request.target, ...task, arg: [...(request.args ?? [])], ...size() };
  }

  #heard(control: Control, socket: Socket): ConsoleEnd | undefined {
    const { onOpen, onInputAck, onSize, onNotice } = this.#options;
    switch (control.kind) {
      case 'opened':
        this.#socket = socket;
        this.#session = control.session ?? this.#session;
        onOpen(control.resumed === true, control.size);
        return undefined;
      case 'inputAck':
        onInputAck(control.offset);
        return undefined;
      case 'resize':
        onSize(control.size);
        return undefined;
      case 'notice':
        onNotice(control.message);
        return undefined;
      case 'exit':
        return {
          code: control.code,
          isLeft: control.code === 0 && (control.reason ?? '') === '',
          message: endMessage(control.code, control.reason),
        };
      case 'error':
        throw errorFromBody(control);
      default:
        // The remaining message kinds are sent only by clients.
        return undefined;
    }
  }

  async #explained({ code, message, hint }: SkepError, signal: AbortSignal): Promise<string> {
    if (code !== 'ResourceNotFound' || this.#session === undefined) return problemText({ message, hint });
    const { target } = this.#options.request;
    const cell = await this.#cellNow(signal);
    return cell === undefined || cell === this.cell
      ? 'this console was closed, or expired after being detached for 10 minutes'
      : `${target} moved to ${cell}`;
  }

  /** Looks up the instance's current cell. */
  async #cellNow(signal: AbortSignal): Promise<string | undefined> {
    const { connection, request } = this.#options;
    const subject =
      request.task === true || request.host === true ? undefined : instanceNamed(request.target);
    if (subject === undefined) return undefined;
    const { guid, index } = subject;
    const query = { guid: guid as ProcessGuid, index };
    try {
      const { rows } = await connection.client.call(
        'listInstances',
        { query },
        { signal, deadlineMs: 3_000 },
      );
      return rows[0]?.cellId;
    } catch {
      // Best effort: this only adds detail to the error message.
      return undefined;
    }
  }
}

function endMessage(code: number | undefined, reason: string | undefined): string {
  const how = code === undefined ? 'exited' : `exited ${code}`;
  return reason === undefined || reason === '' ? how : `${how}: ${reason}`;
}
