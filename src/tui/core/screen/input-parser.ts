/**
 * Parses terminal input into keys and pastes, one character at a time, so chunk boundaries do not matter. Unknown
 * sequences and terminal replies are dropped, and all buffers are bounded. The caller decides how long to wait for an
 * incomplete sequence.
 */
import type { Key } from './key.ts';
import { keyOfCharacter, keyOfCsi, keyOfLinuxFunction, keyOfSs3, withAlt } from './key-table.ts';
import { type Mouse, mouseOf } from './mouse.ts';

export type InputEvent =
  | { readonly kind: 'key'; readonly key: Key }
  | { readonly kind: 'paste'; readonly text: string }
  | { readonly kind: 'mouse'; readonly mouse: Mouse };

/**
 * The kind of incomplete input. `escape` is the Escape key or the start of a sequence, and `reply` is a terminal
 * response.
 */
export type Unfinished = 'escape' | 'sequence' | 'reply' | 'paste';

export interface InputParser {
  /** Parses a chunk of decoded input. */
  push(text: string): readonly InputEvent[];
  /** Flushes incomplete input. A lone ESC becomes the Escape key, and an unterminated paste is emitted as is. */
  flush(): readonly InputEvent[];
  readonly unfinished: Unfinished | undefined;
  /** Number of buffered characters. Bounded for any input. */
  readonly held: number;
}

/** A longer paste comes in pieces of this length, so that nothing is lost. */
export const pastePieceMaxLength = 1_048_576;
/** No key sends a longer sequence. */
const sequenceMaxLength = 64;
const ss3ParametersMaxLength = 4;
const pasteEnd = '\x1b[201~';

type State = 'ground' | 'escape' | 'csi' | 'ss3' | 'linux' | 'mouse' | 'string' | 'stringEscape' | 'paste';

/**
 * @param onCursor gets the column when the terminal reports the position of its cursor
 * @param onReply gets the start of any string that the terminal replies with
 */
export const createInputParser = (
  onCursor: (column: number) => void = () => undefined,
  onReply?: (text: string) => void,
): InputParser => new Parser(onCursor, onReply);

class Parser implements InputParser {
  readonly #onCursor: (column: number) => void;
  readonly #onReply: ((text: string) => void) | undefined;
  #state: State = 'ground';
  /** The characters since ESC. For a string, only its first two. */
  #sequence = '';
  /** rxvt sends Alt with an arrow key as ESC followed by the sequence of the arrow. */
  #alt = false;
  #toSkip = 0;
  #reply = '';
  #paste = '';
  #events: InputEvent[] = [];
  readonly #steps: Readonly<Record<Exclude<State, 'paste'>, (character: string) => void>> = {
    ground: (character) => this.#inGround(character),
    escape: (character) => this.#inEscape(character),
    csi: (character) => this.#inCsi(character),
    ss3: (character) => this.#inSs3(character),
    linux: (character) => this.#emit(keyOfLinuxFunction(character, this.#sequence + character)),
    mouse: () => {
      this.#toSkip -= 1;
      if (this.#toSkip === 0) this.#ground();
    },
    string: (character) => this.#inString(character),
    stringEscape: (character) => {
      if (character === '\\') return this.#ground();
      this.#begin();
      this.#inEscape(character);
    },
  };

  constructor(onCursor: (column: number) => void, onReply?: (text: string) => void) {
    this.#onCursor = onCursor;
    this.#onReply = onReply;
  }

  push(text: string): readonly InputEvent[] {
    let rest = text;
    while (rest !== '') {
      if (this.#state === 'paste') {
        rest = this.#pushPaste(rest);
        continue;
      }
      const character = String.fromCodePoint(rest.codePointAt(0) ?? 0);
      rest = rest.slice(character.length);
      this.#steps[this.#state](character);
    }
    return this.#take();
  }

  flush(): readonly InputEvent[] {
    if (this.#state === 'paste') {
      if (this.#paste !== '') this.#emitPaste(this.#paste.length);
      this.#ground();
    } else if (this.#state === 'escape') {
      if (this.#alt) this.#emitEscape();
      this.#emitEscape();
      this.#ground();
    } else if (this.#sequence.length === 2 && this.#reply === '' && this.#state !== 'mouse') {
      this.#emitIntroducer();
    } else {
      this.#drop();
    }
    return this.#take();
  }

  get unfinished(): Unfinished | undefined {
    return unfinishedOf[this.#state];
  }

  get held(): number {
    return this.#sequence.length + this.#paste.length;
  }

  #inGround(character: string): void {
    if (character === '\x1b') this.#begin();
    else this.#emit(keyOfCharacter(character));
  }

  #inEscape(character: string): void {
    if (character === '\x1b') {
      if (this.#alt) this.#emitEscape();
      this.#begin();
      this.#alt = true;
      return;
    }
    const next = escapeStates[character];
    if (next !== undefined) {
      // No terminal sends Alt with a reply, so the first ESC was a key.
      if (next === 'string' && this.#alt) this.#emitEscape();
      this.#state = next;
      this.#sequence += character;
      this.#reply = '';
      return;
    }
    this.#emitAlt(character);
  }

  #inCsi(character: string): void {
    if (this.#sequence === '\x1b[' && character === '[') {
      this.#state = 'linux';
      this.#sequence += character;
    } else if (isControl(character)) {
      this.#drop();
      this.#inGround(character);
    } else if (isCsiFinal(this.#sequence, character)) {
      this.#endCsi(character);
    } else if (this.#sequence.length < sequenceMaxLength) {
      this.#sequence += character;
    }
  }

  #endCsi(final: string): void {
    const parameters = this.#sequence.slice(2);
    if (final === '~' && parameters === '200') {
      this.#drop();
      this.#state = 'paste';
    } else if (final === 'M' && parameters === '') {
      if (this.#alt) this.#emitEscape();
      this.#state = 'mouse';
      this.#toSkip = 3;
    } else if (this.#sequence.length >= sequenceMaxLength) {
      this.#drop();
    } else {
      const mouse = mouseOf(parameters, final);
      if (mouse !== undefined) {
        this.#drop();
        this.#events.push({ kind: 'mouse', mouse });
        return;
      }
      const key = keyOfCsi(parameters, final, this.#sequence + final);
      const place = final === 'R' && key === undefined ? /^\d+;(\d+)$/.exec(parameters) : null;
      if (place !== null) this.#onCursor(Number(place[1]));
      this.#emit(key);
    }
  }

  #inSs3(character: string): void {
    const parameters = this.#sequence.slice(2);
    if (/[\d;]/.test(character) && parameters.length < ss3ParametersMaxLength) {
      this.#sequence += character;
      return;
    }
    const key = keyOfSs3(parameters, character, this.#sequence + character);
    if (key !== undefined) return this.#emit(key);
    // No terminal sends this sequence, so the user typed Escape, O and this key.
    if (parameters === '') this.#emitIntroducer();
    else this.#drop();
    this.#inGround(character);
  }

  #inString(character: string): void {
    if (this.#reply === '' && !(replyStarts[this.#sequence[1] ?? ''] ?? '').includes(character)) {
      // No reply starts like this, so the user typed Escape and two letters. Treating it as a reply would swallow the
      // following input.
      this.#emitIntroducer();
      return this.#inGround(character);
    }
    if (this.#reply.length < sequenceMaxLength) this.#reply += character;
    if (character === '\x1b' || character === '\x07') this.#onReply?.(this.#reply);
    if (character === '\x1b') this.#state = 'stringEscape';
    else if (character === '\x07' || character === '\x18' || character === '\x1a') this.#ground();
  }

  /** Consumes the text that belongs to the paste and returns the rest. */
  #pushPaste(text: string): string {
    const from = Math.max(0, this.#paste.length - pasteEnd.length);
    this.#paste += text;
    const end = this.#paste.indexOf(pasteEnd, from);
    const rest = end < 0 ? '' : this.#paste.slice(end + pasteEnd.length);
    if (end >= 0) this.#paste = this.#paste.slice(0, end);
    // The last characters may be the beginning of the end mark.
    const keep = end < 0 ? pasteEnd.length : 0;
    while (this.#paste.length >= pastePieceMaxLength + keep) this.#emitPaste(pieceLength(this.#paste));
    if (end < 0) return '';
    if (this.#paste !== '') this.#emitPaste(this.#paste.length);
    this.#ground();
    return rest;
  }

  #emitPaste(length: number): void {
    this.#events.push({ kind: 'paste', text: this.#paste.slice(0, length) });
    this.#paste = this.#paste.slice(length);
  }

  #emit(key: Key | undefined): void {
    if (key === undefined) return this.#drop();
    const whole = this.#alt ? withAlt(key) : key;
    this.#ground();
    this.#events.push({ kind: 'key', key: whole });
  }

  /** Alt with a bracket or with a letter that also begins a sequence. */
  #emitIntroducer(): void {
    this.#emitAlt(this.#sequence.slice(1));
  }

  #emitAlt(character: string): void {
    // Of two consecutive ESC characters, the first was the Escape key.
    if (this.#alt) this.#emitEscape();
    const key = keyOfCharacter(character);
    if (key === undefined) this.#emitEscape();
    this.#emit(key === undefined ? undefined : withAlt(key));
  }

  /** Discards a sequence that is not a key, but still emits a preceding Escape. */
  #drop(): void {
    if (this.#alt) this.#emitEscape();
    this.#ground();
  }

  #emitEscape(): void {
    this.#events.push({ kind: 'key', key: { name: 'escape', text: '', bytes: '\x1b' } });
    this.#alt = false;
  }

  #ground(): void {
    this.#state = 'ground';
    this.#sequence = '';
    this.#alt = false;
  }

  #begin(): void {
    this.#ground();
    this.#state = 'escape';
    this.#sequence = '\x1b';
  }

  #take(): readonly InputEvent[] {
    const taken = this.#events;
    this.#events = [];
    return taken;
  }
}

const isControl = (character: string): boolean => character < ' ' || character === '\x7f';

const escapeStates: Readonly<Record<string, State>> = {
  '[': 'csi',
  O: 'ss3',
  ']': 'string',
  P: 'string',
  _: 'string',
};

/** The possible beginnings of a reply, after `ESC ]`, `ESC P` and `ESC _`. */
const replyStarts: Readonly<Record<string, string>> = { ']': '0123456789lL', P: '0123456789>!', _: 'G' };

const unfinishedOf: Readonly<Record<State, Unfinished | undefined>> = {
  ground: undefined,
  escape: 'escape',
  csi: 'sequence',
  ss3: 'sequence',
  linux: 'sequence',
  mouse: 'sequence',
  string: 'reply',
  stringEscape: 'reply',
  paste: 'paste',
};

/** In rxvt, `$` ends a sequence (`CSI 7 $`). In a reply (`CSI ? 2004 ; 1 $ y`), it is in the middle. */
function isCsiFinal(sequence: string, character: string): boolean {
  if (character === '$') return /^\d+$/.test(sequence.slice(2));
  return character >= '@' && character <= '~';
}

/** Avoids splitting a surrogate pair. */
function pieceLength(text: string): number {
  const code = text.charCodeAt(pastePieceMaxLength - 1);
  return code >= 0xd800 && code < 0xdc00 ? pastePieceMaxLength - 1 : pastePieceMaxLength;
}
