/** Tracks whether a program is using the alternate screen, so that skep can restore the main screen on exit. */

/** The longest sequence that switches the screen, `ESC [ ? 1 0 4 9 h`. It may arrive in pieces. */
const sequenceLength = 8;
const escape = '\u001b';
const switches = new RegExp(`${escape}\\[\\?(?:47|1047|1049)([hl])`, 'g');

export class ScreenFollower {
  isAlternate = false;
  #end = '';

  push(data: Uint8Array): void {
    // Only ASCII matters here, so treat each byte as a character.
    const text = this.#end + Array.from(data, (byte) => String.fromCharCode(byte)).join('');
    for (const match of text.matchAll(switches)) this.isAlternate = match[1] === 'h';
    this.#end = text.slice(-(sequenceLength - 1));
  }
}
