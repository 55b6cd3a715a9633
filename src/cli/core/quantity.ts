/**
 * Strict parsers for durations, sizes, ports and other flag values. Invalid input throws `InvalidRequest` with the
 * value and the expected format.
 */
import { SkepError } from '../../base/core/errors.ts';
import { durationMs, sizeBytes } from '../../model/units.ts';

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

/** Parses `500ms`, `90s`, `1m30s`, `2h` or `1d` into milliseconds. Only 0 may omit the unit. */
export function parseDurationMs(what: string, text: string): number {
  const ms = durationMs(text);
  // Less than a millisecond would round to 0, which often disables a limit.
  if (ms === undefined || (ms > 0 && ms < 1))
    throw wrongValue(what, text, 'a duration such as 90s, 1m30s or 500ms');
  return Math.round(ms);
}

/** The lifetime of a token or a user's certificate. */
export function parseTtlMs(text: string, maxDays: number): number {
  const ms = parseDurationMs('--ttl', text);
  if (ms < 60_000 || ms > maxDays * 86_400_000)
    throw wrongValue('--ttl', text, `a duration from 1m to ${maxDays}d`);
  return ms;
}

/** Parses a size into bytes. Returns undefined if it is invalid or has no unit. */
export const sizeWithUnit = (text: string): number | undefined =>
  /[a-z]$/i.test(text) ? sizeBytes(text) : undefined;

/** Mebibytes: `256`, `256M`, `1.3G`, `524288k`. Rounds up to a whole MiB. */
export function parseMebibytes(what: string, text: string): number {
  const bytes = /^\d+$/.test(text) ? sizeBytes(`${text}M`) : sizeWithUnit(text);
  if (bytes === undefined) throw wrongValue(what, text, 'a size such as 256M, 1.3G, or 256 for 256 MiB');
  if (bytes > 0 && bytes < 2 ** 20) throw wrongValue(what, text, 'at least 1 MiB (1M)');
  return Math.ceil(bytes / 2 ** 20);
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
