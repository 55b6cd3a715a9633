/** Keeps libraries such as xterm.js from printing over the terminal UI. */
import { Console } from 'node:console';
import { Writable } from 'node:stream';

const messageMaxLength = 500;

/** Sends all `console` output to the listener until the signal aborts. */
export function captureConsole(listener: (text: string) => void, signal: AbortSignal): void {
  const sink = new Writable({
    write(chunk: Buffer, _encoding, done) {
      // Deferred, because a library may print while the UI is handling an event.
      queueMicrotask(() => listener(chunk.toString().trim().slice(0, messageMaxLength)));
      done();
    },
  });

  const original = globalThis.console;
  globalThis.console = new Console(sink);
  signal.addEventListener('abort', () => (globalThis.console = original), { once: true });
}
