/**
 * Reads user-written text files: env files, settings, contexts and edited specs. Unknown encodings are rejected rather
 * than converted.
 */
import { isUtf8 } from 'node:buffer';
import { closeSync, openSync, readSync } from 'node:fs';
import { SkepError } from './core/errors.ts';

const maxMib = 32;

/** Throws Node's error when the file cannot be read, and the errors of `decodeText`. */
export function readText(path: string): string {
  const file = openSync(path, 'r');
  try {
    // A pipe has no size, so the bytes are counted as they come.
    const [chunks, chunk]: [Buffer[], Buffer] = [[], Buffer.allocUnsafe(65_536)];
    for (let total = 0; total <= maxMib * 2 ** 20; ) {
      const count = readSync(file, chunk);
      if (count === 0) return decodeText(Buffer.concat(chunks), path);
      chunks.push(Buffer.from(chunk.subarray(0, count)));
      total += count;
    }
    throw new SkepError('InvalidConfig', `${path} is larger than ${maxMib} MiB`, {
      hint: 'check that you specified the right file',
    });
  } finally {
    closeSync(file);
  }
}

/**
 * Decodes UTF-8, or UTF-16 with a byte-order mark. Strips the mark and converts classic Mac line endings. Throws
 * `InvalidConfig` for anything else, without echoing the content.
 * @param name the file name, for error messages
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const encoding = encodingOf(bytes);
  const zeroAt = encoding === 'utf-8' ? bytes.indexOf(0) : -1;
  if (zeroAt >= 0) {
    const order = zeroAt % 2 === 0 ? 'BE' : 'LE';
    throw new SkepError('InvalidConfig', `${name} is not UTF-8 text: it contains NUL bytes`, {
      hint: `if it is UTF-16, save it as UTF-8: iconv -f UTF-16${order} -t UTF-8 ${name} > NEW-FILE`,
    });
  }
  if (encoding === 'utf-8' && !isUtf8(bytes)) {
    throw new SkepError('InvalidConfig', `${name}:${firstWrongLine(bytes)}: invalid UTF-8`, {
      hint: `save the file as UTF-8. To convert it from Latin-1: iconv -f ISO-8859-1 -t UTF-8 ${name} > NEW-FILE`,
    });
  }
  const text = new TextDecoder(encoding).decode(bytes);
  return text.includes('\n') ? text : text.replaceAll('\r', '\n');
}

function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

function firstWrongLine(bytes: Uint8Array): number {
  let line = 1;
  for (let from = 0; ; line++) {
    const end = bytes.indexOf(0x0a, from);
    if (end < 0 || !isUtf8(bytes.subarray(from, end))) return line;
    from = end + 1;
  }
}
