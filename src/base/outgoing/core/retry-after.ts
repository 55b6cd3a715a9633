/** The pause that a `Retry-After` header asks for, in seconds or as a date. Each caller has its own upper limit. */
export function retryAfterMs(header: string | undefined, now: number): number | undefined {
  if (header === undefined) return undefined;
  const waitMs = /^-?[\d.]+$/.test(header) ? Math.ceil(Number(header) * 1_000) : Date.parse(header) - now;
  return Number.isFinite(waitMs) && waitMs > 0 ? waitMs : undefined;
}
