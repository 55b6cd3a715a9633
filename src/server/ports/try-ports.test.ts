import { expect, test } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import type { Asking } from '../ask-cell.ts';
import type { NeededPort } from './core/needed-ports.ts';
import { tryTwice } from './try-ports.ts';

const from = buildCell('h1', { address: '10.0.0.1' });
const needed = [29_999, 32_767].map(
  (port): NeededPort => ({
    from,
    to: 'h2',
    purpose: 'services',
    label: '',
    address: '10.0.0.2',
    port,
    protocol: 'tcp',
  }),
);

/** @param rounds for each query, the ports on which h2 saw a packet, or undefined if it does not respond */
async function tryWith(rounds: (number[] | undefined)[]) {
  const sent: number[][] = [];
  const dispatcher: Asking['dispatcher'] = {
    async openStream(_cellId, request) {
      if (request.kind === 'tryPorts') sent.push(request.tries.map(({ port }) => port));
      const answer =
        request.kind === 'tryPorts'
          ? request.tries.map(() => 'refused')
          : rounds.shift()?.map((port) => ({ address: from.address, port, protocol: 'tcp', ageMs: 0 }));
      if (answer === undefined) throw new Error('it has no link');
      const { left, right } = socketPair();
      void right.send(packFrame('stdout', Buffer.from(JSON.stringify(answer))));
      return left;
    },
  };
  const { tried, silent } = await tryTwice(
    { dispatcher, clock: virtualClock() },
    needed,
    new AbortController().signal,
  );
  const closed = tried.filter(({ problem }) => problem !== '').map(({ port }) => port);
  return { sent, open: tried.length - closed.length, closed, silent: silent.map(({ cellId }) => cellId) };
}

const both = [29_999, 32_767];

test.each([
  ['probes open ports only once', [both], { sent: [both], open: 2, closed: [], silent: [] }],
  [
    'retries if a host has lost its record of the probes',
    [[], both],
    { sent: [both, both], open: 2, closed: [], silent: [] },
  ],
  [
    'reports a port as closed after two failures',
    [[29_999], []],
    { sent: [both, [32_767]], open: 1, closed: [32_767], silent: [] },
  ],
  [
    'reports a port as unknown if the retry gets no response',
    [[], undefined],
    { sent: [both, both], open: 0, closed: [], silent: ['h2'] },
  ],
])('%s', async (_what, rounds, expected) => expect(await tryWith(rounds)).toEqual(expected));
