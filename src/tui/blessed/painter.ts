/**
 * Converts a frame into terminal output, using blessed's screen to write only the differences. blessed gets no real
 * streams, so it cannot read keys, change modes or write on its own.
 */
import { EventEmitter } from 'node:events';
import { nearestColour } from '../core/screen/colour.ts';
import type { Frame } from '../core/screen/frame.ts';
import type { Size } from '../core/screen/key.ts';
import { type BlessedLine, type BlessedScreen, blessedScreen, blessedWidth } from './library.ts';
import type { TerminalProfile } from './profile.ts';

/** `enter`, `leave` and `paint` return the text to write. */
export interface Painter {
  /** Switches to a cleared alternate screen, enables bracketed paste and hides the cursor. */
  enter(): string;
  /** Undoes `enter`. */
  leave(): string;
  /** Do not modify the frame afterwards, because the next one is compared with it. */
  paint(frame: Frame): string;
  /** Sets the screen size and forces a full redraw. */
  resize(size: Size): void;
  /** Forces a full redraw of the next frame. */
  invalidate(): void;
  /**
   * Draws only ASCII and wide characters from now on. For terminals that render many narrow characters at double width,
   * as some East Asian ones do.
   */
  avoidNarrow(): void;
  /** Destroys the blessed screen. */
  close(): void;
}

/** How blessed marks the second cell of a wide character. */
const secondHalf = '\0';
const placeholder = '·';
/** The attribute value for the terminal's default colour, and also the colour bit mask. */
const ownColour = 0x1ff;

const escape = '\x1b';
/** Matches blessed's redundant move to the start of a line before it moves to the changed cell. */
const idleMoves = new RegExp(`${escape}\\[\\d+;1H(?=${escape}\\[\\d+;\\d+H)`, 'g');

const show = '\x1b[?25h';
const hide = '\x1b[?25l';
const bracketedPaste = { on: '\x1b[?2004h', off: '\x1b[?2004l' };
/** Cancels any partial sequence and resets styles and character sets. */
const calm = '\x18\x1b[m\x0f';

export const createPainter = (profile: TerminalProfile, size: Size): Painter =>
  new BlessedPainter(profile, size);

class BlessedPainter implements Painter {
  readonly #profile: TerminalProfile;
  readonly #screen: BlessedScreen;
  readonly #reduced: Uint16Array;
  /** The frame on screen, or undefined if unknown. */
  #last: Frame | undefined;
  #written = '';
  /** The last cursor sequence written. */
  #cursor = '';
  #avoidsNarrow = false;

  constructor(profile: TerminalProfile, size: Size) {
    this.#profile = profile;
    this.#reduced = colourTable(profile.colours);
    this.#screen = openScreen(profile, size, (text) => {
      this.#written += text;
    });
    this.#take();
  }

  enter(): string {
    this.#screen.enter();
    this.#last = undefined;
    this.#cursor = '';
    return this.#take() + bracketedPaste.on + hide;
  }

  leave(): string {
    this.#screen.leave();
    return calm + bracketedPaste.off + this.#take() + show;
  }

  paint(frame: Frame): string {
    this.#forget();
    this.#blit(frame);
    this.#last = frame;
    this.#screen.draw(0, Math.min(frame.rows, this.#screen.program.rows) - 1);
    const drawn = this.#take().replace(idleMoves, '');
    const { cursor } = frame;
    const wanted = cursor === undefined ? hide : `\x1b[${cursor.y + 1};${cursor.x + 1}H${show}`;
    if (drawn === '' && wanted === this.#cursor) return '';
    // Hide the cursor while drawing, so it does not jump around.
    const before = this.#cursor !== hide && drawn !== '' ? hide : '';
    const isHidden = this.#cursor === hide || before !== '';
    this.#cursor = wanted;
    return before + drawn + (wanted === hide && isHidden ? '' : wanted);
  }

  resize({ columns, rows }: Size): void {
    this.#screen.program.cols = columns;
    this.#screen.program.rows = rows;
    this.#last = undefined;
  }

  invalidate(): void {
    this.#last = undefined;
  }

  avoidNarrow(): void {
    this.#avoidsNarrow = true;
    this.#last = undefined;
  }

  close(): void {
    this.#screen.destroy();
    this.#written = '';
  }

  #take(): string {
    this.#screen.program.flush();
    const taken = this.#written;
    this.#written = '';
    return taken;
  }

  /** If the screen contents are unknown, clears them so all non-blank cells are redrawn. */
  #forget(): void {
    if (this.#last !== undefined) return;
    this.#cursor = '';
    this.#written += calm;
    this.#screen.alloc();
  }

  #blit(frame: Frame): void {
    const columns = Math.min(frame.columns, this.#screen.program.cols);
    const rows = Math.min(frame.rows, this.#screen.program.rows);
    for (let y = 0; y < rows; y += 1) {
      if (this.#last !== undefined && isSameRow(frame, this.#last, y)) continue;
      const line = this.#screen.lines[y];
      if (line !== undefined && this.#blitLine(frame, y, line, columns)) line.dirty = true;
    }
  }

  #blitLine(frame: Frame, y: number, line: BlessedLine, columns: number): boolean {
    const from = y * frame.columns;
    let isChanged = false;
    for (let x = 0; x < columns; x += 1) {
      const cell = line[x];
      if (cell === undefined) continue;
      const attr = this.#reduce(frame.attrs[from + x] ?? 0);
      const character = this.#shown(frame, from + x, x + 1 < columns);
      if (cell[0] === attr && cell[1] === character) continue;
      cell[0] = attr;
      cell[1] = character;
      isChanged = true;
    }
    return isChanged;
  }

  /** Returns the character, or a substitute if blessed and the frame disagree about its width. */
  #shown(frame: Frame, at: number, hasNext: boolean): string {
    const character = frame.characters[at] ?? ' ';
    if (character.length === 1 && character >= ' ' && character <= '~') return character;
    const { unicode } = this.#profile;
    if (character === '') {
      const isWide = blessedWidth(frame.characters[at - 1] ?? ' ') === 2;
      return unicode && isWide ? secondHalf : ' ';
    }
    const isWide = hasNext && frame.characters[at + 1] === '';
    if (this.#avoidsNarrow && !isWide) return '?';
    if (blessedWidth(character) === (isWide ? 2 : 1)) return character;
    return unicode ? placeholder : '?';
  }

  #reduce(attr: number): number {
    if (this.#profile.colours === 256) return attr;
    const fg = this.#reduced[(attr >> 9) & ownColour] ?? ownColour;
    const bg = this.#reduced[attr & ownColour] ?? ownColour;
    return ((attr >> 18) << 18) | (fg << 9) | bg;
  }
}

/** Skips unchanged rows cheaply, since scanning blessed's lines touches ten times as much memory. */
function isSameRow(frame: Frame, before: Frame, y: number): boolean {
  if (frame.columns !== before.columns) return false;
  const end = (y + 1) * frame.columns;
  for (let at = y * frame.columns; at < end; at += 1)
    if (frame.attrs[at] !== before.attrs[at] || frame.characters[at] !== before.characters[at]) return false;
  return true;
}

function openScreen(
  profile: TerminalProfile,
  { columns, rows }: Size,
  write: (text: string) => void,
): BlessedScreen {
  const output = Object.assign(new EventEmitter(), { columns, rows, isTTY: true, writable: true, write });
  const { terminal, unicode } = profile;
  const screen = blessedScreen({ input: new EventEmitter(), output, terminal, unicode });
  screen.tput.colors = 256;
  // Draw lines with real characters, never the alternate character set.
  screen.tput.brokenACS = true;
  if (!unicode) screen.tput.numbers.U8 = 0;
  // `paint` positions the cursor itself for every frame.
  screen.tput.sc = () => '';
  screen.tput.rc = () => '';
  // blessed enters the alternate screen on creation. Leave it until `enter` is called.
  screen.leave();
  screen.program.cursorHidden = true;
  return screen;
}

/** Maps palette numbers to the nearest supported colour. `ownColour` maps to itself. */
function colourTable(colours: TerminalProfile['colours']): Uint16Array {
  const table = new Uint16Array(512).fill(ownColour);
  if (colours === 0) return table;
  for (let colour = 0; colour < 256; colour += 1)
    table[colour] = colours === 256 ? colour : nearestColour(colour, colours);
  return table;
}
