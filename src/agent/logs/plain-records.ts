/**
 * Fast path that converts standard Docker records to entries byte by byte. Parsing each line into an object would
 * dominate the cost of storing logs, so JSON.parse is only used for unusual records.
 */
import type { EntryRun } from './core/log-entry.ts';

const opening = Buffer.from('{"log":"');
const afterText = {
  o: Buffer.from('\\n","stream":"stdout","time":"'),
  e: Buffer.from('\\n","stream":"stderr","time":"'),
};
const closing = Buffer.from('Z"}\n');
/** The length of a timestamp prefix such as `2026-03-04T03:12:`. */
const minuteBytes = 17;
const timeDigits = 13;
/** Length of the `TIME o ` prefix on each line. */
export const prefixChars = timeDigits + 3;

const [newline, space, quote, dot, zero, backslash, letterE, letterN, letterO, letterU] = [
  10, 32, 34, 46, 48, 92, 101, 110, 111, 117,
] as const;
/** Maps the character after a backslash to the byte it represents, or 0 if unsupported. */
const unescaped = new Uint8Array(256);
for (const letter of '"\\/bfrt') unescaped[letter.charCodeAt(0)] = JSON.parse(`"\\${letter}"`).charCodeAt(0);

/** Returns undefined if the chunk is empty, or if any record is not exactly one line in Docker's standard layout. */
export function plainRecords(chunk: Buffer): EntryRun | undefined {
  const copy = new RecordCopy(chunk);
  let [count, from, to, lastAt] = [0, Infinity, 0, 0];
  while (copy.read < chunk.length) {
    lastAt = copy.record();
    if (Number.isNaN(lastAt)) return undefined;
    count += 1;
    from = Math.min(from, lastAt);
    to = Math.max(to, lastAt);
  }
  if (count === 0) return undefined;
  return { text: copy.output.toString('utf8', 0, copy.written), count, marks: 0, from, to, lastAt };
}

class RecordCopy {
  read = 0;
  written = 0;
  readonly output: Buffer;
  readonly #input: Buffer;
  #minute: Buffer = Buffer.from('none');
  #minuteAt = Number.NaN;

  constructor(input: Buffer) {
    this.#input = input;
    // The output always fits, because an entry is shorter than the engine's record.
    this.output = Buffer.allocUnsafe(input.length);
  }

  /** Copies one record and returns its timestamp, or NaN if the record is nonstandard. */
  record(): number {
    const { output, written: start } = this;
    this.written += prefixChars;
    if (!this.#skip(opening) || !this.#text()) return Number.NaN;
    const isOut = this.#skip(afterText.o);
    const at = isOut || this.#skip(afterText.e) ? this.#time() : Number.NaN;
    if (!(at >= 1e12 && at < 1e13 && this.#skip(closing))) return Number.NaN;
    // Write the timestamp in two parts, because 32-bit division is faster.
    const high = Math.floor(at / 1e6);
    writeDigits(output, start, 7, high);
    writeDigits(output, start + 7, 6, at - high * 1e6);
    output[start + timeDigits] = space;
    output[start + timeDigits + 1] = isOut ? letterO : letterE;
    output[start + timeDigits + 2] = space;
    output[this.written++] = newline;
    return at;
  }

  #skip(bytes: Buffer): boolean {
    const input = this.#input;
    const { read } = this;
    for (let at = 0; at < bytes.length; at++) if (input[read + at] !== bytes[at]) return false;
    this.read += bytes.length;
    return true;
  }

  /** Copies the text up to its first `\n`. */
  #text(): boolean {
    const input = this.#input;
    const { output } = this;
    let { read, written } = this;
    for (;;) {
      const byte = input[read] ?? 0;
      if (byte !== backslash) {
        if (byte < space || byte === quote) return false;
        output[written++] = byte;
        read += 1;
        continue;
      }
      const letter = input[read + 1] ?? 0;
      if (letter === letterN) break;
      if (letter === letterU) {
        const code = hexAt(input, read + 2);
        if (!(code < 0xd800 || code > 0xdfff) || code === newline) return false;
        if (code < 0x80) output[written++] = code;
        else written += output.write(String.fromCharCode(code), written);
        read += 6;
      } else {
        const meant = unescaped[letter] ?? 0;
        if (meant === 0) return false;
        output[written++] = meant;
        read += 2;
      }
    }
    this.read = read;
    this.written = written;
    return true;
  }

  /** Parses a timestamp. The engine omits trailing zeros from the fraction. */
  #time(): number {
    const input = this.#input;
    if (!this.#skip(this.#minute)) {
      this.#minute = input.subarray(this.read, this.read + minuteBytes);
      this.#minuteAt = Date.parse(`${this.#minute.toString('latin1')}00Z`);
      this.read += minuteBytes;
    }
    let ms = 10_000 * digitAt(input, this.read) + 1_000 * digitAt(input, this.read + 1);
    this.read += 2;
    if (input[this.read] === dot) {
      for (let worth = 100; digitAt(input, ++this.read) >= 0; worth = (worth / 10) | 0)
        ms += worth * digitAt(input, this.read);
    }
    return ms < 60_000 ? this.#minuteAt + ms : Number.NaN;
  }
}

function digitAt(input: Buffer, at: number): number {
  const digit = (input[at] ?? 0) - zero;
  return digit >= 0 && digit <= 9 ? digit : Number.NaN;
}

function hexAt(input: Buffer, at: number): number {
  let code = 0;
  for (let next = at; next < at + 4; next++) {
    const letter = ((input[next] ?? 0) | 0x20) - 87;
    code = 16 * code + (letter >= 10 && letter < 16 ? letter : digitAt(input, next));
  }
  return code;
}

function writeDigits(output: Buffer, start: number, digits: number, number: number): void {
  for (let at = start + digits - 1, rest = number | 0; at >= start; at--, rest = (rest / 10) | 0)
    output[at] = zero + (rest % 10);
}
