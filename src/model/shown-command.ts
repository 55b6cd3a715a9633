/**
 * What everybody may read of a command. Any word can be a password, so this keeps the few that cannot, and does not
 * search for those that look like one.
 */

export const hidden = '(hidden)';

const program = /^[a-z./][a-z./_-]*$/;
const shell = /(^|\/)(a|ba|da|z)?sh$/;
/** A flag or a reference to a secret, without a value. */
const harmless = /^(--|--[a-z][a-z.-]{0,63}|-[a-zA-Z]|\$\{[\w.-]+\})$/;
const flagWithValue = /^(--[a-z][a-z.-]{0,63}=|-[a-zA-Z](?=.))/s;
/** So a second pass changes nothing. */
const mask = /^\(hidden(, from definition \d+)?\)$/;

export const isMask = (text: string): boolean => mask.test(text);

/** @param maskOf what stands for the hidden part of a word */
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

/** For reasons and events, which every role reads. */
export const shownLine = (words: readonly string[]): string => shownCommand(words).join(' ');

/** The query of a URL may hold a token. */
export function shownPath(path: string, maskOf: (path: string) => string = () => hidden): string {
  return path.replace(/(?<=\?).+/s, (query) => (mask.test(query) ? query : maskOf(path)));
}
