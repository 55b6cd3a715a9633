import { expect, test } from 'vitest';
import type { Container } from '../runtime.ts';
import { KnownContainers, type Listed } from './known-containers.ts';

const container = { id: 'f00', state: 'running', pid: 7 } as Container;
const listed = (State = 'running', IPAddress = '172.17.0.2'): Listed =>
  ({ Id: 'f00', State, NetworkSettings: { Networks: { bridge: { IPAddress } } } }) as unknown as Listed;

interface Bench {
  /** The main process's start time, or undefined if it has exited. */
  process: string | undefined;
  cgroup: string;
  readonly known: KnownContainers;
}

function bench(): Bench {
  const read = (path: string): string => {
    if (it.process === undefined) throw new Error('ENOENT');
    if (path === '/proc/7/cgroup') return it.cgroup;
    expect(path).toBe('/proc/7/stat');
    return `7 (a) b) S ${'0 '.repeat(18)}${it.process} 0`;
  };
  const it: Bench = { process: 'first', cgroup: '0::/docker/f00', known: new KnownContainers(read) };
  return it;
}

test('returns the cached container while its list entry and process are unchanged', () => {
  const { known } = bench();
  expect(known.recall(listed())).toBeUndefined();
  known.learn(listed(), container);
  expect(known.recall(listed())).toBe(container);
});

test.each([
  ['it was restarted', listed(), 'second'],
  ['its process has exited, but the engine has not noticed', listed(), undefined],
  ['it was paused', listed('paused'), 'first'],
  ['it has exited', listed('exited'), 'first'],
  ['its address has changed', listed('running', '172.17.0.3'), 'first'],
])('a cached container is invalidated when %s', (_, now, process) => {
  const it = bench();
  it.known.learn(listed(), container);
  it.process = process;
  expect(it.known.recall(now)).toBeUndefined();
});

test.each([
  [
    'has exited since it was listed',
    { ...container, state: 'exited', pid: 0 } as Container,
    '0::/docker/f00',
  ],
  ['was paused since it was listed', { ...container, isPaused: true }, '0::/docker/f00'],
  ['runs on another host', container, '0::/system.slice/cron.service'],
])('does not cache a container that %s', (_, answer, cgroup) => {
  const it = bench();
  it.known.learn(listed(), container);
  it.cgroup = cgroup;
  it.known.learn(listed(), answer);
  expect(it.known.recall(listed())).toBeUndefined();
});

test('forget removes a container from the cache', () => {
  const { known } = bench();
  known.learn(listed(), container);
  known.forget('f00');
  expect(known.recall(listed())).toBeUndefined();
});

test('evicts a container that is no longer listed', () => {
  const { known } = bench();
  known.learn(listed(), container);
  known.keepOnly([]);
  expect(known.recall(listed())).toBeUndefined();
});
