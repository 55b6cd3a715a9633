import type { RevisionFacts } from './application-record.ts';

/** The revision that a rollback returns to: the last one that worked before the latest real deployment. */
export const previousRevision = (history: readonly RevisionFacts[]): RevisionFacts | undefined =>
  history
    .filter(({ isForTasks }) => isForTasks !== true)
    .slice(1)
    .find(({ outcome }) => outcome === 'done');
