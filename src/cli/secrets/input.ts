/** Reads a secret or file value verbatim from stdin or a file. On a terminal, prompts for a secret. */
import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type SecretId, secretMaxBytes, secretText } from '../../model/secret-use.ts';
import type { Cli } from '../session/cli.ts';
import { mayAsk } from '../session/prompt.ts';

export const howToSet = ({ kind, name }: SecretId): string => `skep ${kind} set ${name} < FILE`;

export async function readValue(cli: Cli, id: SecretId, path: string | undefined): Promise<Buffer> {
  if (path !== undefined) return withinLimit(id, await readPath(cli, path));
  if (cli.io.stdin.isTTY !== true) return await readUntil(cli, id, () => false);
  if (id.kind === 'file' || !mayAsk(cli)) {
    const message = `cannot read the value of ${secretText(id)} from a terminal: pipe or redirect it to standard input`;
    throw new SkepError('InvalidRequest', message, { hint: howToSet(id) });
  }
  cli.io.stdin.setRawMode?.(true);
  try {
    const value = await askHidden(cli, id, `Value of ${secretText(id)} (not shown): `);
    if (value === '' || value === (await askHidden(cli, id, 'Confirm value: '))) return Buffer.from(value);
    throw new SkepError('InvalidRequest', 'the values do not match: nothing was changed');
  } finally {
    cli.io.stdin.setRawMode?.(false);
  }
}

/** Reads at most one byte past the limit, since a device may never reach EOF. */
async function readPath({ signal }: Cli, path: string): Promise<Buffer> {
  try {
    return await buffer(createReadStream(path, { end: secretMaxBytes, signal }));
  } catch (cause) {
    throw new SkepError('InvalidRequest', `--from-file: ${messageOf(cause)}`, {
      field: '--from-file',
      cause,
    });
  }
}

const [ctrlC, ctrlD, ctrlU] = ['\x03', '\x04', '\x15'] as const;

async function askHidden(cli: Cli, id: SecretId, question: string): Promise<string> {
  cli.io.stderr.write(question);
  const ends = ['\r', '\n', ctrlC, ctrlD];
  const typed = String(await readUntil(cli, id, (chunk) => ends.some((end) => chunk.includes(end))));
  cli.io.stderr.write('\n');
  if (typed.includes(ctrlC) || typed.includes(ctrlD)) throw new SkepError('Cancelled', 'nothing was changed');
  const chars: string[] = [];
  for (const char of typed.replace(/[\r\n]+$/, '')) {
    if (char === '\x7f' || char === '\b') chars.pop();
    else if (char === ctrlU) chars.length = 0;
    else chars.push(char);
  }
  if (chars.every((char) => char >= ' ')) return chars.join('');
  throw new SkepError(
    'InvalidRequest',
    'the value contains a line break or control character: nothing was changed',
    {
      hint: `read the value from a file instead: ${howToSet(id)}`,
    },
  );
}

async function readUntil(
  { io: { stdin }, signal }: Cli,
  id: SecretId,
  isLast: (chunk: Buffer) => boolean,
): Promise<Buffer> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const chunks: Buffer[] = [];
  let bytes = 0;
  const take = (data: Uint8Array | string): void => {
    const chunk = Buffer.from(data);
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > secretMaxBytes || isLast(chunk)) resolve();
  };
  stdin.on('data', take);
  stdin.on('end', resolve);
  signal.addEventListener('abort', () => resolve(), { once: true });
  stdin.resume();
  await promise;
  stdin.off('data', take);
  stdin.off('end', resolve);
  stdin.pause();
  signal.throwIfAborted();
  return withinLimit(id, Buffer.concat(chunks));
}

function withinLimit(id: SecretId, value: Buffer): Buffer {
  if (value.length <= secretMaxBytes) return value;
  throw new SkepError(
    'TooLarge',
    `${secretText(id)} is larger than ${secretMaxBytes / 1_024} KiB: nothing was changed`,
    {
      hint:
        id.kind === 'file'
          ? 'include large files in the container image instead'
          : 'add an encrypted copy of the file to the image, and store only the decryption key as a secret',
    },
  );
}
