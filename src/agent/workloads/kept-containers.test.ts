import { expect, test } from 'vitest';
import type { Container } from '../core/container.ts';
import { keptContainers } from './kept-containers.ts';

const dead = (id: string, index = 0, finishedAt = 0): Container => ({
  id,
  identity: { clusterId: 'k', cellId: 'a', kind: 'lrp', guid: 'web', index, instanceGuid: `i-${id}` },
  state: 'exited',
  exitCode: 1,
  oomKilled: false,
  startedAt: 0,
  finishedAt,
  pid: 0,
  ipAddress: '',
  ports: [],
});
const ids = (containers: readonly Container[]): string[] => containers.map(({ id }) => id);

test('keeps the newest container per index, regardless of arrival order', () => {
  const kept = keptContainers();
  expect(ids(kept.keep(dead('b', 0, 20), 30))).toEqual([]);
  expect(ids(kept.keep(dead('other', 1, 10), 30))).toEqual([]);
  expect(ids(kept.keep(dead('a', 0, 10), 30))).toEqual(['a']);
  expect(ids(kept.keep(dead('c', 0, 30), 30))).toEqual(['b']);
  expect(kept.find({ guid: 'web', index: 0 })?.id).toBe('c');
  expect(kept.find({ instanceGuid: 'i-other' })?.id).toBe('other');
  expect(ids(kept.keep(dead('c', 0, 30), 40))).toEqual([]);
});

test('keeps a container until its LRP is removed', () => {
  const kept = keptContainers();
  const [a, b] = [dead('a', 0), dead('b', 1)];
  for (const one of [a, b]) kept.keep(one, 0);
  expect(kept.heard([a, b], ['i-a', 'i-b'])).toEqual([]);
  expect(ids(kept.heard([a, b], ['i-b']))).toEqual(['a']);
  expect(ids(kept.all)).toEqual(['b']);
});

test('ignores a response about a container that has since been replaced', () => {
  const kept = keptContainers();
  const old = dead('old');
  kept.keep(old, 0);
  kept.keep(dead('new', 0, 10), 10);
  expect(kept.heard([old], [])).toEqual([]);
  expect(kept.has('new')).toBe(true);
});

test('release drops only the given container', () => {
  const kept = keptContainers();
  kept.keep(dead('a', 0), 0);
  kept.keep(dead('b', 1), 0);
  kept.release('a');
  expect([kept.has('a'), kept.has('b')]).toEqual([false, true]);
});

test('evicts the earliest exit at the overall limit, regardless of arrival order', () => {
  const kept = keptContainers();
  for (let index = 0; index < 256; index++)
    expect(kept.keep(dead(`c${index}`, index, 1_000 - index), 0)).toEqual([]);
  expect(ids(kept.keep(dead('more', 999, 2_000), 0))).toEqual(['c255']);
  expect(ids(kept.giveUp(2))).toEqual(['c254', 'c253']);
  expect(kept.all).toHaveLength(254);
});

test('a container with needed files survives a full disk, and a later instance whose sidecar crashed', () => {
  const kept = keptContainers();
  const why = { hasCrashed: false, hasFiles: true };
  const later = dead('side', 0, 20);
  kept.keep(dead('main', 0, 10), 30, {}, why);
  expect(ids(kept.keep({ ...later, identity: { ...later.identity, sidecar: 'vpn' } }, 30))).toEqual([]);
  expect(ids(kept.giveUp(8))).toEqual(['side']);
  expect(ids(kept.withFiles)).toEqual(['main']);
  expect(ids(kept.releaseFiles('main', false))).toEqual(['main']);
});
