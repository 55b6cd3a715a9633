import { expect, test } from 'vitest';
import { buildState } from '../../../test/kit/builders.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { Touches } from '../../store/core/touches.ts';
import { emptyScope, markTouched } from './scope.ts';

test('switches to a full pass after many changes, and stops adding marks', () => {
  const scope = emptyScope();
  const state = buildState({});
  const change = (from: number, count: number): void => {
    const touched = new Touches(false);
    for (let at = from; at < from + count; at++) touched.lrp(`web-${at}` as ProcessGuid, 0);
    markTouched(scope, touched, state);
  };
  change(0, 10_000);
  change(10_000, 1);
  expect([scope.all, scope.lrps.size]).toEqual([false, 10_001]);
  change(20_000, 5_000);
  expect([scope.all, scope.lrps.size]).toEqual([true, 10_001]);
});
