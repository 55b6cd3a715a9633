/**
 * Extracts literals from a regex such that every match contains at least one. This lets a search skip most lines
 * without parsing them.
 */

const token = /\\[pP]\{[^}]*\}|\\[xuck\dQ]|\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|\{\d*,?\d*\}|./gs;
const shortest = 2;

/** Returns ASCII literals only. Empty if there are none, or if the regex is too unusual to analyze safely. */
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
    // This quantifier can make the preceding character optional.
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
