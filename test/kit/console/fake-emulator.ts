/** A fake terminal that stores writes verbatim, so a console shows exactly what its program wrote. */
import type { CreateEmulator, EmulatorOptions } from '../../../src/agent/emulator.ts';

/** Answers each device attributes query (`ESC [ c`) with `ESC [ ? 1 ; 2 c`, like a real terminal. */
export const fakeEmulator: CreateEmulator = async ({ size, onAnswer }: EmulatorOptions) => {
  let text = '';
  let { columns, rows } = size;
  const decoder = new TextDecoder();
  return {
    async write(data) {
      const more = decoder.decode(data, { stream: true });
      text += more;
      if (more.includes('\u001b[c')) onAnswer('\u001b[?1;2c');
    },
    resize(next) {
      ({ columns, rows } = next);
    },
    paint: () => `<${columns}x${rows}>${text}`,
    get title() {
      return text.split('\u001b]2;')[1]?.split('\u0007')[0] ?? '';
    },
    close: () => undefined,
  };
};
