/** A command may hand over to another one, as `skep show h1` does to `skep host show h1`. */

export interface HandOver {
  /** The other command gets the flags that were typed, except these. */
  readonly without?: readonly string[];
  /** It runs again and again, for `-w`. */
  readonly repeats?: boolean;
}

/** `main` catches it, and runs the other command. */
export class Instead extends Error {
  readonly words: readonly string[];
  readonly how: HandOver;

  constructor(words: readonly string[], how: HandOver = {}) {
    super(`skep ${words.join(' ')} does this`);
    this.words = words;
    this.how = how;
  }
}
