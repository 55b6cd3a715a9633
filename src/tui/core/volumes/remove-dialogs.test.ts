import { expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { volumeViews } from '../../../../test/kit/tui/tui-applications.ts';
import type { CellId } from '../../../model/ids.ts';
import { removeDialog } from './remove-dialogs.ts';

const value = { missing: { files: 1, bytes: 9 }, different: { files: 0, bytes: 0 }, examples: ['invoice'] };

test.each([
  [{ kind: 'answer', value }, /has 1 file[^]*"invoice"/],
  [{ kind: 'failed', error: { code: 'Unavailable', message: 'host b is down' } }, /cannot compare/],
] as const)('deleting an old copy shows the result of the comparison (%#)', (event, expected) => {
  const set = { id: 'old', kind: 'aside', cellId: 'b' as CellId, epoch: 1, at: 0 } as const;
  const driver = drivePage(removeDialog({ ...volumeViews[0]!, sets: [set] }, 0, set));
  const request = driver.send({ kind: 'shown' }).find((effect) => effect.do === 'call');
  expect(request).toMatchObject({ route: 'compareVolumeCopy', input: { query: { set: 'old' } } });

  driver.send({ ...event, id: request!.id });
  expect(driver.screen()).toContain('This deletes');
  expect(driver.screen()).toMatch(expected);
});
