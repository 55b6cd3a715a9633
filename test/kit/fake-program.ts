/** A fake `skep` command for a pane. It prints its arguments, echoes its input and exits on Enter. */
import type { RunProgram } from '../../src/tui/program-link.ts';

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

export const fakeProgram: RunProgram = async (args, { size, signal }) => {
  const waiting: Uint8Array[] = [encode(`ran ${args.join(' ')} at ${size.columns}x${size.rows}\r\n`)];
  const exit = Promise.withResolvers<number>();
  let isOver = false;
  let wake = (): void => undefined;
  const end = (code: number): void => {
    isOver = true;
    exit.resolve(code);
    wake();
  };
  signal.addEventListener('abort', () => end(137), { once: true });
  async function* output() {
    for (;;) {
      const data = waiting.shift();
      if (data !== undefined) yield { data };
      else if (isOver) return;
      else await new Promise<void>((resolve) => (wake = resolve));
    }
  }
  return {
    output: output(),
    async write(data) {
      waiting.push(data);
      if (data.includes(13)) end(0);
      wake();
    },
    async resize(next) {
      waiting.push(encode(`now ${next.columns}x${next.rows}\r\n`));
      wake();
    },
    exitCode: exit.promise,
  };
};
