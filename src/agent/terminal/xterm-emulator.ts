/**
 * The terminal emulator for consoles, based on headless xterm. xterm does not expose the scroll region, cursor shape or
 * mouse modes, so this file tracks them.
 */
import { SerializeAddon } from '@xterm/addon-serialize';
import { Unicode11Addon } from '@xterm/addon-unicode11';
import type { Terminal } from '@xterm/headless';
import xterm from '@xterm/headless';
import type { CreateEmulator, EmulatorOptions } from '../emulator.ts';

// Some sequences take a count that determines how much work the emulator does. Scrolling by two billion lines would
// block the agent.

/** Control sequences that take a line count: insert, delete, scroll up and scroll down. */
const byRows = ['L', 'M', 'S', 'T'] as const;
/** Control sequences that take a character count: insert, repeat, and forward and backward tab. */
const byCells = ['@', 'b', 'I', 'Z'] as const;

/**
 * Ignores sequences whose count exceeds the screen size. A real terminal would clamp it, but no known program relies on
 * that.
 */
function refuseCostlySequences(terminal: Terminal): void {
  const isBeyond = (params: readonly (number | number[])[], limit: number): boolean =>
    typeof params[0] === 'number' && params[0] > limit;
  for (const final of byRows) {
    terminal.parser.registerCsiHandler({ final }, (params) => isBeyond(params, terminal.rows));
  }
  for (const final of byCells) {
    terminal.parser.registerCsiHandler({ final }, (params) => isBeyond(params, terminal.cols));
  }
}

// The scroll region, which xterm does not expose.

interface ScrollRegion {
  /** First and last row, 1-based. */
  readonly top: number;
  readonly bottom: number;
}

interface FollowedModes {
  /** Undefined means the whole screen. */
  readonly regions: { normal: ScrollRegion | undefined; alternate: ScrollRegion | undefined };
  /** How the mouse is reported: 1005, 1006, 1015 or 1016. */
  readonly mouseEncodings: ReadonlySet<number>;
  /** The cursor shape (DECSCUSR), or 0 for the terminal's default. */
  cursorStyle: number;
  showsCursor: boolean;
}

interface ModeFollower {
  readonly current: FollowedModes;
  /** Clears the scroll region, as any terminal does on resize. */
  resized(): void;
}

const mouseEncodings: ReadonlySet<number> = new Set([1005, 1006, 1015, 1016]);
const cursorVisible = 25;

function followModes(terminal: Terminal): ModeFollower {
  const encodings = new Set<number>();
  const current: FollowedModes = {
    regions: { normal: undefined, alternate: undefined },
    mouseEncodings: encodings,
    cursorStyle: 0,
    showsCursor: true,
  };
  const freeRegions = (): void => {
    current.regions.normal = undefined;
    current.regions.alternate = undefined;
  };
  const reset = (): boolean => {
    freeRegions();
    encodings.clear();
    current.cursorStyle = 0;
    current.showsCursor = true;
    return false;
  };
  const setModes = (params: readonly (number | number[])[], isOn: boolean): boolean => {
    for (const mode of params) {
      if (mode === cursorVisible) current.showsCursor = isOn;
      if (typeof mode !== 'number' || !mouseEncodings.has(mode)) continue;
      if (isOn) encodings.add(mode);
      else encodings.delete(mode);
    }
    return false;
  };
  // Every handler returns false, so that xterm handles the sequence too.
  const { parser } = terminal;
  parser.registerCsiHandler({ prefix: '?', final: 'h' }, (params) => setModes(params, true));
  parser.registerCsiHandler({ prefix: '?', final: 'l' }, (params) => setModes(params, false));
  parser.registerCsiHandler({ intermediates: ' ', final: 'q' }, ([style]) => {
    current.cursorStyle = typeof style === 'number' && style <= 6 ? style : 0;
    return false;
  });
  parser.registerCsiHandler({ final: 'r' }, ([top, bottom]) => {
    current.regions[terminal.buffer.active.type] = regionOf(top, bottom, terminal.rows);
    return false;
  });
  parser.registerCsiHandler({ intermediates: '!', final: 'p' }, reset);
  parser.registerEscHandler({ final: 'c' }, reset);
  return { current, resized: freeRegions };
}

/** A missing or too large number means the edge of the screen (DECSTBM). A region needs at least two rows. */
function regionOf(top: unknown, bottom: unknown, rows: number): ScrollRegion | undefined {
  const first = typeof top === 'number' && top > 0 ? top : 1;
  const last = typeof bottom === 'number' && bottom > 0 && bottom < rows ? bottom : rows;
  if (first >= last || (first === 1 && last === rows)) return undefined;
  return { top: first, bottom: last };
}

const esc = '\x1b';
/** Long output is written in chunks to avoid blocking the event loop. */
const pieceBytes = 1_024;
const titleMaxChars = 1_000;
/**
 * Resets the client's terminal to the normal screen and the default mouse, focus, paste and wrap modes, then clears the
 * screen. Scrollback is kept.
 */
const clean = [
  `${esc}[?1049l${esc}[!p${esc}[r${esc}[?6l${esc}[?1l${esc}>${esc}[4l${esc}[?7h${esc}[?25h${esc}[0 q`,
  `${esc}[?9l${esc}[?1000l${esc}[?1002l${esc}[?1003l${esc}[?1004l${esc}[?1005l${esc}[?1006l${esc}[?1015l`,
  `${esc}[?2004l${esc}(B${esc}[0m${esc}[H${esc}[2J`,
].join('');

export const xtermEmulator: CreateEmulator = async (options: EmulatorOptions) => {
  const { size, scrollbackLines, onAnswer } = options;
  const terminal = new xterm.Terminal({
    cols: size.columns,
    rows: size.rows,
    scrollback: scrollbackLines,
    allowProposedApi: true,
    logLevel: 'off',
  });
  const serializer = new SerializeAddon();
  terminal.loadAddon(serializer);
  terminal.loadAddon(new Unicode11Addon());
  terminal.unicode.activeVersion = '11';
  let title = '';
  terminal.onTitleChange((text) => {
    title = text.slice(0, titleMaxChars);
  });
  terminal.onData(onAnswer);
  const modes = followModes(terminal);
  refuseCostlySequences(terminal);

  return {
    write: (data) =>
      new Promise((resolve) => {
        for (let from = pieceBytes; from < data.length; from += pieceBytes) {
          terminal.write(data.subarray(from - pieceBytes, from));
        }
        const last = Math.max(0, Math.ceil(data.length / pieceBytes) - 1) * pieceBytes;
        terminal.write(data.subarray(last), resolve);
      }),
    resize({ columns, rows }) {
      terminal.resize(columns, rows);
      modes.resized();
    },
    paint: (lines) => clean + serializer.serialize({ scrollback: lines }) + rest(terminal, modes.current),
    get title() {
      return title;
    },
    close: () => terminal.dispose(),
  };
};

/**
 * Restores the state that the serializer omits. Setting a scroll region moves the cursor, so it is repositioned
 * afterwards.
 */
function rest(terminal: xterm.Terminal, modes: FollowedModes): string {
  const { active } = terminal.buffer;
  const region = modes.regions[active.type];
  const { originMode } = terminal.modes;
  const parts = [region === undefined ? '' : `${esc}[${region.top};${region.bottom}r`];
  if (region !== undefined || originMode) {
    if (originMode) parts.push(`${esc}[?6h`);
    const row = active.cursorY + 1 - (originMode && region !== undefined ? region.top - 1 : 0);
    parts.push(`${esc}[${row};${Math.min(active.cursorX + 1, terminal.cols)}H`);
  }
  for (const mode of modes.mouseEncodings) parts.push(`${esc}[?${mode}h`);
  if (modes.cursorStyle !== 0) parts.push(`${esc}[${modes.cursorStyle} q`);
  if (!modes.showsCursor) parts.push(`${esc}[?25l`);
  return parts.join('');
}
