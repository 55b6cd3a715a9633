/** What the leader does for each kind of job on a volume. */
import type { JobKinds } from './jobs.ts';

export const jobKinds: JobKinds = {};
