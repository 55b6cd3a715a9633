/** The operator's terminal, as the UI sees it. The real one is blessed/screen.ts; tests use a fake one. */

import type { Background } from './core/screen/colour.ts';
import type { Frame } from './core/screen/frame.ts';
import type { Key, Size } from './core/screen/key.ts';
import type { Mouse } from './core/screen/mouse.ts';

export interface TerminalFeatures {
  /** 0 means no colour: only bold, underline and inverse. */
  readonly colours: 0 | 8 | 16 | 256;
  /** Absent if the terminal does not report it. */
  readonly background?: Background | undefined;
  readonly unicode: boolean;
  /** True for the Linux console, whose fonts have few symbols. */
  readonly isConsole: boolean;
  /** True over SSH, where the frame rate is lower. */
  readonly remote: boolean;
}

export type TerminalEvent =
  | { readonly kind: 'key'; readonly key: Key }
  /**
   * A bracketed paste, never interpreted as keys. Line endings are as the terminal sent them, usually carriage returns.
   * Pastes over a million characters arrive in several chunks.
   */
  | { readonly kind: 'paste'; readonly text: string }
  /** Only while the mouse is on. */
  | { readonly kind: 'mouse'; readonly mouse: Mouse }
  | { readonly kind: 'resize'; readonly size: Size }
  /** The terminal is writable again after `draw` returned false. */
  | { readonly kind: 'drained' }
  /** The terminal hung up or a termination signal arrived. `exit` is the status to exit with. */
  | { readonly kind: 'ended'; readonly exit: number };

export interface Terminal {
  readonly features: TerminalFeatures;
  readonly size: Size;
  /** Sets the single listener, which receives every event until `close`. */
  listen(listener: (event: TerminalEvent) => void): void;
  /**
   * Draws the frame, writing only the changes. Under backpressure, it writes nothing and returns false; redraw on
   * `drained`. The frame must not be modified afterwards.
   */
  draw(frame: Frame): boolean;
  /** Forces the next frame to be redrawn in full. */
  invalidate(): void;
  /**
   * Restores the terminal and pauses drawing while `run` uses it, for example for an editor with inherited stdio.
   * Settles with the result of `run`.
   */
  lend<T>(run: () => Promise<T>): Promise<T>;
  /**
   * Gives `run` raw access to the terminal until it resolves. Input and output pass through byte for byte, including
   * true colour and mouse, and resizes are reported.
   */
  handOver(run: (wire: TerminalWire) => Promise<void>): Promise<void>;
  /** Job control: restores the terminal, stops the process, and comes back with `fg`. */
  suspend(): void;
  /**
   * Copies to the outermost terminal's clipboard using OSC 52, through tmux and screen. Returns false if the text is
   * too long.
   */
  copy(text: string): boolean;
  bell(): void;
  /**
   * Toggles mouse reporting. It is off initially and while another program has the terminal. Shift still selects text.
   */
  mouse(isOn: boolean): void;
  /** Sets the window title. */
  title(text: string): void;
  /** Bytes written to the terminal so far. */
  readonly written: number;
  /** Restores the terminal; idempotent. */
  close(): void;
}

export interface TerminalWire {
  readonly size: Size;
  onInput(listener: (bytes: Uint8Array) => void): void;
  onResize(listener: (size: Size) => void): void;
  /** Resolves when the terminal has accepted the bytes. */
  write(bytes: Uint8Array): Promise<void>;
}
