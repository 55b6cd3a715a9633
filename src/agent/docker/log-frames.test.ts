import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { logFrames } from './log-frames.ts';
import { joinLines, messagesOf } from './log-messages.ts';

const time = '2026-01-02T03:04:05.000000006Z ';

async function linesOf(log: string, chunkBytes: number): Promise<string[]> {
  const bytes = Buffer.from(log);
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, at) =>
    bytes.subarray(at * chunkBytes, (at + 1) * chunkBytes),
  );
  const lines: string[] = [];
  for await (const { text } of joinLines(messagesOf(logFrames(Readable.from(chunks))))) lines.push(text);
  return lines;
}

test.each([7, 100_000])('splits a TTY log into lines when read in chunks of %i bytes', async (size) => {
  const long = 'x'.repeat(16_384);
  const log = ['grüß\r\n', '\r\n', `at ${time}\r\n`, long, 'end\r\n', '$ ']
    .map((text) => time + text)
    .join('');
  expect(await linesOf(log, size)).toEqual(['grüß', '', `at ${time}`, `${long}end`, '$ ']);
});

test('preserves a long line that the engine has not split', async () => {
  const line = 'a b'.repeat(70_000);
  expect((await linesOf(`${time}${line}\r\n`, 9_000)).join('')).toBe(line);
});
