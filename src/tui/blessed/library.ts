/**
 * The part of blessed that we use: its screen, as a grid that writes only what changed. Its published types do not
 * cover this. These types describe version 0.1.81, which is pinned.
 */
import blessedLibrary from 'blessed';

/** One cell: flags << 18 | foreground << 9 | background, and its character. */
export type BlessedCell = [attr: number, character: string];
/** Only lines marked dirty are redrawn. */
export type BlessedLine = BlessedCell[] & { dirty: boolean };

export interface BlessedScreen {
  lines: BlessedLine[];
  readonly program: {
    cols: number;
    rows: number;
    /** If true, blessed does not show the cursor after drawing. */
    cursorHidden: boolean;
    flush(): void;
  };
  readonly tput: {
    colors: number;
    brokenACS: boolean;
    /** `U8` is 1 if the terminal supports UTF-8 regardless of the locale. */
    readonly numbers: { U8?: number };
    /** Save the cursor before drawing and restore it afterwards. */
    sc: () => string;
    rc: () => string;
  };
  /** Discards the screen buffer and clears the screen. */
  alloc(): void;
  draw(start: number, end: number): void;
  enter(): void;
  leave(): void;
  readonly children: readonly object[];
  append(widget: object): void;
  remove(widget: object): void;
  destroy(): void;
}

/** blessed installs process handlers that exit with status 0 on signals. Setting `_bound` makes it skip them. */
interface Bound {
  _bound?: boolean;
  _exitHandler?: () => void;
  _exceptionHandler?: () => void;
  _sigtermHandler?: () => void;
  _sigintHandler?: () => void;
  _sigquitHandler?: () => void;
}

interface Library {
  readonly Screen: Bound;
  readonly Program: Bound;
  screen(options: Readonly<Record<string, unknown>>): BlessedScreen;
  readonly tput: { readonly ipaths: unknown[] };
  readonly unicode: { charWidth(text: string, index?: number): number };
}

const library = blessedLibrary as unknown as Library;

/** Caches each BMP character's width plus one. 0 means not computed yet. */
const widths = new Uint8Array(0x10000);
const { charWidth } = library.unicode;
// Cache widths: blessed reads an environment variable for every character, which would take half of the frame time.
library.unicode.charWidth = (text, index = 0) => {
  const code = text.charCodeAt(index);
  // Do not cache tabs, whose width depends on the screen, or surrogate halves.
  if (!(code >= 0x20) || (code >= 0xd800 && code < 0xe000)) return charWidth(text, index);
  const known = widths[code] ?? 0;
  if (known !== 0) return known - 1;
  const width = charWidth(text, index);
  widths[code] = width + 1;
  return width;
};

/** A character's width in cells according to blessed. */
export const blessedWidth = (character: string): number => library.unicode.charWidth(character);

export interface BlessedScreenOptions {
  readonly input: NodeJS.EventEmitter;
  readonly output: NodeJS.EventEmitter & { readonly columns: number; readonly rows: number };
  /** A terminfo entry bundled in blessed's `usr` directory. */
  readonly terminal: string;
  readonly unicode: boolean;
}

export function blessedScreen({ input, output, terminal, unicode }: BlessedScreenOptions): BlessedScreen {
  leaveProcessAlone();
  // Force blessed's bundled terminfo, since it misreads the newer format that the system may use.
  library.tput.ipaths.length = 0;
  return library.screen({
    input,
    output,
    terminal,
    fullUnicode: unicode,
    forceUnicode: unicode,
    warnings: false,
  });
}

function leaveProcessAlone(): void {
  const nothing = (): void => undefined;
  Object.assign(library.Screen, {
    _exceptionHandler: nothing,
    _sigtermHandler: nothing,
    _sigintHandler: nothing,
    _sigquitHandler: nothing,
    _exitHandler: nothing,
  });
  library.Program._exitHandler = nothing;
  library.Screen._bound = true;
  library.Program._bound = true;
}
