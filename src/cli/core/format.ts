/** Formats ages, amounts, times and colours for display. */

import { exactSpan } from '../../base/core/words.ts';

export type ColourMode = 'auto' | 'always' | 'never';

/** Precedence: the flag, NO_COLOR, FORCE_COLOR or CLICOLOR_FORCE, then TTY detection. */
export function usesColour(
  mode: ColourMode,
  env: Readonly<Record<string, string | undefined>>,
  isTerminal: boolean,
): boolean {
  if (mode !== 'auto') return mode === 'always';
  if ((env['NO_COLOR'] ?? '') !== '') return false;
  const forced = env['FORCE_COLOR'] ?? env['CLICOLOR_FORCE'] ?? '';
  if (forced !== '') return forced !== '0';
  return isTerminal && env['TERM'] !== 'dumb';
}

export const paintCodes = { red: 31, green: 32, yellow: 33, cyan: 36, dim: 2, bold: 1 } as const;
export type Colour = keyof typeof paintCodes;

export type Paint = (colour: Colour, text: string) => string;

/** Returns a function that colours text if colour is enabled. */
export function painter(isOn: boolean): Paint {
  return (colour, text) => (isOn ? `\u001b[${paintCodes[colour]}m${text}\u001b[0m` : text);
}

const palette = [36, 33, 32, 35, 34, 96, 93, 92, 95, 94] as const;

/** Chooses one of ten colours by the hash of a key, so that an instance has the same colour every time. */
export function paintByKey(isOn: boolean, key: string, text: string): string {
  if (!isOn) return text;
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = (hash * 31 + key.charCodeAt(i)) >>> 0;
  return `\u001b[${palette[hash % palette.length]}m${text}\u001b[0m`;
}

const second = 1_000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;

/** Like `exactSpan`, but supports days and keeps only the two largest units: `45s`, `3m20s`, `2h5m`, `4d3h`. */
export function formatDuration(ms: number): string {
  const step = ms < hour ? second : ms < day ? minute : hour;
  const whole = Math.max(0, ms - (ms % step));
  if (whole < day) return exactSpan(whole);
  return `${Math.floor(whole / day)}d${whole % day === 0 ? '' : exactSpan(whole % day)}`;
}

/** Formats the time since `at` for a table column. */
export function formatAge(at: number, now: number): string {
  return formatDuration(now - at);
}

/**
 * Formats as `2026-11-21T18:45:06.123Z`, or as local time without a zone if `offsetMinutes` (as from
 * `getTimezoneOffset`) is given.
 */
export function formatTime(at: number, offsetMinutes: number | undefined): string {
  if (offsetMinutes === undefined) return new Date(at).toISOString();
  return new Date(at - offsetMinutes * minute).toISOString().slice(0, -1);
}
