import { beforeEach, expect, test } from 'vitest';
import { buildTask } from '../../../test/kit/builders.ts';
import { type ActualLrp, newActualLrp } from '../../model/actual-lrp.ts';
import { desiredLrpSpecSchema, desireLrp } from '../../model/desired-lrp.ts';
import type { CellId, InstanceGuid, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { MutableState } from '../../store/core/fold.ts';
import { actualKey, desiredKey, taskKey } from '../../store/core/keys.ts';
import type { Change } from '../../store/core/records.ts';
import { AssignmentTracker } from './cell-assignments.ts';
import type { AssignmentDifference } from './core/assignments.ts';

const web = 'web' as ProcessGuid;
const cell = 'cell-1' as CellId;
let state: MutableState;
let told: AssignmentTracker;

beforeEach(() => {
  state = new MutableState();
  told = new AssignmentTracker(cell);
});

const put = (key: string, value: string): Change => ({
  key,
  record: { key, value, revision: state.revision + 1 },
});
const gone = (key: string): Change => ({ key, record: undefined });
const claimed = (index: number, more: Partial<ActualLrp> = {}): string =>
  encode('actual', {
    ...newActualLrp({ guid: web, index, domain: 'default' }, 1, 'e'),
    state: 'CLAIMED',
    cellId: cell,
    instanceGuid: `i-${index}` as InstanceGuid,
    ...more,
  });
const desired = (env: string): string =>
  encode('desired', {
    ...desireLrp(desiredLrpSpecSchema.parse({ guid: 'web', image: 'busybox', annotation: env }), 1, 'e'),
    generation: env.length + 1,
  });

/** Applies the changes and returns the incremental update for the cell. */
function tell(...changes: Change[]): AssignmentDifference {
  const touched = state.apply(changes, state.revision + 1);
  return told.tellChanged(state, touched.assignments.get(cell) ?? new Set());
}
const ids = ({ lrps }: AssignmentDifference) => lrps.map(({ actual }) => actual.instanceGuid);

function begin(): void {
  state.apply(
    [
      put(desiredKey(web), desired('')),
      put(actualKey(web, 0), claimed(0)),
      put(actualKey(web, 1), claimed(1)),
    ],
    1,
  );
  expect(ids(told.tellAll(state))).toEqual(['i-0', 'i-1']);
}

test('a failed task stays assigned until its record is deleted, so that the cell keeps its log', () => {
  begin();
  const ended = { state: 'COMPLETED', cellId: cell, attempt: 'a-1' } as const;
  const key = taskKey('job' as TaskGuid);
  expect(tell(put(key, encode('task', buildTask({ ...ended, failed: false }))))).toMatchObject({
    changed: false,
  });
  const failed = buildTask({ ...ended, failed: true, result: 'long' });
  const { tasks } = tell(put(key, encode('task', failed)));
  expect(tasks.map(({ guid, attempt, result }) => [guid, attempt, result])).toEqual([
    ['job', 'a-1', undefined],
  ]);
  expect(told.tellAll(state).changed).toBe(false);
  expect(tell(gone(key))).toMatchObject({ tasks: [], gone: ['job'] });
});

test('sends only changes and removals', () => {
  begin();
  expect(ids(tell(put(actualKey(web, 1), claimed(1, { routable: true }))))).toEqual(['i-1']);
  expect(ids(tell(put(actualKey(web, 2), claimed(2))))).toEqual(['i-2']);
  expect(tell(gone(actualKey(web, 0)))).toMatchObject({ lrps: [], gone: ['i-0'] });
  expect(told.tellAll(state)).toMatchObject({ changed: false });
});

test('a new instance at the same index replaces the previous one', () => {
  begin();
  const other = { instanceGuid: 'i-new' as InstanceGuid };
  const difference = tell(put(actualKey(web, 0), claimed(0, other)));
  expect(ids(difference)).toEqual(['i-new']);
  expect(difference.gone).toEqual(['i-0']);
});

test('an instance that moves to another slot stays assigned', () => {
  begin();
  const evacuating = actualKey(web, 0, 'evacuating');
  const moved = tell(put(evacuating, claimed(0, { presence: 'EVACUATING' })), gone(actualKey(web, 0)));
  expect(ids(moved)).toEqual(['i-0']);
  expect(moved.gone).toEqual([]);
  expect(tell(gone(evacuating)).gone).toEqual(['i-0']);
});

test('sends a new definition only for the instance that uses it', () => {
  begin();
  expect(ids(tell(put(desiredKey(web), desired('x'))))).toEqual([]);
  expect(ids(tell(put(actualKey(web, 0), claimed(0, { definition: 2 }))))).toEqual(['i-0']);
});

test('an unreadable record keeps its assignment until it is deleted', () => {
  begin();
  expect(tell(put(actualKey(web, 0), '{broken')).gone).toEqual([]);
  expect(tell(gone(actualKey(web, 0)), put(actualKey(web, 1), claimed(1, { routable: true }))).gone).toEqual([
    'i-0',
  ]);
});

const runs = (index: number, more: Partial<ActualLrp> = {}): string =>
  claimed(index, { state: 'RUNNING', containerId: 'c-1', since: 5, ...more });

/** Whether these changes must be sent to the cell immediately. */
function isNews(...changes: Change[]): boolean {
  const touched = state.apply(changes, state.revision + 1);
  return told.isNews(state, touched.assignments.get(cell) ?? new Set());
}

test("defers the result of a cell's own report until the next message", () => {
  begin();
  expect(isNews(put(actualKey(web, 0), runs(0)))).toBe(false);
  expect(isNews(put(actualKey(web, 0), runs(0, { routable: true })))).toBe(false);
  expect(ids(told.tellChanged(state, new Set([actualKey(web, 0)])))).toEqual(['i-0']);
});

test.each<[string, () => Change[]]>([
  ['a new claim', () => [put(actualKey(web, 2), claimed(2))]],
  ['a removed instance', () => [gone(actualKey(web, 0))]],
  [
    'a changed instance GUID',
    () => [put(actualKey(web, 0), runs(0, { instanceGuid: 'i-9' as InstanceGuid }))],
  ],
  [
    'an instance that must stop',
    () => [put(actualKey(web, 0), runs(0, { retire: { reason: 'r', since: 1 } }))],
  ],
  ['a changed definition', () => [put(desiredKey(web), desired('x'))]],
  [
    'a change by someone else, batched with its own',
    () => [put(actualKey(web, 0), runs(0)), gone(actualKey(web, 1))],
  ],
  ['an unreadable record', () => [put(actualKey(web, 0), '{')]],
])('notifies the cell immediately of %s', (_name, changes) => {
  begin();
  expect(isNews(...changes())).toBe(true);
});
