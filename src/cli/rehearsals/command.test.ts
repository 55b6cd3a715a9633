import { expect, test } from 'vitest';
import type { Rehearsal } from '../../model/rehearsal.ts';
import { toRemove } from './command.ts';

const rowsOf = (...phases: Rehearsal['phase'][]) =>
  phases.map((phase, index) => ({ name: `shop-${index}`, application: 'shop', phase }) as Rehearsal);

test('the name of an application stands for its copy, also behind a newer report', () => {
  expect(toRemove(rowsOf('over', 'kept', 'over'), 'shop').name).toBe('shop-1');
  expect(toRemove(rowsOf('over', 'over'), 'shop').name).toBe('shop-0');
  expect(toRemove(rowsOf('over', 'kept'), 'shop-0').name).toBe('shop-0');
});

test('of several copies it is the newest', () => {
  expect(toRemove(rowsOf('over', 'starting', 'kept'), 'shop').name).toBe('shop-1');
});
