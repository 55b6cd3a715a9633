/** Finds plain texts of which each match of an expression has one. A search then skips most lines without reading them. */

const token = /\\[pP]\{[^}]*\}|\\[xuck\dQ]|\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|\{\d*,?\d*\}|./gs;
const shortest = 2;

/** Only ASCII. Empty: there are none, or the expression is too unusual to be sure. */
export function requiredTexts(source: string): string[] {
  const texts: string[] = [];
  let [best, run, depth] = ['', '', 0];
  const endRun = (): void => {
    if (run.length > best.length) best = run;
    run = '';
  };
  if (/\(\?[a-z-]|\[:|\[\^?\]/i.test(source)) return [];
  for (const part of [...(source.match(token) ?? []), '|']) {
    if (/^\\[xuck\dQ]$/.test(part)) return [];
    // The character before it may be absent.
    if (/^[*?{]/.test(part)) run = run.slice(0, -1);
    const char = plainChar(part);
    if (char !== undefined && depth === 0) run += char;
    else endRun();
    depth += Number(part === '(') - Number(part === ')');
    if (part !== '|' || depth > 0) continue;
    texts.push(best);
    best = '';
  }
  return texts.every((text) => text.length >= shortest) ? texts : [];
}

function plainChar(part: string): string | undefined {
  if (/^\\[!-/:-@[-`{-~]$/.test(part)) return part.slice(1);
  return /^[ -~]$/.test(part) && !'.*+?^${}()|[]\\'.includes(part) ? part : undefined;
}
