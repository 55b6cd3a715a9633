import { expect, test } from 'vitest';
import { refusal } from '../../test/kit/refusal.ts';
import { decodeText, readText } from './read-text.ts';

const text = 'A=café\nB=日本\n';

test.each([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\ufeff${text}`)],
  ['little-endian UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['big-endian UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
])('decodes %s', (_, bytes) => expect(decodeText(bytes, 'f')).toBe(text));

test.each([
  ['Latin-1', Buffer.from('A=1\nB=café\nC=3\n', 'latin1'), 2],
  ['Latin-1 without a trailing newline', Buffer.from('A=1\n\nB=café', 'latin1'), 3],
  ['UTF-16 without a byte-order mark', Buffer.from('A=1\n', 'utf16le'), 1],
  ['truncated UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le').subarray(0, -1), 2],
])('rejects %s with the line number', async (_, bytes, line) => {
  const { code, hint, message } = await refusal((async () => decodeText(bytes, 'f'))());
  expect([code, message]).toEqual(['InvalidConfig', `f:${line}: invalid UTF-8`]);
  expect(hint).toContain('save the file as UTF-8');
});

test('rejects an endless file', () => expect(() => readText('/dev/zero')).toThrow('larger than 32 MiB'));
