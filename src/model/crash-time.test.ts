import { expect, test } from 'vitest';
import { hasCrashedSince } from './crash-time.ts';
import type { CellId } from './ids.ts';

test('ignores earlier crashes even if the instance has since restarted', () => {
  const instance = { crashCount: 1, crashes: [{ cellId: 'a' as CellId, at: 10 }], since: 30 };
  expect([hasCrashedSince(instance, 5), hasCrashedSince(instance, 20)]).toEqual([true, false]);
});
