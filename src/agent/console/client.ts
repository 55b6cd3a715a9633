/**
 * One client of a console, with the output that it still has to receive. If the client is too slow, it skips output and
 * then gets the current screen.
 */
import { type Control, packFrame } from '../../api/cells/stream-frames.ts';
import type { Socket } from '../../base/socket.ts';
import type { InputCursor } from '../core/input-offsets.ts';
import type { TerminalSize } from '../runtime.ts';

/** The amount of queued output above which the program is throttled. */
const highWaterBytes = 256 * 1024;

export interface ConsoleClientOptions {
  readonly socket: Socket;
  readonly isWatching: boolean;
  /** The user's name, as recorded in the event log. */
  readonly by: string;
  /** Undefined if the client did not report a size. */
  readonly size: TerminalSize | undefined;
}

export class ConsoleClient {
  readonly socket: Socket;
  readonly isWatching: boolean;
  readonly by: string;
  size: TerminalSize | undefined;
  /** The client has skipped output, and gets a fresh screen once its queue drains. */
  isBehind = false;
  /** Whether a read-only client has been notified that it cannot type. */
  isToldToWatch = false;
  /** Undefined if this client does not resend input or expect acknowledgements. */
  cursor: InputCursor | undefined;
  #isAckPending = false;
  readonly #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #isSending = false;
  #hasEnded = false;
  #idle: (() => void)[] = [];

  constructor({ socket, isWatching, by, size }: ConsoleClientOptions) {
    this.socket = socket;
    this.isWatching = isWatching;
    this.by = by;
    this.size = size;
    void socket.closed.then(() => this.#end());
  }

  /** Sends output of the program. A client that skips output gets nothing. */
  output(data: Uint8Array): void {
    if (!this.isBehind) this.#push(packFrame('stdout', data));
  }

  /** Sends the whole screen. */
  paint(data: Uint8Array): void {
    this.isBehind = false;
    this.#push(packFrame('stdout', data));
  }

  control(message: Control): void {
    this.#push(packFrame('control', new TextEncoder().encode(JSON.stringify(message))));
  }

  /** Acknowledgements are cumulative, so at most one waits for a slow client. */
  acknowledge(cursor: InputCursor): void {
    if (this.#isAckPending) return;
    this.#isAckPending = true;
    void this.drained().then(() => {
      this.#isAckPending = false;
      this.control({ kind: 'inputAck', offset: cursor.offset });
    });
  }

  /** Notifies the client that its input cannot be resumed, and disconnects it. */
  rejectInput(): void {
    const message = 'cannot resume sending input to this console after reconnecting';
    this.control({ kind: 'error', code: 'InvalidRequest', message, hint: 'open a new console' });
    void this.drained().then(() => this.socket.close(1008, message));
  }

  /** Whether enough output is queued that the program should be throttled. */
  get isSlow(): boolean {
    return this.#queuedBytes > highWaterBytes;
  }

  /** Resolves when the client has received everything, or has disconnected. */
  drained(): Promise<void> {
    if (!this.#isSending || this.#hasEnded) return Promise.resolve();
    return new Promise((resolve) => this.#idle.push(resolve));
  }

  #push(frame: Uint8Array): void {
    if (this.#hasEnded) return;
    this.#queue.push(frame);
    this.#queuedBytes += frame.length;
    if (this.#isSending) return;
    this.#isSending = true;
    // A failed send means that the client has disconnected.
    this.#sendAll().catch(() => this.#end());
  }

  async #sendAll(): Promise<void> {
    for (let frame = this.#queue.shift(); frame !== undefined; frame = this.#queue.shift()) {
      await this.socket.send(frame);
      this.#queuedBytes -= frame.length;
    }
    this.#isSending = false;
    this.#wake();
  }

  #end(): void {
    this.#hasEnded = true;
    this.#queue.length = 0;
    this.#queuedBytes = 0;
    this.#wake();
  }

  #wake(): void {
    for (const resolve of this.#idle.splice(0)) resolve();
  }
}
