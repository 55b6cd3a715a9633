/** Per-instance log rate limits, as in Diego. */
import { z } from 'zod';
import { sizeBytes } from './units.ts';

export const logLimitMax = 2 ** 30;
export const logRateSchema = z.number().int().min(0).max(logLimitMax).optional();

export interface LogLimit {
  readonly lines?: number | undefined;
  readonly bytes?: number | undefined;
}

type Limited = { readonly [Name in 'logLinesPerSecond' | 'logBytesPerSecond']?: number | null | undefined };

/** Returns undefined if no limit is set. */
export function logLimitOf({ logLinesPerSecond, logBytesPerSecond }: Limited = {}): LogLimit | undefined {
  const [lines, bytes] = [logLinesPerSecond ?? undefined, logBytesPerSecond ?? undefined];
  return (lines ?? bytes) === undefined ? undefined : { lines, bytes };
}

/** Parses a size such as `500`, `64K` or `1.5MiB`. Returns undefined if it is invalid or too large. */
export function logBytesIn(text: string): number | undefined {
  const bytes = Math.ceil(sizeBytes(text) ?? Infinity);
  return bytes <= logLimitMax ? bytes : undefined;
}

export function logLimitText(work: Limited): string | undefined {
  const { lines, bytes } = logLimitOf(work) ?? {};
  const parts = [
    ...(lines === undefined ? [] : [`${lines} lines`]),
    ...(bytes === undefined ? [] : [`${bytes} bytes`]),
  ];
  return parts.length === 0 ? undefined : `${parts.join(' and ')} a second`;
}
