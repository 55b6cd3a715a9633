import { describe, expect, test } from 'vitest';
import { notesOf } from './notes.ts';

describe('notes', () => {
  const restoredAt = Date.parse('2026-01-02T21:53:00Z');
  const lrp = (guid: string, index: number, isWanted = false) => ({ guid, index, isWanted });
  const still = 'restored at 21:53 UTC; unknown containers still running:';

  test.each([
    ['none', [], []],
    [
      'LRPs missing from the cluster state',
      [lrp('late', 1), lrp('late', 0), lrp('b', 0)],
      [`${still} 3 (b/0, late/0, late/1); run 'skep rm b late' to stop them`],
    ],
    [
      'a desired LRP gets no advice to remove it',
      [lrp('web', 0, true)],
      [`${still} 1 (web/0); containers belonging to existing services will stop once replaced`],
    ],
    [
      'both missing and desired LRPs',
      [lrp('late', 0), lrp('web', 0, true)],
      [
        `${still} 2 (late/0, web/0); run 'skep rm late' to stop 1 of them; containers belonging to existing services will stop once replaced`,
      ],
    ],
    ['a task, which exits on its own', [{ guid: 'job', isWanted: false }], [`${still} 1 (job)`]],
  ])('unknown containers: %s', (_name, strays, notes) => {
    expect(notesOf({ drainedOff: [], restoredAt, strays })).toEqual(notes);
  });
});
