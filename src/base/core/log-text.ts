/** Converts a log line to its displayed text, which searches also match against. */

const escape = '\u001b';
const colours = new RegExp(`${escape}\\[[0-9;:]{0,64}m`, 'g');
/** Terminal escape sequences for keypad, cursor and paste modes, and for clearing the line. */
const modes = new RegExp(`${escape}(?:\\[\\?(?:1|25|2004)[hl]|\\[[012]?K|[=>]|\\(B)`, 'g');

/** Also replaces carriage returns with spaces, so that progress bar updates do not overwrite each other. */
export function withoutModes(text: string): string {
  const rest = text.includes(escape) ? text.replace(modes, '') : text;
  return rest.includes('\r') ? rest.replace(/^\r|\r$/g, '').replaceAll('\r', ' ') : rest;
}

/** Like `withoutModes`, but also strips colours. Other control characters are kept. */
export const plainText = (text: string): string =>
  text.includes(escape) ? withoutModes(text).replace(colours, '') : withoutModes(text);
