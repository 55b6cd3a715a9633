import { expect, test } from 'vitest';
import { refusal } from '../../test/kit/refusal.ts';
import { decodeText, readText } from './read-text.ts';

const text = 'A=café\nB=日本\n';

test.each([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\ufeff${text}`)],
  ['little-endian UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['big-endian UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
  ['text with CR line endings', Buffer.from(text.replaceAll('\n', '\r'))],
])('decodes %s', (_, bytes) => expect(decodeText(bytes, 'f')).toBe(text));

test.each([
  ['Latin-1', Buffer.from('A=1\nB=café\nC=3\n', 'latin1'), /^f:2: invalid UTF-8$/],
  ['Latin-1 without a trailing newline', Buffer.from('A=1\n\nB=café', 'latin1'), /^f:3: invalid/],
  ['UTF-16 without a byte-order mark', Buffer.from(text, 'utf16le'), /^f is not UTF-8 text/, 'UTF-16LE'],
  ['big-endian UTF-16', Buffer.from(text, 'utf16le').swap16(), /^f is not UTF-8 text/, 'UTF-16BE'],
])('rejects %s and suggests an iconv command', async (_, bytes, message, encoding = 'ISO-8859-1') => {
  const { code, hint, message: said } = await refusal((async () => decodeText(bytes, 'f'))());
  expect([code, said, hint]).toEqual([
    'InvalidConfig',
    expect.stringMatching(message),
    expect.stringContaining(`iconv -f ${encoding} -t UTF-8 f`),
  ]);
});

test('rejects an endless file', () => expect(() => readText('/dev/zero')).toThrow('larger than 32 MiB'));
