import { expect, test } from 'vitest';
import { buildLrpWork } from '../../../../test/kit/builders.ts';
import { orderBatch, workKey } from './batch.ts';

test('a replacement gets the capacity freed by its old instance, ahead of higher priorities', () => {
  const urgent = buildLrpWork('urgent', 0, 64, 1, { priority: 5 });
  const renewed = { ...buildLrpWork('web', 3, 64), isRenewal: true };
  expect(orderBatch([renewed, urgent]).map(workKey)).toEqual(['lrp/urgent/0', 'lrp/web/3']);
  const inPlace = { ...renewed, ownsRoom: true };
  expect(orderBatch([urgent, inPlace]).map(workKey)).toEqual(['lrp/web/3', 'lrp/urgent/0']);
});
