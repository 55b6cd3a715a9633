/** Rehearsal labels shared by servers and clients. */

import type { Rehearsal } from '../../model/rehearsal.ts';

const labels: Partial<Record<Rehearsal['purpose'], string>> = {
  drill: 'drill',
  failover: 'failover drill',
  restore: 'restored copy',
};

export const rehearsalLabel = ({ purpose }: Pick<Rehearsal, 'purpose'>): string =>
  labels[purpose] ?? 'rehearsal';

export const outcomeWords = {
  passed: 'passed',
  failed: 'FAILED',
  cancelled: 'was cancelled',
} as const;
