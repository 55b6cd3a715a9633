/** data-guards.test.ts tests the guards through the API. */
import { expect, test } from 'vitest';
import { buildActual, buildCell, buildState } from '../../../test/kit/builders.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { directoryAdvice } from './data-places.ts';

const cells = [buildCell('a')];
const actual = [buildActual({ guid: 'files', cellId: 'a', state: 'RUNNING' })];

test.each([
  ['runs', { cells, actual }, 'stop files, copy the directory to'],
  ['is stopped', { cells }, 'copy the directory to'],
  ['has lost its host', { actual }, 'stop files, put your own copy of the directory on'],
])('tailors the host directory advice to an LRP that %s', (_, records, steps) => {
  expect(directoryAdvice(buildState(records), 'files' as ProcessGuid, 'a' as CellId)).toBe(
    `${steps} another host, and add a constraint for that host`,
  );
});
