/** Takes the values of secrets out of what a container wrote. Skep stores such text, and viewers may read it. */

export type Hide = (text: string) => string;

/** Shorter texts appear everywhere by chance. */
const leastChars = 4;
/** The same for one line of many, such as `[main]`. */
const leastLineChars = 8;

/** Output comes line by line, so each line of a value is hidden by itself. */
export function hiderOf(secrets: readonly { readonly name: string; readonly text: string }[]): Hide {
  const parts = secrets.flatMap(({ name, text }) => {
    const lines = text
      .trim()
      .split(/[\r\n]+/)
      .map((line) => line.trim());
    const least = lines.length === 1 ? leastChars : leastLineChars;
    return lines.filter((line) => line.length >= least).map((line) => ({ name, line }));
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
        ?.find(({ line }) => text.startsWith(line, at));
      if (part === undefined) continue;
      shown += `${text.slice(from, at)}[secret ${part.name}]`;
      from = at + part.line.length;
    }
    return shown + text.slice(from);
  };
}
