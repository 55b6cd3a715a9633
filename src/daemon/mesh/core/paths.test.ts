import { expect, test } from 'vitest';
import type { PeerView } from '../../../api/mesh/mesh-list.ts';
import type { CellId } from '../../../model/ids.ts';
import { afterProbe, chooseEndpoint, chooseRelay, type Health, type PathFacts, unprobed } from './paths.ts';

const [r1, r2] = ['r1', 'r2'] as [CellId, CellId];
const sight = (more: Partial<PeerView> = {}): PeerView => ({
  name: 'peer' as CellId,
  isFresh: true,
  reachesYou: false,
  misses: [],
  local: [],
  ...more,
});
const relays = (first: Health, second: Health = 'works') =>
  new Map([
    [r1, first],
    [r2, second],
  ]);
const broken: PathFacts = {
  via: undefined,
  used: 'broken',
  direct: 'broken',
  relays: relays('works'),
  sight: sight(),
};

test.each<[string, Partial<PathFacts>, CellId | undefined]>([
  ['a new peer gets time to connect directly', { used: 'unknown', direct: 'unknown' }, undefined],
  ['no direct path', {}, r1],
  ['the peer cannot reach the first relay', { sight: sight({ misses: [r1] }) }, r2],
  ['no relay reaches the peer', { sight: sight({ misses: [r1, r2] }) }, undefined],
  [
    'the relay fails while no server is reachable',
    { via: r1, relays: relays('broken'), sight: undefined },
    r2,
  ],
  ['the relay is revoked', { via: 'gone' as CellId, used: 'works' }, r1],
  ['the first relay is back', { via: r2, used: 'works' }, r2],
  [
    'a saved relay after a boot',
    { via: r2, used: 'unknown', direct: 'unknown', relays: relays('works', 'unknown') },
    r2,
  ],
  [
    'both ends find the direct path',
    { via: r1, used: 'works', direct: 'works', sight: sight({ reachesYou: true }) },
    undefined,
  ],
  ['only this end has found the direct path', { via: r1, used: 'works', direct: 'works' }, r1],
  [
    "the peer's agent is down",
    { via: r1, used: 'works', direct: 'works', sight: sight({ isFresh: false, reachesYou: true }) },
    r1,
  ],
  [
    "the peer's agent is down, and last used another relay",
    { direct: 'works', sight: sight({ isFresh: false, via: r2 }) },
    r2,
  ],
  ['the relay fails, and the direct path works', { via: r1, direct: 'works', sight: undefined }, undefined],
])('chooses a relay: %s', (_, facts, via) => {
  expect(chooseRelay({ ...broken, ...facts })).toBe(via);
});

test('a path is broken after three lost probes in a row', () => {
  let probed = unprobed;
  const healths = [5, undefined, undefined, 5, undefined, undefined, undefined, 5].map((roundTripMs) => {
    probed = afterProbe(probed, roundTripMs);
    return probed.health;
  });
  expect(healths).toEqual([...Array<Health>(6).fill('works'), 'broken', 'works']);
});

test('keeps a working endpoint, and rotates through endpoints on a broken path', () => {
  const facts = { current: 'learnt', given: 'given', sight: sight({ local: ['near'], seenAt: 'seen' }) };
  const tried = (direct: Health) => [0, 1, 2].map((turn) => chooseEndpoint({ ...facts, direct, turn }));
  expect(tried('works')).toEqual(['learnt', 'learnt', 'learnt']);
  expect(tried('broken')).toEqual(['given', 'near', 'seen']);
  expect(chooseEndpoint({ ...facts, given: undefined, sight: undefined, direct: 'broken', turn: 1 })).toBe(
    'learnt',
  );
});
