/** Parses durations and sizes in Docker's notation. Each parser returns undefined for invalid text. */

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

/** Parses `500`, `512m`, `1.5GB` or `1GiB` into bytes, as powers of 1024. The result is not rounded. */
export function sizeBytes(text: string): number | undefined {
  const [, count, unit = ' '] =
    /^(\d+(?:\.\d*)?|\.\d+) ?(?:([kmgtp])(?:i?b)?|b)?$/.exec(text.toLowerCase()) ?? [];
  const bytes = Number(count) * 1024 ** ' kmgtp'.indexOf(unit);
  return bytes <= Number.MAX_SAFE_INTEGER ? bytes : undefined;
}
