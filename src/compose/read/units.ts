/** Parses Compose numbers, durations and sizes. Each parser returns undefined for invalid text. */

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

const unitMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};

/** Parses a duration such as `1m30s` into milliseconds. */
export function durationMs(text: string): number | undefined {
  if (text === '0') return 0;
  if (text === '' || text.length > 100) return undefined;
  let total = 0;
  const rest = text.replace(/(\d+(?:\.\d*)?|\.\d+)([nuµμm]s|[smhdw])/gy, (_, count: string, unit: string) => {
    total += Number(count) * (unitMs[unit] ?? 0);
    return '';
  });
  return rest === '' && total < 9e12 ? Math.round(total * 1e6) / 1e6 : undefined;
}

/** Parses `512m`, `1.5GB` or `1GiB`, all as powers of 1024. -1 means no limit. */
export function byteCount(text: string): number | undefined {
  if (text === '-1') return -1;
  const [, count, unit = ' '] =
    /^(\d+(?:\.\d*)?|\.\d+) ?(?:([kmgtp])(?:i?b)?|b)?$/.exec(text.toLowerCase()) ?? [];
  const bytes = Math.floor(Number(count) * 1024 ** ' kmgtp'.indexOf(unit));
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}
