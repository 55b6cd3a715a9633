/**
 * Turns output into entries: joins the parts of lines, hides secrets, splits very long lines and applies rate limits.
 * It also knows where to continue after a crash: at the last place without an open line, less what it has passed on since.
 */
import { z } from 'zod';
import type { LogLimit } from '../../model/log-limit.ts';
import { secretMaxBytes } from '../../model/secret-use.ts';
import type { Hide } from '../core/hide-secrets.ts';
import { type EntryRun, type GapReason, gapOf, type LogEntry, type StoredLine } from './core/log-entry.ts';
import { RateLimit } from './core/rate-limit.ts';
import { plainRecords, prefixChars } from './plain-records.ts';

/** As in Diego, and as `skep logs -f` splits them. */
export const pieceBytes = 61_440;
/** The end of an open line waits, because a secret may begin there. */
const heldChars = secretMaxBytes;

type Stream = StoredLine['stream'];

const cursorSchema = z.tuple([
  z.string(),
  z.string(),
  z.number(),
  z.number(),
  z.tuple([z.number(), z.number(), z.number()]).optional(),
]);

function parseCursor(text: string): z.infer<typeof cursorSchema> | undefined {
  try {
    return cursorSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

export interface FeedOptions {
  /** A cursor of another container does not count. */
  readonly containerId: string;
  readonly cursor: string;
  readonly limit?: LogLimit | undefined;
  add(entry: LogEntry): void;
  readonly addRun?: (run: EntryRun) => void;
}

export class LineFeed {
  /** Nothing may be added before it is known. */
  hide: Hide | undefined;
  /** The time of the last line, or 0. */
  lastAt = 0;
  readonly #options: FeedOptions;
  readonly #rate: RateLimit | undefined;
  readonly #open: Record<Stream, { at: number; text: string } | undefined> = {
    stdout: undefined,
    stderr: undefined,
  };
  #place = '';
  /** Pieces of lines since that place, and how many of them were passed on before it read them again. */
  #made = 0;
  #passed = 0;

  constructor(options: FeedOptions) {
    this.#options = options;
    const cursor = parseCursor(options.cursor);
    const own = cursor?.[0] === options.containerId.slice(0, 12) ? cursor : undefined;
    if (own !== undefined) [, this.#place, this.#passed, this.lastAt] = own;
    this.#rate = options.limit && new RateLimit(options.limit, own?.[4]);
  }

  /** Where its reader continues, in the reader's words. '': at the beginning. */
  get place(): string {
    return this.#place;
  }

  /** No line is open. */
  get isClean(): boolean {
    return this.#open.stdout === undefined && this.#open.stderr === undefined && !this.isRepeating;
  }

  /** The next pieces were passed on before. */
  get isRepeating(): boolean {
    return this.#made < this.#passed;
  }

  /** Counts the pieces since the place, for `moveTo`. */
  get made(): number {
    return this.#made;
  }

  get cursor(): string {
    const { containerId } = this.#options;
    const passed = Math.max(this.#made, this.#passed);
    const rate = this.#rate === undefined ? [] : [this.#rate.state];
    return JSON.stringify([containerId.slice(0, 12), this.#place, passed, this.lastAt, ...rate]);
  }

  /** @param made what `made` was at that place, where the feed was clean */
  moveTo(place: string, made = this.#made): void {
    this.#place = place;
    this.#made -= made;
    this.#passed = Math.max(0, this.#passed - made);
  }

  /** The reader begins at the place again. */
  rewind(): void {
    this.#passed = Math.max(this.#made, this.#passed);
    this.#made = 0;
    this.#open.stdout = undefined;
    this.#open.stderr = undefined;
  }

  add(stream: Stream, at: number, text: string): void {
    let from = 0;
    for (let end = text.indexOf('\n'); end >= 0; end = text.indexOf('\n', from)) {
      const open = this.#open[stream];
      this.#open[stream] = undefined;
      this.#pass(stream, open?.at ?? at, this.#hidden((open?.text ?? '') + text.slice(from, end)), 0);
      from = end + 1;
    }
    if (from === text.length) return;
    const open = this.#open[stream] ?? { at, text: '' };
    this.#open[stream] = open;
    open.text += text.slice(from);
    if (open.text.length <= 2 * heldChars) return;
    // The line does not end here, so the beginning of a secret must stay as it is until its rest comes.
    open.text = this.#pass(stream, open.at, this.#hidden(`${open.text}\0`).slice(0, -1), heldChars);
  }

  /** Takes a chunk of Docker's records at once, if no line needs a change. False: it has taken nothing. */
  addPlain(chunk: Buffer): boolean {
    const { addRun } = this.#options;
    const run = this.isClean && this.#rate === undefined ? plainRecords(chunk) : undefined;
    if (run === undefined || addRun === undefined) return false;
    for (let start = 0; start < run.text.length; ) {
      const end = run.text.indexOf('\n', start);
      const line = run.text.slice(start + prefixChars, end);
      if (line.length * 3 > pieceBytes || this.#hidden(line) !== line) return false;
      start = end + 1;
    }
    this.lastAt = run.lastAt;
    addRun(run);
    return true;
  }

  /** The output has ended, so its last lines need no newline. */
  endLines(): void {
    for (const stream of ['stdout', 'stderr'] as const) if (this.#open[stream]) this.add(stream, 0, '\n');
  }

  /** Marks the time since the last line. What follows does not continue what was before. */
  gap(reason: GapReason, at: number, from = at): void {
    // An open line may end with the beginning of a secret, so it goes with the gap.
    this.rewind();
    this.#passed = 0;
    this.#options.add(gapOf(reason, this.lastAt || from, at));
  }

  #hidden(text: string): string {
    if (this.hide === undefined) throw new Error('cannot determine which secrets to mask in this log');
    return this.hide(text);
  }

  /** Passes the text on in pieces. Returns the rest, which has at least `keptChars`. */
  #pass(stream: Stream, at: number, text: string, keptChars: number): string {
    let rest = text;
    // A character has three bytes at most.
    while (rest.length * 3 > pieceBytes) {
      const { read } = new TextEncoder().encodeInto(
        rest.slice(0, pieceBytes + 1),
        new Uint8Array(pieceBytes),
      );
      if (read === rest.length || rest.length - read < keptChars) break;
      this.#make({ kind: 'line', at, stream, text: rest.slice(0, read), goesOn: true });
      rest = rest.slice(read);
    }
    if (keptChars === 0) this.#make({ kind: 'line', at, stream, text: rest });
    return rest;
  }

  #make(line: StoredLine): void {
    this.#made += 1;
    if (this.#made <= this.#passed) return;
    this.lastAt = line.at;
    const entry = this.#rate ? this.#rate.pass(line, Buffer.byteLength(line.text)) : line;
    if (entry !== undefined) this.#options.add(entry);
  }
}
