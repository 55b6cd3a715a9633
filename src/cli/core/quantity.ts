/**
 * Strict parsers for durations, sizes, ports and other flag values. Invalid input throws `InvalidRequest` with the
 * value and the expected format.
 */
import { SkepError } from '../../base/core/errors.ts';

const valueMaxChars = 60;

/** Builds the error for an invalid value. */
export function wrongValue(what: string, text: string, expected: string): SkepError {
  const shown = text.length > valueMaxChars ? `${text.slice(0, valueMaxChars)}…` : text;
  return new SkepError('InvalidRequest', `${what}: ${JSON.stringify(shown)} is not ${expected}`, {
    field: what,
  });
}

/** Returns `text` if it is one of `choices`, and throws otherwise. */
export function parseOneOf<T extends string>(what: string, text: string, choices: readonly T[]): T {
  const found = choices.find((choice) => choice === text);
  if (found === undefined) throw wrongValue(what, text, `one of ${choices.join(', ')}`);
  return found;
}

/** Parses a decimal integer in [low, high]. */
export function parseWhole(what: string, text: string, low: number, high: number): number {
  const value = Number(text);
  if (!/^-?\d{1,15}$/.test(text) || value < low || value > high) {
    throw wrongValue(what, text, `a whole number from ${low} to ${high}`);
  }
  return value;
}

/** Parses `CONTAINER:HOST` ports, such as `8080:80`. */
export function parseFixedPort(text: string): { containerPort: number; hostPort: number } {
  const [container, host, ...rest] = text.split(':');
  if (container === undefined || host === undefined || rest.length > 0) {
    throw wrongValue('--host-port', text, 'CONTAINER:HOST, such as 8080:80');
  }
  return {
    containerPort: parseWhole('--host-port', container, 1, 65_535),
    hostPort: parseWhole('--host-port', host, 1, 65_535),
  };
}

const durationUnitsMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};
const durationPart = /(\d+(?:\.\d{1,3})?)(ms|s|m|h|d|w)/g;

/** Parses `500ms`, `90s`, `1m30s`, `2h` or `1d` into milliseconds. Only 0 may omit the unit. */
export function parseDurationMs(what: string, text: string): number {
  if (text === '0') return 0;
  let ms = 0;
  let used = 0;
  for (const [all, amount, unit] of text.matchAll(durationPart)) {
    ms += Number(amount) * (durationUnitsMs[unit ?? ''] ?? Number.NaN);
    used += all.length;
  }
  const whole = Math.round(ms);
  if (used !== text.length || used === 0 || !Number.isSafeInteger(whole)) {
    throw wrongValue(what, text, 'a duration such as 90s, 1m30s or 500ms');
  }
  return whole;
}

/** The lifetime of a token or a user's certificate. */
export function parseTtlMs(text: string, maxDays: number): number {
  const ms = parseDurationMs('--ttl', text);
  if (ms < 60_000 || ms > maxDays * 86_400_000)
    throw wrongValue('--ttl', text, `a duration from 1m to ${maxDays}d`);
  return ms;
}

const sizeUnitsMb: Readonly<Record<string, number>> = {
  b: 2 ** -20,
  k: 2 ** -10,
  m: 1,
  g: 2 ** 10,
  t: 2 ** 20,
};
const wholeMb = /^\d{1,15}$/;
const sizeWithUnit = /^(\d{1,15}(?:\.\d{1,9})?)(?:(b)|([kmgt])(?:i?b)?)$/i;

/** Mebibytes: `256`, `256M`, `1.3G`, `524288k`. Rounds up to a whole MiB. */
export function parseMebibytes(what: string, text: string): number {
  const [, amount, byte, unit = byte ?? ''] = sizeWithUnit.exec(text) ?? [];
  const mb = wholeMb.test(text) ? Number(text) : Number(amount) * (sizeUnitsMb[unit.toLowerCase()] ?? 0);
  if (mb > 0 && mb < 1) throw wrongValue(what, text, 'at least 1 MiB (1M)');
  if (!Number.isSafeInteger(Math.ceil(mb))) {
    throw wrongValue(what, text, 'a size such as 256M, 1.3G, or 256 for 256 MiB');
  }
  return Math.ceil(mb);
}

/** Parses cores into millicores: `0.5` becomes 500. */
export function parseCpuMilli(what: string, text: string): number {
  const milli = Number(text) * 1_000;
  if (!/^\d{1,4}(\.\d{1,3})?$/.test(text) || milli > 1_024_000) {
    throw wrongValue(what, text, 'a number of cores from 0 to 1024 such as 0.5');
  }
  return Math.round(milli);
}

/** Parses a `NAME=VALUE` label. */
export function parseLabel(text: string): readonly [string, string] {
  const at = text.indexOf('=');
  if (at < 1) throw wrongValue('--label', text, 'NAME=VALUE');
  return [text.slice(0, at), text.slice(at + 1)];
}
