/** Tests the wording of the brain's events, and how similar ones are merged. */
import { expect, test } from 'vitest';
import {
  buildActual,
  buildCell,
  buildLrpWork,
  buildState,
  buildTaskWork,
  builtAt,
} from '../../../test/kit/builders.ts';
import type { Placement } from '../../model/auction.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { Rollout, RolloutChange } from '../../model/rollout.ts';
import { decisionEvents, placedEvents, unplacedEvents } from './brain-events.ts';
import { cellEvents, knownFromEvents } from './cell-watch.ts';
import type { Decision } from './decision.ts';

const record = (index: number) => ({
  key: `k${index}`,
  revision: 1,
  value: buildActual({ index, state: 'RUNNING', cellId: 'a' }),
});

test("a single retired instance is the event's subject", () => {
  const decision: Decision = { kind: 'retire', record: record(2), because: { code: 'scaled', count: 2 } };
  expect(decisionEvents([decision], builtAt)).toEqual([
    {
      v: 1,
      type: 'instance.retired',
      at: builtAt,
      subject: 'web/2',
      message: 'stopping: scaled to 2',
      cellId: 'a',
      cause: { code: 'scaled', count: 2 },
    },
  ]);
});

test('reports an instance on a lost cell as abandoned', () => {
  const because = { code: 'cell-lost', cellId: 'a' as CellId } as const;
  const [event] = decisionEvents([{ kind: 'delete', record: record(0), because }], builtAt);
  expect(event?.message).toBe('abandoned: host a is lost');
});

test('merges a thousand retired instances into one event with index ranges', () => {
  const indexes = Array.from({ length: 1_000 }, (_, i) => i).filter((index) => index !== 7);
  const decisions = indexes.map(
    (index): Decision => ({ kind: 'retire', record: record(index), because: { code: 'scaled', count: 0 } }),
  );
  expect(decisionEvents(decisions, builtAt).map(({ subject, message }) => [subject, message])).toEqual([
    ['web', '999 instances (0-6, 8-999): stopping: scaled to 0'],
  ]);
});

test('lists eight ranges and counts the rest', () => {
  const decisions = Array.from(
    { length: 10 },
    (_, i): Decision => ({ kind: 'retire', record: record(2 * i), because: { code: 'removed' } }),
  );
  const [event] = decisionEvents(decisions, builtAt);
  expect(event?.message).toBe(
    '10 instances (0, 2, 4, 6, 8, 10, 12, 14 and 2 more): stopping: the service was removed',
  );
});

test('logs no event for a created index', () => {
  const decision: Decision = {
    kind: 'create',
    guid: buildActual().guid,
    index: 0,
    domain: 'default',
    definition: 1,
    because: { code: 'missing' },
  };
  expect(decisionEvents([decision], builtAt)).toEqual([]);
});

test('names the cell for one placement, counts per cell for several, and skips tasks', () => {
  const on = (guid: string, index: number, cellId: string): Placement => ({
    work: buildLrpWork(guid, index, 1),
    cellId: cellId as CellId,
  });
  const task: Placement = { work: buildTaskWork('job', 1), cellId: 'a' as CellId };
  const web = [on('web', 0, 'b'), on('web', 1, 'a'), on('web', 2, 'b')];
  const placements = [...web, on('api', 0, 'a'), on('db', 0, 'a'), on('db', 1, 'b'), task];
  const all = placedEvents(placements, builtAt);
  expect(all.events.map(({ subject, message, cellId }) => [subject, message, cellId])).toEqual([
    ['web', '3 instances (0-2) placed 1 on a, 2 on b', undefined],
    ['api/0', 'placed on a', 'a'],
    ['db', '2 instances (0-1) placed 1 on a, 1 on b', undefined],
  ]);
  expect(all.more).toBe(0);
  expect(placedEvents(placements, builtAt, new Set(), 1)).toEqual({ events: [all.events[0]], more: 2 });
  expect(placedEvents(placements, builtAt, new Set(), 0)).toEqual({ events: [], more: 3 });
});

test('merges placement failures with the same message', () => {
  const refusal = { message: 'insufficient resources: memory', cells: 1, counts: { memory: 1 } };
  const unplaced = [0, 1].map((index) => ({ work: buildLrpWork('web', index, 1), refusal }));
  expect(unplacedEvents(unplaced, builtAt).map(({ message }) => message)).toEqual([
    '2 instances (0-1): cannot be scheduled: insufficient resources: memory',
  ]);
});

test('logs when a cell joins, its agent or engine changes, or it is lost', () => {
  const known = knownFromEvents(buildState({}));
  const types = (cells: Parameters<typeof buildState>[0]['cells']) =>
    cellEvents(known, buildState({ cells: cells ?? [] }), builtAt).map(({ type, message }) => [
      type,
      message,
    ]);
  expect(types(['a'])).toEqual([
    ['cell.joined', 'at 127.0.0.1 in zone default with 1000 MiB memory, 1000000 MiB disk, 100 containers'],
  ]);
  expect(types(['a'])).toEqual([]);
  const down = { engine: { ok: false, name: 'docker', reason: 'connection refused' } };
  expect(types([buildCell('a', down)])).toEqual([
    ['cell.changed', 'docker is not responding: connection refused'],
  ]);
  expect(types([buildCell('a', { bootId: 'boot-2' })])).toEqual([
    ['cell.changed', 'its agent restarted; docker is responding again'],
  ]);
  expect(types([])).toEqual([['cell.lost', 'it stopped responding; it was running 0 instances and 0 tasks']]);
});

test('a new leader logs cells that joined or were lost while there was no leader', () => {
  const line = (type: string, subject: string) =>
    JSON.stringify({ v: 1, type, at: builtAt - 1, subject, message: 'x' });
  const raw = {
    '/skep/v1/event/0001-a': line('cell.joined', 'gone'),
    '/skep/v1/event/0002-b': line('cell.joined', 'stays'),
    '/skep/v1/event/0003-c': line('cell.joined', 'back'),
    '/skep/v1/event/0004-d': line('cell.lost', 'back'),
  };
  const cells = ['stays', 'back', 'new', buildCell('older-than-the-journal', { registeredAt: builtAt - 2 })];
  const state = buildState({ cells, raw });
  const told = cellEvents(knownFromEvents(state), state, builtAt).map(
    ({ type, subject }) => `${type} ${subject}`,
  );
  expect(told.toSorted()).toEqual(['cell.joined back', 'cell.joined new', 'cell.lost gone']);
});

test('logs when an update waits, fails, rolls back or ends, but not for each instance', () => {
  const usual: RolloutChange = { from: 2, to: 3, steadyMs: 1, watchMs: 1, stopFirst: false };
  const update = (change: Partial<RolloutChange> = {}, more: Partial<Rollout> = {}): Rollout => ({
    v: 1,
    guid: 'web' as ProcessGuid,
    id: 'u',
    kind: 'update',
    by: 'ann',
    at: 1,
    atOnce: 1,
    timeoutMs: 1,
    turns: [],
    change: { ...usual, ...change },
    ...more,
  });
  const crashed = { code: 'crashed', text: 'web/0 crashed' };
  const back = { at: 1, problem: crashed };
  const ended = { at: 2, done: 3, skipped: 0, of: 3 };
  const told = (before: Rollout, next: Rollout | undefined) =>
    decisionEvents(
      [
        {
          kind: 'stepRollout',
          rollout: { key: 'r', revision: 1, value: before },
          next,
          because: { code: 'renewed', count: 1, of: 3 },
        },
      ],
      builtAt,
    ).map(({ subject, message }) => `${subject}: ${message}`);
  const what = 'web: the update to version 3 requested by ann';
  expect(told(update(), update({}, { turns: [{ index: 0, since: 1 }] }))).toEqual([]);
  expect(told(update(), update({ pause: { at: 1, problem: { code: 'canary', text: '1 is new' } } }))).toEqual(
    [`${what} is waiting for approval: 1 is new`],
  );
  expect(told(update(), update({ back }))).toEqual([
    `${what} failed: web/0 crashed; rolling back to version 2`,
  ]);
  expect(told(update({ back }), update({ back, pause: { at: 1, problem: crashed } }))).toEqual([
    `${what} is paused: web/0 crashed`,
  ]);
  expect(told(update({ back }), update({ back }, { ended }))).toEqual([
    'web: rolled back to version 2: 3 of 3 instances are running it',
  ]);
  expect(told(update(), update({}, { ended }))).toEqual([`${what} finished: 3 of 3 instances replaced`]);
  expect(told(update(), undefined)).toEqual([`${what} was cancelled because the service was removed`]);
  expect(told(update({}, { ended }), undefined)).toEqual([]);
});
