/**
 * Detects the terminal's capabilities and clipboard access, and suggests alternatives if the UI cannot run. Uses only
 * the environment, since a late terminal reply would look like key presses.
 */

import type { Background } from '../core/screen/colour.ts';
import type { TerminalFeatures } from '../terminal.ts';

// OSC 52 sets the clipboard of the user's terminal, even across SSH hops. It is wrapped so tmux and screen pass it on.

/** Terminals such as xterm and hterm silently drop longer text. */
export const clipboardMaxBytes = 74_994;
/** The maximum string length for GNU screen. */
const screenChunkLength = 76;

/** Returns undefined if the text is too long. */
export function clipboardSequence(
  text: string,
  multiplexer: 'tmux' | 'screen' | undefined,
): string | undefined {
  const bytes = Buffer.from(text, 'utf8');
  if (bytes.length > clipboardMaxBytes) return undefined;
  const sequence = `\x1b]52;c;${bytes.toString('base64')}\x07`;
  // tmux handles the sequence (`set-clipboard on`) or forwards the wrapped one (`allow-passthrough on`). Both are off
  // by default, so `copyToTmux` is also used.
  if (multiplexer === 'tmux') return `${sequence}\x1bPtmux;\x1b${sequence}\x1b\\`;
  if (multiplexer === 'screen')
    return inChunks(sequence)
      .map((chunk) => `\x1bP${chunk}\x1b\\`)
      .join('');
  return sequence;
}

const inChunks = (text: string): string[] => text.match(new RegExp(`[^]{1,${screenChunkLength}}`, 'g')) ?? [];

export interface TerminalProfile extends TerminalFeatures {
  /** One of blessed's bundled terminfo entries, since it cannot read all system formats. */
  readonly terminal: 'linux' | 'xterm' | 'xterm-256color';
  /** The multiplexer in use. Sequences for the outer terminal must be wrapped for it. */
  readonly multiplexer: 'tmux' | 'screen' | undefined;
}

export type Environment = Readonly<Record<string, string | undefined>>;

interface TerminalStreams {
  readonly input: { readonly isTTY?: boolean | undefined };
  readonly output: { readonly isTTY?: boolean | undefined };
}

const instead =
  "use commands such as 'skep ps', 'skep hosts', 'skep events' or 'skep logs -f'; see 'skep --help'";

/** Why the terminal UI cannot run here and what to use instead; undefined when it can. */
export function refusal(env: Environment, { input, output }: TerminalStreams): string | undefined {
  if (output.isTTY !== true)
    return `cannot start the UI, because standard output is not a terminal: ${instead}`;
  if (input.isTTY !== true)
    return `cannot start the UI, because standard input is not a terminal: ${instead}`;
  const term = env['TERM'] ?? '';
  if (term === '') return `cannot start the UI, because TERM is not set: set TERM, or ${instead}`;
  if (/^(dumb|unknown|emacs)\b/.test(term))
    return `the terminal (TERM=${escaped(term)}) does not support cursor positioning: ${instead}`;
  return undefined;
}

export function profileOf(env: Environment): TerminalProfile {
  const term = env['TERM'] ?? '';
  // screen on a console calls itself `screen.linux`.
  const isConsole = /^(screen\.)?linux/.test(term);
  return {
    terminal: term.startsWith('linux') ? 'linux' : /^vt\d/.test(term) ? 'xterm' : 'xterm-256color',
    colours: coloursOf(env, term),
    background: declaredBackground(env) ?? (isConsole ? 'dark' : undefined),
    isConsole,
    unicode: /utf-?8/i.test(env['LC_ALL'] || env['LC_CTYPE'] || env['LANG'] || ''),
    remote: Boolean(env['SSH_TTY'] || env['SSH_CONNECTION'] || env['MOSH_CONNECTION']),
    multiplexer: env['TMUX'] ? 'tmux' : env['STY'] ? 'screen' : undefined,
  };
}

/** COLORFGBG ends with the palette number of the background. 8 is dark grey in most colour schemes. */
function declaredBackground(env: Environment): Background | undefined {
  const colour = /;(\d{1,2})$/.exec(env['COLORFGBG'] ?? '')?.[1];
  if (colour === undefined) return undefined;
  return colour === '7' || Number(colour) > 8 ? 'light' : 'dark';
}

/** Terminals that support 256 colours even without a `-256color` suffix. */
const capable =
  /256|direct|truecolor|kitty|ghostty|alacritty|foot|wezterm|iterm|konsole|gnome|vte|contour|rio/i;

function coloursOf(env: Environment, term: string): TerminalFeatures['colours'] {
  // https://no-color.org: set to anything but the empty string.
  if (env['NO_COLOR']) return 0;
  if (/^vt\d/.test(term) || /-m(ono)?$/.test(term)) return 0;
  if (term.startsWith('linux')) return /16color/.test(term) ? 16 : 8;
  if (env['COLORTERM'] || capable.test(term)) return 256;
  // xterm, tmux and rxvt support the eight bright colours even without `-256color`. Assume that others do not.
  return /^(xterm|tmux|rxvt)/.test(term) || /16color/.test(term) ? 16 : 8;
}

const escaped = (text: string): string => text.replace(/[^\x20-\x7e]/g, '?').slice(0, 40);
