/** A section of the limits page, and formatters for its values. Values are never rounded. */
import { plural } from '../../../src/base/core/text.ts';

export interface Topic {
  readonly title: string;
  /** The page of the manual that explains the topic. */
  readonly page: string;
  readonly rows: readonly (readonly [what: string, value: string])[];
}

export const count = (number: number): string => number.toLocaleString('en-US');

/** Formats a duration in the largest unit that divides it evenly. */
export function time(ms: number): string {
  const units = { day: 86_400_000, hour: 3_600_000, minute: 60_000 };
  const [unit, unitMs] = Object.entries(units).find(([, one]) => ms % one === 0) ?? [];
  return unit === undefined || unitMs === undefined ? `${ms / 1_000} s` : plural(ms / unitMs, unit);
}

/** Formats a size in the largest unit that divides it evenly. */
export function size(bytes: number): string {
  const units = { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 };
  const [unit, unitBytes] = Object.entries(units).find(([, one]) => bytes % one === 0) ?? ['bytes', 1];
  return `${count(bytes / unitBytes)} ${unit}`;
}
