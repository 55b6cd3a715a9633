import { expect, test } from 'vitest';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { untilFinished } from './finish.ts';

const never = Number.POSITIVE_INFINITY;

interface Case {
  /** When the last connection closes. Undefined for a host-network container. */
  readonly connectedMs?: number;
  /** When the last request finishes. Undefined if no server responds. */
  readonly openMs?: number;
  readonly waitMs?: number;
}

test.each<[string, Case, number]>([
  ['nothing is connected', { connectedMs: 0, openMs: never }, 0],
  ['a connection is idle', { connectedMs: never, openMs: 0 }, 2],
  ['a request takes 25 s', { connectedMs: 25_000, openMs: never }, 25],
  ['a slow request and an idle connection', { connectedMs: never, openMs: 25_000 }, 25],
  ['a slow request on the host network', { openMs: 25_000 }, 25],
  ['no open request on the host network', { openMs: 0 }, 0],
  ['a request never ends', { connectedMs: never, openMs: never }, 60],
  ['a longer configured limit', { connectedMs: never, openMs: never, waitMs: 90_000 }, 90],
  ['no server is reachable', { connectedMs: never }, 60],
])('delays the stop signal until the instance has drained: %s', async (_what, one, seconds) => {
  const { connectedMs, openMs, waitMs = 60_000 } = one;
  const clock = virtualClock();
  const since = clock.monotonic();
  const isBefore = (ms: number): boolean => clock.monotonic() - since < ms;
  const count = connectedMs === undefined ? undefined : async () => Number(isBefore(connectedMs));
  const requests = async () => {
    if (openMs === undefined) throw new Error('no server');
    return { isOpen: isBefore(openMs), waitMs };
  };
  const { signal } = new AbortController();
  const ended = untilFinished(count, { signal, requests }, clock).then(() => clock.monotonic());
  await clock.advance(100_000);
  expect(Math.floor(((await ended) - since) / 1_000)).toBe(seconds);
});
