/** Replaces the timestamps in an API response with durations such as `for 5 s`, so that tests need not compute them. */
import { withSpans } from '../../src/api/moments.ts';

export const inSpans = <T>(said: T, now: number): T =>
  said === undefined ? said : (JSON.parse(withSpans(JSON.stringify(said), now)) as T);
