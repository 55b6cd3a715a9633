import { expect, test } from 'vitest';
import { volumeViews } from '../../../../test/kit/tui/tui-applications.ts';
import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import type { CellId } from '../../../model/ids.ts';
import type { PageContext } from '../page.ts';
import { volumeRow } from './volume-pages.ts';

test.each([
  ['a routine sync leaves the warning in place', undefined, 'its backup is overdue'],
  ['a requested sync shows its progress', 'ana', 'standby copy: queued'],
])('%s', (_, by, shown) => {
  const volume: VolumeView = {
    ...volumeViews[0]!,
    sets: [{ id: 'copy', kind: 'standby', cellId: 'b' as CellId, epoch: 1, at: 0 }],
    problems: [{ severity: 'warning', text: 'its backup is overdue', hint: '' }],
    job: { kind: 'copy', id: 'sync', since: 0, by },
  };
  expect(volumeRow(volume, { now: 0 } as PageContext).values['why']).toContain(shown);
});
