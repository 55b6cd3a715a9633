import { expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, buildState, builtAt } from '../../../../test/kit/builders.ts';
import type { ActualLrp } from '../../../model/actual-lrp.ts';
import { withCrash } from '../../../model/crash-history.ts';
import type { CellId } from '../../../model/ids.ts';
import { lastResorts } from './last-resort.ts';
import { lrpWork } from './work.ts';

const c2 = 'c2' as CellId;
const exit = { crashCause: { code: 'exited', status: 1 }, crashes: withCrash(undefined, c2, builtAt) };

test.each<[string, Partial<ActualLrp>, string[]]>([
  ['was healthy', { imageData: { cellId: c2, folders: [] } }, []],
  ['has just exited', exit, []],
  ['was stopped', {}, ['web/0']],
])('only a Compose service returns to the host where it %s', (_, facts, instanceFiles) => {
  const hosts = [{ dockerDefaults: {} }, {}].map((kind) => {
    const desired = { ...buildDesired(), ...kind };
    const state = buildState({
      desired: [desired],
      actual: [{ ...buildActual({ state: 'UNCLAIMED' }), ...facts }],
      cells: ['c1', { ...buildCell('c2'), instanceFiles }],
    });
    return lastResorts(state, builtAt)(lrpWork(desired, 0)).dataOn;
  });
  expect(hosts).toEqual(['c2', undefined]);
});
