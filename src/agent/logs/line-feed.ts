/**
 * Turns output into entries: joins partial lines, masks secrets, splits very long lines and applies rate limits. After
 * a crash, it resumes from the last position with no partial line and skips the entries already emitted.
 */
import { z } from 'zod';
import { readJson } from '../../base/core/read-json.ts';
import type { LogLimit } from '../../model/log-limit.ts';
import { secretMaxBytes } from '../../model/secret-use.ts';
import type { Hide } from '../core/hide-secrets.ts';
import { type EntryRun, type GapReason, gapOf, type LogEntry, type StoredLine } from './core/log-entry.ts';
import { RateLimit } from './core/rate-limit.ts';
import { plainRecords, prefixChars } from './plain-records.ts';

/** Maximum line length, matching Diego and `skep logs -f`. */
export const pieceBytes = 61_440;
/** The tail of a partial line is held back, because a secret may start there. */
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
  return readJson(cursorSchema, text);
}

export interface FeedOptions {
  /** A cursor from a different container is ignored. */
  readonly containerId: string;
  readonly cursor: string;
  readonly limit?: LogLimit | undefined;
  add(entry: LogEntry): void;
  readonly addRun?: (run: EntryRun) => void;
}

export class LineFeed {
  /** Masks secrets. Must be set before any output is added. */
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
  /** Line pieces produced since `#place`, and how many had already been emitted before a reread. */
  #made = 0;
  #passed = 0;

  constructor(options: FeedOptions) {
    this.#options = options;
    const cursor = parseCursor(options.cursor);
    const own = cursor?.[0] === options.containerId.slice(0, 12) ? cursor : undefined;
    if (own !== undefined) [, this.#place, this.#passed, this.lastAt] = own;
    this.#rate = options.limit && new RateLimit(options.limit, own?.[4]);
  }

  /** The resume position, in the reader's own format. Empty at the start of the log. */
  get place(): string {
    return this.#place;
  }

  /** True if no partial line is buffered and no reread is in progress. */
  get isClean(): boolean {
    return this.#open.stdout === undefined && this.#open.stderr === undefined && !this.isRepeating;
  }

  /** True while rereading pieces that were already emitted. */
  get isRepeating(): boolean {
    return this.#made < this.#passed;
  }

  /** Number of pieces produced since the resume position, for `moveTo`. */
  get made(): number {
    return this.#made;
  }

  get cursor(): string {
    const { containerId } = this.#options;
    const passed = Math.max(this.#made, this.#passed);
    const rate = this.#rate === undefined ? [] : [this.#rate.state];
    return JSON.stringify([containerId.slice(0, 12), this.#place, passed, this.lastAt, ...rate]);
  }

  /** @param made the value of `made` at that position, where the feed must have been clean */
  moveTo(place: string, made = this.#made): void {
    this.#place = place;
    this.#made -= made;
    this.#passed = Math.max(0, this.#passed - made);
  }

  /** Prepares for the reader to restart from the resume position. */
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
    // The line continues, so leave a partial secret at its end untouched until the rest arrives.
    open.text = this.#pass(stream, open.at, this.#hidden(`${open.text}\0`).slice(0, -1), heldChars);
  }

  /**
   * Fast path: adds a whole chunk of Docker records if no line needs changing. Otherwise adds nothing and returns
   * false.
   */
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

  /** Flushes unterminated lines at the end of the output. */
  endLines(): void {
    for (const stream of ['stdout', 'stderr'] as const) if (this.#open[stream]) this.add(stream, 0, '\n');
  }

  /** Records a gap since the last line. Later output starts a new line. */
  gap(reason: GapReason, at: number, from = at): void {
    // Discard partial lines, which may end in part of a secret.
    this.rewind();
    this.#passed = 0;
    this.#options.add(gapOf(reason, this.lastAt || from, at));
  }

  #hidden(text: string): string {
    if (this.hide === undefined) throw new Error('cannot determine which secrets to mask in this log');
    return this.hide(text);
  }

  /** Emits the text in pieces, and returns a remainder of at least `keptChars` characters. */
  #pass(stream: Stream, at: number, text: string, keptChars: number): string {
    let rest = text;
    // A UTF-16 code unit takes at most three bytes in UTF-8.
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
