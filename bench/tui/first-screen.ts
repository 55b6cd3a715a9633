/** Emulates the terminal while the UI starts. The UI redraws only changed cells, so its raw output cannot be searched. */
import xterm from '@xterm/headless';
import { visibleText } from '../../test/kit/tui/pty.ts';

interface Pty {
  readonly cols: number;
  readonly rows: number;
  onData(listener: (data: string) => void): { dispose(): void };
  write(data: string): void;
}

/** `shownAt` is when the output arrived that made the screen match. Emulation then stops, so it cannot delay keys. */
export function watchFirstScreen(pty: Pty, pattern: RegExp): { shownAt: Promise<number>; text(): string } {
  const emulator = new xterm.Terminal({ cols: pty.cols, rows: pty.rows, allowProposedApi: true });
  emulator.onData((reply) => pty.write(reply));
  // A headless terminal has no background colour to report.
  emulator.parser.registerOscHandler(11, () => {
    pty.write('\x1b]11;rgb:1e1e/1e1e/1e1e\x1b\\');
    return true;
  });

  const shownAt = new Promise<number>((resolve) => {
    const listener = pty.onData((data) => {
      const at = performance.now();
      emulator.write(data, () => {
        if (!pattern.test(visibleText(emulator))) return;
        listener.dispose();
        resolve(at);
      });
    });
  });
  return { shownAt, text: () => visibleText(emulator) };
}
