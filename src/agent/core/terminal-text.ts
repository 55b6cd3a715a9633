/** Helpers for the text that passes between programs and terminals. */
const reportMaxBytes = 4_096;

const reports = new RegExp(
  [
    // Replies to queries for device attributes (DA), cursor position (CPR), status (DSR), modes (DECRPM) and window
    // size.
    '\\u001b\\[[?>=]?[0-9;]*[cRnt]',
    '\\u001b\\[\\??[0-9;]*\\$y',
    // Colours (OSC), settings and names (DCS).
    '\\u001b\\][0-9;]*[^\\u0007\\u001b]{0,200}(?:\\u0007|\\u001b\\\\)',
    '\\u001bP[^\\u001b]{0,1000}\\u001b\\\\',
    // The window gained or lost the focus.
    '\\u001b\\[[IO]',
  ].join('|'),
  'g',
);

/**
 * Whether the input consists only of automatic terminal replies. Several terminals may show one console, but only one
 * may answer the program's queries.
 */
export function isTerminalReport(input: Uint8Array): boolean {
  if (input[0] !== 0x1b || input.length > reportMaxBytes) return false;
  const text = Array.from(input, (byte) => String.fromCharCode(byte)).join('');
  return text.replaceAll(reports, '') === '';
}

const titleMaxChars = 200;
/** Control characters, line separators, and marks that change the direction of text. */
const unsafe = /\p{Cc}|\p{Bidi_Control}|[\u2028\u2029]/gu;

/** The title of a console without characters that could control a terminal, and with at most 200 characters. */
export function plainTitle(title: string): string {
  return Array.from(title.slice(0, 4 * titleMaxChars).replaceAll(unsafe, ''))
    .slice(0, titleMaxChars)
    .join('');
}

// Remembers an unfinished control sequence or character in the output. A new client gets it after the screen.

type State = 'ground' | 'escape' | 'csi' | 'string' | 'character';

/** Longer sequences, such as images, are dropped. A new client then sees their remainder as text. */
const tailMaxBytes = 65_536;

const esc = 0x1b;
const bell = 0x07;
const cancel = 0x18;
const substitute = 0x1a;
/** The characters that begin a string after ESC: P (DCS), X (SOS), ] (OSC), ^ (PM), _ (APC). */
const stringOpeners: ReadonlySet<number> = new Set([0x50, 0x58, 0x5d, 0x5e, 0x5f]);
const csiOpener = 0x5b;

export class TerminalTail {
  #state: State = 'ground';
  /** How many bytes the current character still needs. */
  #missing = 0;
  #open: Uint8Array = new Uint8Array(0);

  /** The unfinished sequence or character. Empty if there is none. */
  get bytes(): Uint8Array {
    return this.#open;
  }

  push(chunk: Uint8Array): void {
    /** The start of the unfinished sequence, or -1 if it began before this chunk. */
    let start = -1;
    for (let i = 0; i < chunk.length; i++) {
      const byte = chunk[i] ?? 0;
      const begins = this.#state === 'ground' || byte === esc;
      this.#state = this.#after(byte);
      if (begins) start = i;
    }
    if (this.#state === 'ground') this.#open = new Uint8Array(0);
    else this.#open = start >= 0 ? chunk.slice(start) : joined(this.#open, chunk);
    if (this.#open.length <= tailMaxBytes) return;
    this.#open = new Uint8Array(0);
    this.#state = 'ground';
  }

  #after(byte: number): State {
    // ESC always begins a new sequence. The `ESC \` at the end of a string does nothing by itself.
    if (byte === esc) return 'escape';
    if (byte === cancel || byte === substitute) return 'ground';
    switch (this.#state) {
      case 'ground':
        return this.#begin(byte);
      case 'escape':
        if (byte === csiOpener) return 'csi';
        if (stringOpeners.has(byte)) return 'string';
        return byte >= 0x30 ? 'ground' : 'escape';
      case 'csi':
        return byte >= 0x40 && byte <= 0x7e ? 'ground' : 'csi';
      case 'string':
        return byte === bell ? 'ground' : 'string';
      case 'character':
        if ((byte & 0xc0) !== 0x80) return this.#begin(byte);
        this.#missing -= 1;
        return this.#missing > 0 ? 'character' : 'ground';
    }
  }

  /** The first byte of a UTF-8 character says how many follow. */
  #begin(byte: number): State {
    this.#missing = byte >= 0xf0 ? 3 : byte >= 0xe0 ? 2 : byte >= 0xc2 ? 1 : 0;
    return this.#missing > 0 ? 'character' : 'ground';
  }
}

function joined(before: Uint8Array, after: Uint8Array): Uint8Array {
  const both = new Uint8Array(before.length + after.length);
  both.set(before);
  both.set(after, before.length);
  return both;
}
