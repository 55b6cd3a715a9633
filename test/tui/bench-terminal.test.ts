import { expect, test } from 'vitest';
import { watchFirstScreen } from '../../bench/tui/first-screen.ts';

test("the benchmark's terminal answers queries, and finds text that was only partly redrawn", async () => {
  const replies: string[] = [];
  const output = ['\x1b]11;?\x1b\\\x1b[2;1H─\x1b[', '6n\x1b[H[1:LRPs]', '\x1b[1;4Happ\x1b[1C]'];
  const onData = (listener: (data: string) => void) => {
    for (const chunk of output) listener(chunk);
    return { dispose: () => undefined };
  };

  const screen = watchFirstScreen(
    { cols: 20, rows: 3, onData, write: (data) => void replies.push(data) },
    /apps\]/,
  );
  await screen.shownAt;
  expect(screen.text()).toBe('[1:apps]\n─');
  expect(replies).toEqual([expect.stringContaining(']11;rgb:'), '\x1b[2;2R']);
});
