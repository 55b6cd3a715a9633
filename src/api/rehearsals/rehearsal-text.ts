/** Rehearsals in words, for servers and clients. */

import type { Rehearsal } from '../../model/rehearsal.ts';

export const rehearsalLabel = ({ purpose }: Pick<Rehearsal, 'purpose'>): string =>
  purpose === 'drill' ? 'drill' : purpose === 'restore' ? 'restored copy' : 'rehearsal';

export const outcomeWords = {
  passed: 'passed',
  failed: 'FAILED',
  cancelled: 'was cancelled',
} as const;
