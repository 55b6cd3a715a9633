/**
 * Redacts commands for display. Any argument could be a password, so this allowlists the few safe forms instead of
 * searching for passwords.
 */

export const hidden = '(hidden)';

const program = /^[a-z./][a-z./_-]*$/;
const shell = /(^|\/)(a|ba|da|z)?sh$/;
/** A flag or a reference to a secret, without a value. */
const harmless = /^(--|--[a-z][a-z.-]{0,63}|-[a-zA-Z]|\$\{[\w.-]+\})$/;
const flagWithValue = /^(--[a-z][a-z.-]{0,63}=|-[a-zA-Z](?=.))/s;
/** Recognizing the mask makes redaction idempotent. */
const mask = /^\(hidden(, from definition \d+)?\)$/;

export const isMask = (text: string): boolean => mask.test(text);

/** @param maskOf returns the placeholder for a redacted argument */
export function shownCommand(
  words: readonly string[],
  maskOf: (word: string) => string = () => hidden,
): string[] {
  return words.map((word, at) => {
    const isLine = at === 0 || (at === 2 && words[1] === '-c' && shell.test(words[0] ?? ''));
    const [first = ''] = word.split(/\s/, 1);
    if (word === '' || harmless.test(word) || (isLine && program.test(word))) return word;
    const kept = isLine && program.test(first) ? `${first} ` : (flagWithValue.exec(word)?.[0] ?? '');
    return mask.test(word.slice(kept.length)) ? word : kept + maskOf(word);
  });
}

/** Redacts a command for failure reasons and events, which all roles can read. */
export const shownLine = (words: readonly string[]): string => shownCommand(words).join(' ');

/** Redacts the query string, which may contain a token. */
export function shownPath(path: string, maskOf: (path: string) => string = () => hidden): string {
  return path.replace(/(?<=\?).+/s, (query) => (mask.test(query) ? query : maskOf(path)));
}
