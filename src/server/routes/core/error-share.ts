/** Decides whether a route has too many errors, from its requests in the last minutes. */
import type { Millis } from '../../../model/ids.ts';

const bucketMs = 10_000;
const minuteMs = 60_000;

/** A busy route is judged by its last minute. A quiet one needs more time, and a larger share. */
const limits = [
  { spanMs: minuteMs, errors: 10, share: 0.1 },
  { spanMs: 15 * minuteMs, errors: 5, share: 0.5 },
] as const;
export const errorHistoryMs = 15 * minuteMs;
/** Ignore a single burst, which may span two buckets and is over before anyone can act. */
const leastBuckets = 3;
/** The problem clears after a minute below this error rate, with at least this many requests. */
const recovered = { share: 0.05, requests: 3 } as const;
/** Expire the problem eventually, since an idle route can never show that it has recovered. */
const forgetMs = 60 * minuteMs;

interface Counts {
  readonly requests: number;
  readonly errors: number;
}

export interface Failing extends Counts {
  readonly since: Millis;
  /** The window that the counts cover. */
  readonly spanMs: number;
}

export class ErrorShare {
  /** Oldest first. Periods without requests have no bucket. */
  #buckets: { readonly at: Millis; requests: number; errors: number }[] = [];
  #failing: Failing | undefined;
  #lastErrorAt = 0;

  get failing(): Failing | undefined {
    return this.#failing;
  }

  get isEmpty(): boolean {
    return this.#buckets.length === 0 && this.#failing === undefined;
  }

  add({ requests, errors }: Counts, now: Millis): void {
    const at = now - (now % bucketMs);
    if (this.#buckets.at(-1)?.at !== at) this.#buckets.push({ at, requests: 0, errors: 0 });
    const bucket = this.#buckets.at(-1);
    if (bucket === undefined) return;
    bucket.requests += requests;
    bucket.errors += errors;
    if (errors > 0) this.#lastErrorAt = now;
  }

  judge(now: Millis): void {
    // A clock that was set back leaves buckets in the future.
    this.#buckets = this.#buckets.filter(({ at }) => at <= now && now - at < errorHistoryMs);
    if (this.#failing !== undefined && this.#hasRecovered(now)) {
      this.#failing = undefined;
      this.#buckets = [];
    }
    if (now - this.#lastErrorAt >= errorHistoryMs) return;
    for (const { spanMs, errors, share } of limits) {
      const recent = this.#buckets.filter(({ at }) => now - at < spanMs);
      const [bad, sum] = [recent.filter((one) => one.errors > 0), sumOf(recent)];
      if (bad.length < leastBuckets || sum.errors < errors || sum.errors < share * sum.requests) continue;
      this.#failing = { ...sum, spanMs, since: this.#failing?.since ?? bad[0]?.at ?? now };
      return;
    }
  }

  #hasRecovered(now: Millis): boolean {
    if (now - this.#lastErrorAt >= forgetMs) return true;
    let from = this.#buckets.length;
    const tail = () => sumOf(this.#buckets.slice(from));
    while (
      from > 0 &&
      (now - (this.#buckets[from - 1]?.at ?? 0) < minuteMs || tail().requests < recovered.requests)
    )
      from -= 1;
    const { requests, errors } = tail();
    return requests >= recovered.requests && errors < recovered.share * requests;
  }
}

/** Edge hosts report rates, so counts are fractional. An error may be counted later than its request. */
function sumOf(buckets: readonly Counts[]): Counts {
  const total = (of: keyof Counts) => Math.round(buckets.reduce((sum, one) => sum + one[of], 0));
  return { requests: Math.max(total('requests'), total('errors')), errors: total('errors') };
}
