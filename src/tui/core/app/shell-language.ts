/** Describes the `skep` CLI commands, which the UI runs when it has no equivalent page. */

export interface ShellVerb {
  readonly name: string;
  /** Its subcommands, if any. */
  readonly commands?: readonly string[] | undefined;
  /** True if the whole command is read-only, or a list of its read-only subcommands. */
  readonly reads?: true | readonly string[] | undefined;
  /** The command is an interactive program and runs only in a shell. */
  readonly isProgram?: boolean | undefined;
}

export interface ShellLanguage {
  readonly verbs: readonly ShellVerb[];
  /** Parses a time as `--at` does. Throws on invalid input. */
  parseTime(
    what: string,
    text: string,
    clock: { readonly now: number; offsetMinutes(at: number): number },
  ): number;
  /** Returns the flags of a command such as `cell drain`. They load on the first call and are undefined until ready. */
  flagsOf(words: readonly string[]): readonly string[] | undefined;
}

/** The words that name the command: `cell drain`, `top`. */
export function verbWords({ verbs }: ShellLanguage, words: readonly string[]): readonly string[] {
  const [first = '', second = ''] = words;
  const verb = verbs.find(({ name }) => name === first);
  if (verb === undefined) return [];
  return verb.commands?.includes(second) === true ? [first, second] : [first];
}

/** Whether the command is allowed in read-only mode. */
export function isReading({ verbs }: ShellLanguage, [first = '', second = '']: readonly string[]): boolean {
  const reads = verbs.find(({ name }) => name === first)?.reads;
  return reads === true || reads?.includes(second) === true;
}

/** Splits a line into words as a shell does. Quotes keep words together. Undefined when a quote is not closed. */
export function wordsOf(line: string): readonly string[] | undefined {
  const words: string[] = [];
  let word: string | undefined;
  let quote = '';
  for (let at = 0; at < line.length; at += 1) {
    const character = line.charAt(at);
    if (quote === '' && /\s/.test(character)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else if (quote === character) {
      quote = '';
    } else if (quote === '' && (character === "'" || character === '"')) {
      quote = character;
      word ??= '';
    } else {
      const isEscape = character === '\\' && quote !== "'";
      if (isEscape) at += 1;
      word = (word ?? '') + (isEscape ? line.charAt(at) : character);
    }
  }
  if (quote !== '') return undefined;
  return word === undefined ? words : [...words, word];
}
