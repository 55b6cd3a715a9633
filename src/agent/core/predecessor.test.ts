import { expect, test } from 'vitest';
import type { MoveCause } from '../../model/move-cause.ts';
import type { Container, ContainerIdentity } from './container.ts';
import { mayReturn, predecessorOf } from './predecessor.ts';

const slot = { kind: 'lrp', guid: 'web', index: 0, definition: 'e/1' };
const container = (id: string, facts: Partial<Container>, identity: Partial<ContainerIdentity> = {}) =>
  ({
    id,
    state: 'exited',
    startedAt: 1,
    finishedAt: 2,
    ...facts,
    identity: { ...slot, ...identity },
  }) as Container;
const unstarted = { state: 'created', startedAt: undefined, finishedAt: undefined } as const;
const [next, old] = [container('next', unstarted), container('old', {})];

test.each([
  ['the one that exited last', container('newer', { finishedAt: 3 }), 'newer'],
  ['not one whose copy was interrupted', container('partial', unstarted), 'old'],
  ['not a sidecar', container('other', { finishedAt: 3 }, { sidecar: 'vpn' }), 'old'],
  ['not another index', container('other', { finishedAt: 3 }, { index: 1 }), 'old'],
  ['none while one is running', container('live', { state: 'running' }), undefined],
  [
    'none if another definition ran since',
    container('v2', { finishedAt: 3 }, { definition: 'e/2' }),
    undefined,
  ],
])('the predecessor is %s', (_, other, id) => {
  expect(predecessorOf(next, [next, old, other])?.id).toBe(id);
});

test.each<[MoveCause, boolean]>([
  [{ code: 'scaled', count: 0 }, true],
  [{ code: 'restarted' }, true],
  [{ code: 'drained' }, true],
  [{ code: 'scaled', count: 1 }, false],
  [{ code: 'updated' }, false],
  [{ code: 'removed' }, false],
])('a container stopped for %j stays: %s', (cause, stays) => {
  expect(mayReturn(old, { retire: { reason: '', since: 0, cause } })).toBe(stays);
});
