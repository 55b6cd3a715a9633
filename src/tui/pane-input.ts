/**
 * The input queue of a console. Bytes stay here until the cell acknowledges them, and are resent after a reconnect.
 * If input may have been lost, the queue pauses: the rest of a command must never run without its middle.
 */

import type { Control } from '../api/cells/stream-frames.ts';
import { type Rng, randomName } from '../base/core/rng.ts';
import type { PaneView } from './core/consoles/workspace.ts';
import type { Size } from './core/screen/key.ts';

// A pane's terminal emulator: consoles.ts writes to it and the workspace draws it. Implemented with xterm in
// terminal/emulator.ts.

export interface PaneEmulator extends PaneView {
  /** Writes arbitrary program output. Resolves when ready for more, which is immediately until 256 KiB are buffered. */
  write(data: Uint8Array): Promise<void>;
  /** Resizes the screen, to at least one cell. */
  resize(size: Size): void;
  /** Clears the screen and scrollback before a repaint. */
  reset(): void;
  /** The title set by the program, or ''. At most 512 bytes, without control characters. */
  readonly title: string;
  /** Whether the program enabled bracketed paste mode. */
  readonly bracketedPaste: boolean;
  /** Whether the program enabled application mode for the arrow keys. */
  readonly applicationCursor: boolean;
  readonly cursorRow: number;
  /** Scrollback and screen as lines, oldest first. */
  text(): readonly string[];
  /** Disposes of the emulator. It must not be used afterwards. */
  close(): void;
}

export interface PaneEmulatorOptions {
  readonly size: Size;
  /** Treats a line feed as CRLF, for programs that run without a TTY. */
  readonly convertsNewlines: boolean;
  /** Receives the terminal's replies to program queries, such as the cursor position. */
  onAnswer(answer: string): void;
  onBell(): void;
  /** Called when the screen may have changed. */
  onChange(): void;
}

export type CreatePaneEmulator = (options: PaneEmulatorOptions) => PaneEmulator;

/** A larger paste is rejected entirely. */
const waitingMaxBytes = 16 * 1024 * 1024;
/** Chunk size for sending, which limits how much a stalled reader holds up. */
const pieceBytes = 8 * 1024;

interface PaneInputOptions {
  readonly rng: Rng;
  /** Resolves when the connection has taken the bytes; rejects when it is lost. */
  send(bytes: Uint8Array): Promise<void>;
  control(message: Control): Promise<void>;
  /** `waitingBytes` has decreased. */
  onProgress(): void;
}

interface Connection {
  hasSentOffset: boolean;
  isSending: boolean;
}

export class PaneInput {
  readonly #options: PaneInputOptions;
  readonly #writer: string;
  #unsent: Uint8Array[] = [];
  #unacknowledged: Uint8Array[] = [];
  /** The offset of the first byte that is still queued. */
  #offset = 0;
  #waitingBytes = 0;
  #connection: Connection | undefined;
  #isPaused = false;

  constructor(options: PaneInputOptions) {
    this.#options = options;
    this.#writer = randomName(options.rng);
  }

  /** Bytes that are not known to have arrived. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Set while new input is discarded, until `resume`. */
  get warning(): string | undefined {
    return this.#isPaused
      ? 'input paused: the 16 MiB input buffer is full, so further input was discarded'
      : undefined;
  }

  /** Returns false if the bytes were discarded; `warning` says why. */
  push(bytes: Uint8Array): boolean {
    if (this.#waitingBytes + bytes.length > waitingMaxBytes) this.#isPaused = true;
    if (this.#isPaused) return false;

    for (let at = 0; at < bytes.length; at += pieceBytes)
      this.#unsent.push(bytes.subarray(at, at + pieceBytes));
    this.#waitingBytes += bytes.length;
    this.#flush();
    return true;
  }

  /** The user has confirmed the warning. */
  resume(): void {
    this.#isPaused = false;
  }

  connect(): void {
    this.#connection = { hasSentOffset: false, isSending: false };
    this.#flush();
  }

  /** Requeues unacknowledged input. */
  disconnect(): void {
    this.#connection = undefined;
    this.#unsent = [...this.#unacknowledged.splice(0), ...this.#unsent];
  }

  /** Frees the input up to this offset. */
  acknowledge(offset: number): void {
    let count = 0;
    for (const { length } of this.#unacknowledged) {
      if (this.#offset + length > offset) break;
      this.#offset += length;
      this.#waitingBytes -= length;
      count += 1;
    }
    this.#unacknowledged.splice(0, count);
    this.#options.onProgress();
  }

  /** Discards everything, so that no input reaches a later session. */
  reset(): void {
    this.#connection = undefined;
    this.#unsent = [];
    this.#unacknowledged = [];
    this.#offset = 0;
    this.#waitingBytes = 0;
    this.#isPaused = false;
  }

  #flush(): void {
    const connection = this.#connection;
    if (connection === undefined || connection.isSending || this.#unsent.length === 0) return;
    connection.isSending = true;
    // A failed send means that the connection is lost. Its reader notices that too, and calls `disconnect`.
    this.#sendAll(connection).catch(() => undefined);
  }

  async #sendAll(connection: Connection): Promise<void> {
    if (!connection.hasSentOffset) {
      connection.hasSentOffset = true;
      await this.#options.control({ kind: 'inputFrom', writer: this.#writer, offset: this.#offset });
    }

    while (this.#connection === connection) {
      const piece = this.#unsent.shift();
      if (piece === undefined) break;
      this.#unacknowledged.push(piece);
      await this.#options.send(piece);
    }
    connection.isSending = false;
  }
}
