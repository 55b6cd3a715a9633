/** A clock that was once ahead leaves times in the future, which must not delay anything. */

/** The tolerance for normal clock skew between hosts. */
const skewMs = 60_000;

export const isFuture = (at: number, now: number): boolean => at > now + skewMs;

/** The latest of these times that is not in the future, or 0. */
export const latestPast = (now: number, ...times: (number | undefined)[]): number =>
  Math.max(0, ...times.map((at = 0) => (isFuture(at, now) ? 0 : at)));
