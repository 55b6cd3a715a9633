/**
 * A fake of the interface in src/tui/terminal.ts. Tests press keys, read the screen as text and simulate a slow
 * connection.
 */
import { type Frame, frameText } from '../../../src/tui/core/screen/frame.ts';
import { createInputParser } from '../../../src/tui/core/screen/input-parser.ts';
import type { Size } from '../../../src/tui/core/screen/key.ts';
import type { Terminal, TerminalEvent, TerminalFeatures, TerminalWire } from '../../../src/tui/terminal.ts';

export interface FakeTerminal extends Terminal {
  /** Sends raw keyboard input, such as `'dd\r\x1b[A'`. A trailing ESC is the Escape key. */
  type(bytes: string): void;
  paste(text: string): void;
  resize(size: Size): void;
  /** Simulates a hangup or a signal. */
  end(exit: number): void;
  /** While stalled, `draw` returns false. Ending the stall emits `drained`. */
  stall(stalled: boolean): void;
  /** Returns the screen's text without trailing spaces. */
  screenText(): string;
  readonly frame: Frame | undefined;
  /** The number of frames drawn. */
  readonly frames: number;
  /** The copy, bell, title, lend, handover and suspend calls in order, such as `copy web/0`. */
  readonly said: readonly string[];
  /** The bytes written while the terminal was handed over. */
  readonly wired: string;
  readonly closed: boolean;
}

export function fakeTerminal(
  size: Size = { columns: 80, rows: 24 },
  features: TerminalFeatures = { colours: 256, unicode: true, isConsole: false, remote: false },
): FakeTerminal {
  const parser = createInputParser();
  const said: string[] = [];
  let current = size;
  let listener: (event: TerminalEvent) => void = () => undefined;
  let frame: Frame | undefined;
  let frames = 0;
  let stalled = false;
  let closed = false;
  let wired = '';
  /** Receives input while the terminal is handed over. */
  let wireInput: ((bytes: Uint8Array) => void) | undefined;
  let wireResize: ((size: Size) => void) | undefined;

  const wire: TerminalWire = {
    get size() {
      return current;
    },
    onInput(next) {
      wireInput = next;
    },
    onResize(next) {
      wireResize = next;
    },
    write(bytes) {
      wired += Buffer.from(bytes).toString();
      return Promise.resolve();
    },
  };

  return {
    features,
    get size() {
      return current;
    },
    listen(next) {
      listener = next;
    },
    draw(next) {
      if (stalled) return false;
      frame = next;
      frames += 1;
      return true;
    },
    invalidate: () => void said.push('invalidate'),
    async lend(run) {
      said.push('lend');
      const result = await run();
      listener({ kind: 'resize', size: current });
      return result;
    },
    async handOver(run) {
      said.push('handOver');
      await run(wire);
      wireInput = undefined;
      wireResize = undefined;
      listener({ kind: 'resize', size: current });
    },
    suspend: () => void said.push('suspend'),
    copy(text) {
      said.push(`copy ${text}`);
      return text.length <= 74_994;
    },
    bell: () => void said.push('bell'),
    mouse: (isOn) => void (isOn && said.push('mouse')),
    title: (text) => void said.push(`title ${text}`),
    written: 0,
    close() {
      closed = true;
    },
    type(bytes) {
      if (wireInput !== undefined) return wireInput(Buffer.from(bytes));
      for (const event of [...parser.push(bytes), ...parser.flush()]) listener(event);
    },
    paste: (text) => listener({ kind: 'paste', text }),
    resize(next) {
      current = next;
      if (wireResize !== undefined) wireResize(next);
      else listener({ kind: 'resize', size: next });
    },
    end: (exit) => listener({ kind: 'ended', exit }),
    stall(next) {
      stalled = next;
      if (!next) listener({ kind: 'drained' });
    },
    screenText: () => (frame === undefined ? '' : frameText(frame)),
    get frame() {
      return frame;
    },
    get frames() {
      return frames;
    },
    said,
    get wired() {
      return wired;
    },
    get closed() {
      return closed;
    },
  };
}
