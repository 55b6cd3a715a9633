/** Takes the values of secrets out of what a container wrote. Skep stores such text, and viewers may read it. */

export type Hide = (text: string) => string;

/** Shorter texts appear everywhere by chance. */
const leastChars = 4;
/** The same for one line of many, such as `[main]`. */
const leastLineChars = 8;

/** Files of variables hold settings, too. These tell nothing, and are in every log. */
const setting =
  /^(true|false|null|none|auto|default|(en|dis)abled?|https?|info|warn(ing)?|error|debug|trace|production|development|localhost|0\.0\.0\.0|127\.0\.0\.1)$/i;
const wordChar = /[\p{L}\p{N}]/u;

interface Hidden {
  readonly name: string;
  readonly text: string;
  /** It stands for a reference. If it is short, as `3000` or `user`, it is hidden only where it is a whole word. */
  readonly isRef?: boolean | undefined;
}

/** Output comes line by line, so each line of a value is hidden by itself. */
export function hiderOf(secrets: readonly Hidden[]): Hide {
  const parts = secrets.flatMap(({ name, text, isRef }) => {
    const lines = text
      .trim()
      .split(/[\r\n]+/)
      .map((line) => line.trim());
    const least = lines.length === 1 ? leastChars : leastLineChars;
    return lines
      .filter((line) => line.length >= least && !setting.test(line))
      .map((line) => ({ name, line, isWord: isRef === true && line.length < leastLineChars }));
  });
  // By their beginnings, so that a secret of many lines costs no more than a short one.
  const byStart = Map.groupBy(
    parts.sort((a, b) => b.line.length - a.line.length),
    ({ line }) => line.slice(0, leastChars),
  );
  return (text) => {
    if (byStart.size === 0) return text;
    let shown = '';
    let from = 0;
    for (let at = 0; at < text.length; at = Math.max(at + 1, from)) {
      const part = byStart
        .get(text.slice(at, at + leastChars))
        ?.find(
          ({ line, isWord }) =>
            text.startsWith(line, at) &&
            !(isWord && wordChar.test(text.charAt(at - 1) + text.charAt(at + line.length))),
        );
      if (part === undefined) continue;
      shown += `${text.slice(from, at)}[secret ${part.name}]`;
      from = at + part.line.length;
    }
    return shown + text.slice(from);
  };
}
