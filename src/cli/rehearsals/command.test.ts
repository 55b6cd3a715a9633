import { expect, test } from 'vitest';
import type { Rehearsal } from '../../model/rehearsal.ts';
import { toRemove } from './command.ts';

const rowsOf = (...phases: Rehearsal['phase'][]) =>
  phases.map((phase, index) => ({ name: `shop-${index}`, application: 'shop', phase }) as Rehearsal);

test('an application name selects its existing test copy over a newer finished rehearsal', () => {
  expect(toRemove(rowsOf('over', 'kept', 'over'), 'shop').name).toBe('shop-1');
  expect(toRemove(rowsOf('over', 'over'), 'shop').name).toBe('shop-0');
  expect(toRemove(rowsOf('over', 'kept'), 'shop-0').name).toBe('shop-0');
});

test('selects the newest of several test copies', () => {
  expect(toRemove(rowsOf('over', 'starting', 'kept'), 'shop').name).toBe('shop-1');
});
