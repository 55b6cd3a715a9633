import { expect, test } from 'vitest';
import type { FailoverPair } from '../../model/volume-failover.ts';
import { HomeRole } from './home-role.ts';

test('a restored store that has forgotten a handover does not lift its block', () => {
  const pair = { id: 'pair', data: 'copy' } as FailoverPair;
  const home = new HomeRole([]);
  home.acceptVerdict(pair, 'granted', 0, 0);
  home.block([pair.id]);

  for (const verdict of ['replaced', 'released'] as const) home.acceptVerdict(pair, verdict, 0, 0);
  expect(home.mayStartOn('copy', 0)).toBe(false);
});
