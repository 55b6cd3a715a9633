import { expect, test } from 'vitest';
import type { CellId } from '../../model/ids.ts';
import { volumeDiskSchema } from '../../model/volume-disk.ts';
import { foundProblem } from './problems.ts';

test.each([
  [{ isSealed: true }, 'may have commits that the database lacks'],
  [{ isSealed: true, isAltered: true }, 'changed outside Skep'],
  [{ isSealed: true, hasCounted: true }, 'not recorded in the cluster state'],
  [{}, 'not recorded in the cluster state'],
])('an unrecorded copy with %j is explained', (label, text) => {
  const reported = { id: 'm1', volumeId: 'v1', domain: 'shop', name: 'data', epoch: 1, ...label };
  const { found = [] } = volumeDiskSchema.parse({ folder: '/v', canSnapshot: false, found: [reported] });
  const place = { cellId: 'b' as CellId, labelled: 'shop/data', folder: '/v/m1/data' };
  expect(found.map((set) => foundProblem({ ...set, ...place }).text)).toEqual([
    expect.stringContaining(text),
  ]);
});
