import { expect, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { parseFacts } from './core/facts.ts';
import type { Peer } from './core/ports.ts';
import { confirmClosed } from './network.ts';

test('a route port that the host firewall refuses is not closed if the host later reports the packet', async () => {
  const host: Peer = {
    destination: 'a',
    name: 'a',
    address: '10.0.0.1',
    isServer: true,
    isArriving: true,
    getsRules: true,
    facts: parseFacts('addresses=10.0.0.1'),
  };
  const clock = virtualClock();
  const lines = new Set<string>();
  const refused = [80, 443].map((port) => ({ host, port }));
  const closed = confirmClosed(refused, new Map([[host, lines]]), clock, new AbortController().signal);

  await clock.advance(500);
  lines.add('syn 80 10.0.0.9');
  await clock.advance(5_000);
  expect(await closed).toEqual([{ host, port: 443 }]);
});
