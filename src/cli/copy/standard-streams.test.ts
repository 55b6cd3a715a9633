import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { expect, onTestFinished, test } from 'vitest';
import type { Cli } from '../session/cli.ts';
import { Tally } from './progress.ts';
import { fromInput } from './standard-streams.ts';

const archive = pack();
archive.entry({ name: 'a' }, 'text');
archive.finalize();
const tar = await buffer(archive);
const zipped = gzipSync(tar);

function read(input: Buffer): Promise<Buffer> {
  const over = new AbortController();
  onTestFinished(() => over.abort());
  const cli = { io: { stdin: Readable.from([input]) } } as unknown as Cli;
  return buffer(fromInput(cli, { tally: new Tally(), admit: () => undefined, signal: over.signal }));
}

test('decompresses a tar.gz', async () => {
  expect(await read(zipped)).toEqual(tar);
});

test.each([
  ['cut', zipped.subarray(0, 40)],
  ['damaged', Buffer.concat([zipped.subarray(0, 10), Buffer.alloc(40, 0xff)])],
])('rejects a %s tar.gz as invalid input', async (_how, input) => {
  await expect(read(input)).rejects.toMatchObject({
    code: 'InvalidRequest',
    message: expect.stringContaining('standard input is not a valid tar or tar.gz'),
  });
});
