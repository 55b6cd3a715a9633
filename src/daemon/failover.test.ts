import { expect, test } from 'vitest';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { PeerLink } from '../agent/failover/peer-link.ts';
import { silentLog } from '../base/log.ts';
import type { FailoverPair } from '../model/volume-failover.ts';
import { failoverPorts } from './failover.ts';

function host(cellId: string) {
  const options = { config: { dataDir: '', address: '' }, clock: virtualClock(), log: silentLog };
  const ports = failoverPorts({
    ...options,
    router: { bindsAddresses: true },
    stranded: { trackFence: () => undefined },
    signal: new AbortController().signal,
  });
  const { publicKey, privateKey } = ports.createKeys();
  const sent: string[] = [];
  const link = new PeerLink({ ...ports, send: (_to, text) => sent.push(text) }, cellId, privateKey);
  return { peer: { cellId, address: '', publicKey }, link, sent };
}

test('a home host accepts only unmodified grants from its standby host', () => {
  const [home, standby, stranger] = [host('a'), host('b'), host('b')];
  const pair = { id: 'pair', home: home.peer, standby: standby.peer } as FailoverPair;
  const grant = { kind: 'grant', run: 'r', sentAt: 5 } as const;
  for (const { link } of [standby, stranger]) link.send(pair, grant);

  const read = (text = '') => home.link.read(text, (id) => ({ ...pair, id }))?.message;
  const [genuine = ''] = standby.sent;
  expect(read(genuine)).toEqual(grant);
  for (const text of [
    stranger.sent[0],
    genuine.replace(':5', ':9'),
    genuine.replace('pair', 'next'),
    '',
    'a b {',
  ])
    expect(read(text)).toBeUndefined();
});
