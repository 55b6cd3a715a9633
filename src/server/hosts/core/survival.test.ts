import { expect, test } from 'vitest';
import { type HostFacts, survivalOf } from './survival.ts';

/** An uppercase letter is an unreachable server. */
const voters = (names: string) =>
  names.split('').map((name) => ({ server: name.toLowerCase(), isReachable: name === name.toLowerCase() }));
const edge = { isEdge: false, others: 0, held: [], hasPublicAddress: false };
const of = (more: Partial<HostFacts>) =>
  survivalOf({ host: 'a', voters: voters('abc'), stayers: [], edge, ...more });
const risks = (more: Partial<HostFacts>): string =>
  of(more)
    .risks.map(({ text }) => text)
    .join();

test.each([
  ['abc', /^$/],
  ['Abc', /^$/],
  ['bC', /^$/],
  ['abcdE', /^$/],
  ['a', /the only server/],
  ['ab', /one of only two servers/],
  ['abC', /quorum would be lost without this host and c/],
  ['abcDE', /quorum would be lost without this host and d, e/],
])('assesses the risk to quorum when servers %s lose host a', (names, said) => {
  expect(risks({ voters: voters(names) })).toMatch(said);
});

test('an unmovable LRP runs with fewer instances, pauses for its volume or blocks the reboot', () => {
  const stayer = { here: 1, elsewhere: 0, volumes: [], why: 'no room' };
  const found = of({
    stayers: [
      { ...stayer, guid: 'web', elsewhere: 2 },
      { ...stayer, guid: 'replicas', elsewhere: 1, volumes: ['data.0'] },
      { ...stayer, guid: 'db', volumes: ['data'] },
      { ...stayer, guid: 'big' },
    ],
  });
  expect(found.notes).toEqual([
    'web will temporarily run with 2 of 3 instances',
    'replicas will temporarily run with 1 of 2 instances',
  ]);
  expect(found.pauses).toEqual([{ guid: 'db', volumes: ['data'] }]);
  expect(found.risks.map(({ text }) => text)).toEqual([
    'big would be down because it cannot be scheduled elsewhere (no room)',
  ]);
});

test.each([
  [{ isEdge: true }, /all routes would be down/],
  [{ isEdge: true, others: 1 }, /^$/],
  [{ isEdge: true, others: 1, held: [{ address: '10.0.0.9', hasHeir: true }] }, /^$/],
  [{ isEdge: true, others: 1, held: [{ address: '10.0.0.9', hasHeir: false }] }, /floating IP 10.0.0.9/],
])('assesses the risks for an edge host: %j', (change, said) => {
  expect(risks({ edge: { ...edge, ...change } })).toMatch(said);
});
