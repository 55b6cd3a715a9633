/** Parses Compose numbers and sizes. Each parser returns undefined for invalid text. */
import { sizeBytes } from '../../model/units.ts';

/** Parses an unquoted scalar as Compose does. `yes`, `22:22` and dates remain strings. */
export function bareValue(text: string): bigint | number | boolean | undefined {
  if (/^(true|True|TRUE|false|False|FALSE)$/.test(text)) return /^t/i.test(text);
  if (text.length > 100 || !/^[-+.\d]/.test(text)) return undefined;
  const digits = text.replaceAll('_', '');
  const [, sign, whole] = /^([-+]?)(0x[\da-f]+|0o?[0-7]+|0b[01]+|[1-9]\d*|0)$/i.exec(digits) ?? [];
  if (whole) return BigInt(whole.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n);
  return decimal(digits);
}

export function decimal(text: string): number | undefined {
  const number = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(text) ? Number(text) : Number.NaN;
  return Number.isFinite(number) ? number : undefined;
}

/** Parses a size into whole bytes. -1 means no limit. */
export function byteCount(text: string): number | undefined {
  const bytes = text === '-1' ? -1 : sizeBytes(text);
  return bytes === undefined ? undefined : Math.floor(bytes);
}
