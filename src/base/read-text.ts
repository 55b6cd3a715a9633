/** Reads text files that users write, such as Compose files, env files, settings and edited specs. */
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { SkepError } from './core/errors.ts';
import { readSmallFile } from './small-file.ts';

/** Throws the errors of `readBytes` and `decodeText`. */
export const readText = (path: string, readBytes = readSmallFile): string =>
  decodeText(readBytes(path), path);

/**
 * Decodes UTF-8, or UTF-16 with a byte-order mark, using the Encoding Standard's `decode` algorithm. Throws
 * `InvalidConfig` if the result is garbled, without echoing the content.
 * @param name the file name, for error messages
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const text = legacyHookDecode(bytes);
  const garbledAt = text.search(/[\0\ufffd]/);
  if (garbledAt < 0) return text;
  const line = text.slice(0, garbledAt).split('\n').length;
  throw new SkepError('InvalidConfig', `${name}:${line}: invalid UTF-8`, {
    hint: 'save the file as UTF-8, and check that line for NUL or replacement characters',
  });
}
