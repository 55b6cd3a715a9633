/** Console escape keys: Ctrl-] followed by one key. All other input goes to the program. */

/** Ctrl-], which shells do not use. */
const usualPrefix = 0x1d;

export type PrefixAction = 'detach' | 'close' | 'resume' | 'help' | 'unknown';

const actions: Readonly<Record<string, PrefixAction>> = { d: 'detach', x: 'close', r: 'resume', '?': 'help' };

export type PrefixPiece =
  | { readonly kind: 'input'; readonly bytes: Uint8Array }
  | { readonly kind: 'action'; readonly action: PrefixAction };

/**
 * The keys in one line, for help.
 * @param name the name of the prefix
 */
export const prefixHelp = (name = 'Ctrl-]'): string =>
  `press ${name}, then d to detach, x to close, or ${name} to send ${name}`;

/** Buffers a prefix key until the next key arrives. */
export class PrefixKeys {
  readonly #prefix: number;
  #isAfterPrefix = false;

  /** @param prefix the byte that the key sends */
  constructor(prefix = usualPrefix) {
    this.#prefix = prefix;
  }

  /** Splits typed bytes into input and actions, in order. */
  take(bytes: Uint8Array): PrefixPiece[] {
    const prefix = this.#prefix;
    const pieces: PrefixPiece[] = [];
    let from = 0;
    const flush = (to: number): void => {
      if (to > from) pieces.push({ kind: 'input', bytes: bytes.slice(from, to) });
    };
    for (const [i, byte] of bytes.entries()) {
      if (this.#isAfterPrefix) {
        this.#isAfterPrefix = false;
        // Typed twice, the prefix goes to the program once.
        from = byte === prefix ? i : i + 1;
        if (byte === prefix) continue;
        pieces.push({ kind: 'action', action: actions[String.fromCharCode(byte)] ?? 'unknown' });
      } else if (byte === prefix) {
        flush(i);
        this.#isAfterPrefix = true;
        from = i + 1;
      }
    }
    flush(bytes.length);
    return pieces;
  }
}
