/**
 * Logs rejected API requests. To stop an attacker from filling the disk, repeats of the same address and error code are
 * only counted for the next ten seconds.
 */
import type { Clock } from '../../base/clock.ts';
import type { ErrorCode } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';

export interface Refusal {
  readonly code: ErrorCode;
  /** The address of the caller. Undefined on the local socket. */
  readonly from: string | undefined;
  /** The caller, in event log format: `alice (viewer, certificate) from 10.0.0.5`. Absent if unidentified. */
  readonly actor?: string | undefined;
  /** What was rejected, such as `GET /v1/lrps` or `a connection`. */
  readonly what: string;
  readonly reason: string;
  readonly requestId?: string | undefined;
}

export interface RefusalLog {
  note(refusal: Refusal): void;
}

const quietMs = 10_000;
/** How many pairs of address and code are counted separately. The others are counted together. */
const sourcesMax = 256;
const textMaxChars = 200;

/** Error codes that may indicate an attack. */
const grave: ReadonlySet<ErrorCode> = new Set(['Unauthenticated', 'Unauthorized', 'TooLarge', 'Busy']);
/** Client bugs. Other errors, such as an unknown name, are normal responses and are not logged. */
const mistakes: ReadonlySet<ErrorCode> = new Set(['InvalidRequest']);

export function refusalLog(log: Log, clock: Clock): RefusalLog {
  const sources = new Map<string, { toldAt: number; more: number }>();

  function sourceOf(key: string, now: number): { toldAt: number; more: number } {
    const known = sources.get(key);
    if (known !== undefined) return known;
    if (sources.size >= sourcesMax) forget(sources, now);
    const name = sources.size >= sourcesMax ? 'others' : key;
    const source = sources.get(name) ?? { toldAt: -Infinity, more: 0 };
    sources.set(name, source);
    return source;
  }

  return {
    note({ code, from = 'the local socket', actor, what, reason, requestId }) {
      if (!grave.has(code) && !mistakes.has(code)) return;
      const now = clock.monotonic();
      const source = sourceOf(`${code} ${from}`, now);
      if (now < source.toldAt + quietMs) {
        source.more += 1;
        return;
      }
      const fields = {
        code,
        from,
        actor,
        requestId,
        what: what.slice(0, textMaxChars),
        reason: reason.slice(0, textMaxChars),
        /** Number of lines suppressed since the last one for this address and code. */
        moreBefore: source.more === 0 ? undefined : source.more,
      };
      source.toldAt = now;
      source.more = 0;
      if (grave.has(code)) log.warn('api.refused', fields);
      else log.info('api.refused', fields);
    },
  };
}

/** Removes sources whose quiet period has ended. */
function forget(sources: Map<string, { toldAt: number }>, now: number): void {
  for (const [key, { toldAt }] of sources) if (now >= toldAt + quietMs) sources.delete(key);
}
