/** A section of the page of timers and caps, and how its values are written. Each value is exact. */
import { plural } from '../../../src/base/core/text.ts';

export interface Topic {
  readonly title: string;
  /** The page of the manual that explains the topic. */
  readonly page: string;
  readonly rows: readonly (readonly [what: string, value: string])[];
}

export const count = (number: number): string => number.toLocaleString('en-US');

/** In the largest unit that divides it. */
export function time(ms: number): string {
  const units = { day: 86_400_000, hour: 3_600_000, minute: 60_000 };
  const [unit, unitMs] = Object.entries(units).find(([, one]) => ms % one === 0) ?? [];
  return unit === undefined || unitMs === undefined ? `${ms / 1_000} s` : plural(ms / unitMs, unit);
}

/** In the largest unit that divides it. */
export function size(bytes: number): string {
  const units = { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 };
  const [unit, unitBytes] = Object.entries(units).find(([, one]) => bytes % one === 0) ?? ['bytes', 1];
  return `${count(bytes / unitBytes)} ${unit}`;
}
