/**
 * Turns bytes from the terminal into keys and pastes. On slow lines the bytes of an arrow key may arrive one by one,
 * and the first one alone means Escape. So it waits a little. We do not use blessed's own decoder, because it turns
 * such an arrow into Escape, a paste into commands, and replies of the terminal into keys.
 */
import { StringDecoder } from 'node:string_decoder';
import type { Clock, Timer } from '../../base/clock.ts';
import { createInputParser, type InputEvent, type Unfinished } from '../core/screen/input-parser.ts';

export interface InputOptions {
  readonly clock: Clock;
  readonly emit: (event: InputEvent) => void;
  /** The terminal says in which column its cursor is. */
  readonly onCursor?: (column: number) => void;
  readonly onReply?: (text: string) => void;
}

export interface Input {
  feed(bytes: Uint8Array): void;
  /** Forgets what is unfinished: the terminal is somebody else's now. */
  reset(): void;
  /** Characters that are held: bounded. */
  readonly held: number;
}

/**
 * How long a lone ESC waits for the rest of a key. The same everywhere: whether the line is slow cannot be known, since
 * `su -` and `sudo` drop the variables of SSH. Once a key has come in parts, twice the time between them counts.
 */
const escapeHoldMs = 250;
const escapeHoldMaxMs = 500;
/** After `ESC [` it is a sequence almost surely, however slow the line; a reply or a paste ends when nothing comes. */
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
    // A reply has so long in all: else Alt with `]` would swallow whatever is typed after it.
    if (next === 'reply' && waitingFor === 'reply') return;
    timer?.cancel();
    timer = undefined;
    waitingFor = next;
    // Who was busy for longer than that has not read yet what came meanwhile: that is done first.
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
      // `[` or `O` after a lone ESC: an arrow that the line has cut.
      const isCut = waitingFor === 'escape' && (bytes[0] === 0x5b || bytes[0] === 0x4f);
      const now = clock.monotonic();
      if (isCut) escapeHold = Math.min(escapeHoldMaxMs, Math.max(escapeHold, 2 * (now - fedAt)));
      fedAt = now;
      // A listener may reset this while it is told of an event: what comes after is not ours any more.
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
