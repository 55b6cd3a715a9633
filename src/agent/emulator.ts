/** The interface to a terminal emulator. A console needs it to remember the screen for clients that join later. */
import type { TerminalSize } from './runtime.ts';

export interface Emulator {
  /** Renders program output. Resolves once it is on the screen. */
  write(data: Uint8Array): Promise<void>;
  resize(size: TerminalSize): void;
  /**
   * Output that brings a terminal of the same size to the same state. It clears the terminal, then writes the newest
   * `scrollbackLines` lines above the screen, the screen, colours, modes and the cursor.
   */
  paint(scrollbackLines: number): string;
  /** The title that the program set, or ''. It is not escaped. */
  readonly title: string;
  /** Frees the memory. Do not use the emulator after this. */
  close(): void;
}

export interface EmulatorOptions {
  readonly size: TerminalSize;
  /** How many lines are kept above the screen. */
  readonly scrollbackLines: number;
  /** Called with the terminal's response to a query from the program, such as for the cursor position. */
  onAnswer(answer: string): void;
}

/** The first call loads the emulator, so a cell without consoles does not need its memory. */
export type CreateEmulator = (options: EmulatorOptions) => Promise<Emulator>;
