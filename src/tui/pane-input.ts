/**
 * The input queue of a console. Bytes stay here until the cell acknowledges them, and are resent after a reconnect.
 * If input may have been lost, the queue pauses: the rest of a command must never run without its middle.
 */

import type { Control } from '../api/cells/stream-frames.ts';
import { type Rng, randomName } from '../base/core/rng.ts';
import type { PaneView } from './core/consoles/workspace.ts';
import type { Size } from './core/screen/key.ts';

// The terminal emulator of one pane as a port: consoles.ts feeds it, the workspace draws it. The real one is
// terminal/emulator.ts, with xterm.

export interface PaneEmulator extends PaneView {
  /**
   * Takes output of the program, whatever it is; resolves when more may be given, which is at once until 256 KiB wait.
   */
  write(data: Uint8Array): Promise<void>;
  /** From here on it has so many cells, at least one. */
  resize(size: Size): void;
  /** An empty screen without scrollback: a screen that is painted follows. */
  reset(): void;
  /** As the program set it, at most 512 bytes of it, without control characters; '' when it did not. */
  readonly title: string;
  /** The program asked for pastes to be told from typing. */
  readonly bracketedPaste: boolean;
  /** The program asked for the other sequences of the arrow keys. */
  readonly applicationCursor: boolean;
  readonly cursorRow: number;
  /** Scrollback and screen as lines, oldest first. */
  text(): readonly string[];
  /** Frees it; nothing may be asked of it afterwards. */
  close(): void;
}

export interface PaneEmulatorOptions {
  readonly size: Size;
  /** `\n` alone also returns: what has no terminal of its own writes so. */
  readonly convertsNewlines: boolean;
  /** What the terminal answers to the program's questions, such as where the cursor is. */
  onAnswer(answer: string): void;
  onBell(): void;
  /** Something may look different. */
  onChange(): void;
}

export type CreatePaneEmulator = (options: PaneEmulatorOptions) => PaneEmulator;

/** A paste that is larger is refused whole. */
const waitingMaxBytes = 16 * 1024 * 1024;
/** Sent at once: what a reader that does not read holds back. */
const pieceBytes = 8 * 1024;

const pauseReasons = {
  unacknowledged: 'keystrokes may have been lost, because this host runs an older Skep version',
  overflow: 'the 16 MiB input buffer is full, so further input was discarded',
};

interface PaneInputOptions {
  readonly rng: Rng;
  /** Resolves when the connection has taken the bytes; rejects when it is lost. */
  send(bytes: Uint8Array): Promise<void>;
  control(message: Control): Promise<void>;
  /** `waitingBytes` has decreased. */
  onProgress(): void;
}

interface Connection {
  readonly acksInput: boolean;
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
  #pausedBy: keyof typeof pauseReasons | undefined;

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
    return this.#pausedBy && `input paused: ${pauseReasons[this.#pausedBy]}`;
  }

  /** Returns false if the bytes were discarded; `warning` says why. */
  push(bytes: Uint8Array): boolean {
    if (this.#waitingBytes + bytes.length > waitingMaxBytes) this.#pausedBy ??= 'overflow';
    if (this.#pausedBy !== undefined) return false;

    for (let at = 0; at < bytes.length; at += pieceBytes)
      this.#unsent.push(bytes.subarray(at, at + pieceBytes));
    this.#waitingBytes += bytes.length;
    this.#flush();
    return true;
  }

  /** The user has confirmed the warning. */
  resume(): void {
    this.#pausedBy = undefined;
  }

  connect(acksInput: boolean): void {
    this.#connection = { acksInput, hasSentOffset: false, isSending: false };
    this.#flush();
  }

  /** Requeues unacknowledged input. Without acknowledgements there is no safe point to resend from, so input pauses. */
  disconnect(): void {
    if (this.#connection?.acksInput === false) {
      this.reset();
      this.#pausedBy = 'unacknowledged';
    }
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
    this.#pausedBy = undefined;
  }

  #flush(): void {
    const connection = this.#connection;
    if (connection === undefined || connection.isSending || this.#unsent.length === 0) return;
    connection.isSending = true;
    // A failed send means that the connection is lost. Its reader notices that too, and calls `disconnect`.
    this.#sendAll(connection).catch(() => undefined);
  }

  async #sendAll(connection: Connection): Promise<void> {
    if (connection.acksInput && !connection.hasSentOffset) {
      connection.hasSentOffset = true;
      await this.#options.control({ kind: 'inputFrom', writer: this.#writer, offset: this.#offset });
    }

    while (this.#connection === connection) {
      const piece = this.#unsent.shift();
      if (piece === undefined) break;
      this.#unacknowledged.push(piece);
      await this.#options.send(piece);
      if (!connection.acksInput && this.#connection === connection)
        this.acknowledge(this.#offset + piece.length);
    }
    connection.isSending = false;
  }
}
