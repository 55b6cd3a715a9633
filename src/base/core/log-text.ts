/** The text of a log line as people see it. Searches look at the same text. */

const escape = '\u001b';
const colours = new RegExp(`${escape}\\[[0-9;:]{0,64}m`, 'g');
/** Programs write these for a terminal: modes of the keypad, the cursor and pasting, and "clear the line". */
const modes = new RegExp(`${escape}(?:\\[\\?(?:1|25|2004)[hl]|\\[[012]?K|[=>]|\\(B)`, 'g');

/** A carriage return becomes a space, so the steps of a progress bar are apart, and none hides another. */
export function withoutModes(text: string): string {
  const rest = text.includes(escape) ? text.replace(modes, '') : text;
  return rest.includes('\r') ? rest.replace(/^\r|\r$/g, '').replaceAll('\r', ' ') : rest;
}

/** Also without colours. Other control characters stay. */
export const plainText = (text: string): string =>
  text.includes(escape) ? withoutModes(text).replace(colours, '') : withoutModes(text);
