import { expect, test } from 'vitest';
import { fullyConnected } from './quorum.ts';

test.each<[Record<string, string[]>, string]>([
  [{}, 'abcde'],
  [{ a: ['b'] }, 'acde'],
  [{ a: ['b', 'c', 'd'] }, 'bcde'],
  [{ a: ['e'], b: ['e'] }, 'abcd'],
  [{ a: ['b'], c: ['d'] }, 'ace'],
])('with the broken links %j, the largest connected group is %s', (links, expected) => {
  const servers = ['a', 'b', 'c', 'd', 'e'].map((server) => ({ server, unreachablePeers: links[server] }));
  expect(
    fullyConnected(servers)
      .map(({ server }) => server)
      .join(''),
  ).toBe(expected);
});
