/** Separates the flags of `skep exec` from those of the command it runs. */

/**
 * Existing scripts put these flags after the command, so Skep handles them anywhere before `--`. This does not apply to
 * newer flags.
 */
const lasting = {
  plain: '-i --interactive -t --tty --no-headers -q --quiet --no-input -y --yes -h --help'.split(' '),
  valued: '--user --server --context -o --output --color'.split(' '),
};

export interface ExecWords {
  /** The reordered arguments, with the command after `--`. */
  readonly words: readonly string[];
  /** Skep's flags that follow the command. */
  readonly taken: readonly string[];
}

/** @param valued the flags of `skep exec` that take a value */
export function sortExecWords(typed: readonly string[], valued: readonly string[]): ExecWords {
  const [own, command, taken]: [string[], string[], string[]] = [[], [], []];
  let hasName = false;
  for (let at = 0; at < typed.length; at++) {
    const word = typed[at] ?? '';
    if (word === '--') return { words: [...own, '--', ...command, ...typed.slice(at + 1)], taken };
    const count = command.length > 0 ? wordsOf(word, lasting) : wordsOf(word, { valued });
    if (count > 0) {
      own.push(...typed.slice(at, at + count));
      if (command.length > 0) taken.push(word);
      at += count - 1;
    } else if (hasName) command.push(word);
    else {
      own.push(word);
      hasName = true;
    }
  }
  return { words: command.length === 0 ? own : [...own, '--', ...command], taken };
}

/**
 * Returns how many arguments a flag and its value occupy, or 0 if it is not a listed flag. Without `plain`, any flag
 * matches.
 */
function wordsOf(word: string, { plain, valued }: { plain?: string[]; valued: readonly string[] }): number {
  if (!/^-./.test(word)) return 0;
  if (word.startsWith('--')) {
    if (valued.includes(word)) return 2;
    return valued.includes(word.split('=')[0] ?? '') || (plain?.includes(word) ?? true) ? 1 : 0;
  }
  // Short flags can be combined, as in -it. A value is the rest of the argument, or the next argument.
  for (let at = 1; at < word.length; at++) {
    if (valued.includes(`-${word[at]}`)) return at === word.length - 1 ? 2 : 1;
    if (plain?.includes(`-${word[at]}`) === false) return 0;
  }
  return 1;
}
