/**
 * Decodes terminal input into keys and pastes. It waits briefly after ESC, since an arrow key may arrive byte by byte
 * on a slow connection. blessed's decoder would turn such an arrow into Escape, a paste into commands, and terminal
 * replies into keys.
 */
import { StringDecoder } from 'node:string_decoder';
import type { Clock, Timer } from '../../base/clock.ts';
import { createInputParser, type InputEvent, type Unfinished } from '../core/screen/input-parser.ts';

export interface InputOptions {
  readonly clock: Clock;
  readonly emit: (event: InputEvent) => void;
  /** Called when the terminal reports the cursor column. */
  readonly onCursor?: (column: number) => void;
  readonly onReply?: (text: string) => void;
}

export interface Input {
  feed(bytes: Uint8Array): void;
  /** Discards incomplete input when the terminal is handed to another program. */
  reset(): void;
  /** The number of buffered characters, which stays bounded. */
  readonly held: number;
}

/**
 * How long a lone ESC waits for the rest of a key. Remote sessions cannot be detected, since `su -` and `sudo` drop the
 * SSH variables. If a key arrives in parts, the wait grows to twice the gap.
 */
const escapeHoldMs = 250;
const escapeHoldMaxMs = 500;
/** `ESC [` almost certainly starts a sequence, however slow the connection. Unfinished replies and pastes time out. */
const sequenceHoldMs = 500;
const replyHoldMs = 1_000;
const pasteHoldMs = 2_000;

export function createInput({ clock, emit, onCursor, onReply }: InputOptions): Input {
  let decoder = new StringDecoder('utf8');
  let parser = createInputParser(onCursor, onReply);
  let timer: Timer | undefined;
  let waitingFor: Unfinished | undefined;
  let escapeHold = escapeHoldMs;
  let fedAt = 0;

  const holds: Readonly<Record<Exclude<Unfinished, 'escape'>, number>> = {
    sequence: sequenceHoldMs,
    reply: replyHoldMs,
    paste: pasteHoldMs,
  };

  function wait(): void {
    const next = parser.unfinished;
    // Do not extend a reply's timeout, or Alt-] would swallow everything typed after it.
    if (next === 'reply' && waitingFor === 'reply') return;
    timer?.cancel();
    timer = undefined;
    waitingFor = next;
    // The extra zero-delay timer lets pending input be read first if the event loop was blocked.
    const hold = next === 'escape' ? escapeHold : holds[next ?? 'reply'];
    if (next !== undefined) timer = clock.after(hold, () => (timer = clock.after(0, giveUp)));
  }

  function giveUp(): void {
    timer = undefined;
    waitingFor = undefined;
    for (const event of parser.flush()) emit(event);
  }

  return {
    feed(bytes) {
      // `[` or `O` after a lone ESC means an arrow key was split in transit.
      const isCut = waitingFor === 'escape' && (bytes[0] === 0x5b || bytes[0] === 0x4f);
      const now = clock.monotonic();
      if (isCut) escapeHold = Math.min(escapeHoldMaxMs, Math.max(escapeHold, 2 * (now - fedAt)));
      fedAt = now;
      // A listener may call `reset` during an event, in which case the remaining events are dropped.
      const mine = parser;
      const events = mine.push(decoder.write(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)));
      for (const event of events) {
        if (parser !== mine) return;
        emit(event);
      }
      wait();
    },
    reset() {
      timer?.cancel();
      timer = undefined;
      waitingFor = undefined;
      decoder = new StringDecoder('utf8');
      parser = createInputParser(onCursor, onReply);
    },
    get held() {
      return parser.held;
    },
  };
}
