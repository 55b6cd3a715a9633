import { expect, test } from 'vitest';
import type { AssignmentItem } from '../../../api/cells/assignment-item.ts';
import { type ActualLrp, claim, newActualLrp } from '../../../model/actual-lrp.ts';
import { type DesiredLrp, desiredLrpSpecSchema, desireLrp } from '../../../model/desired-lrp.ts';
import type { CellId, InstanceGuid, ProcessGuid } from '../../../model/ids.ts';
import { desireTask, taskSpecSchema } from '../../../model/task.ts';
import { diffAssignments } from './assignments.ts';

const desired: DesiredLrp = desireLrp(desiredLrpSpecSchema.parse({ guid: 'web', image: 'busybox' }), 1, 'e');
const key = { instanceGuid: 'i-1' as InstanceGuid, cellId: 'cell-1' as CellId };

function claimed(): ActualLrp {
  const move = claim(
    newActualLrp({ guid: 'web' as ProcessGuid, index: 0, domain: 'default' }, 1, 'e'),
    key,
    2,
  );
  if (!move.ok) throw new Error(move.refusal);
  return move.next;
}

const lrp = (id: string, revision: number): AssignmentItem => ({
  id,
  key: `/actual/${id}`,
  revision,
  lrp: { actual: claimed(), desired },
});
const task = (id: string, revision: number): AssignmentItem => ({
  id,
  key: `/task/${id}`,
  revision,
  task: desireTask(taskSpecSchema.parse({ guid: id, image: 'busybox' }), 1),
});
const items = (...list: AssignmentItem[]): Map<string, AssignmentItem> => new Map(list.map((i) => [i.id, i]));

test('includes everything when nothing was sent before', () => {
  const difference = diffAssignments(items(), items(lrp('a', 1), task('t', 1)));
  expect(difference.lrps).toHaveLength(1);
  expect(difference.tasks.map((t) => t.guid)).toEqual(['t']);
  expect(difference).toMatchObject({ gone: [], changed: true });
});

test('is empty when the revisions are unchanged', () => {
  const difference = diffAssignments(items(lrp('a', 1), task('t', 1)), items(lrp('a', 1), task('t', 1)));
  expect(difference).toEqual({ lrps: [], tasks: [], gone: [], changed: false });
});

test('includes only changed and removed assignments', () => {
  const before = items(lrp('a', 1), lrp('b', 1), task('t', 1), task('u', 1));
  const difference = diffAssignments(before, items(lrp('a', 1), task('t', 2), lrp('c', 1)));
  expect(difference.lrps).toHaveLength(1);
  expect(difference.tasks.map((t) => t.guid)).toEqual(['t']);
  expect(difference.gone).toEqual(['b', 'u']);
});

test.each([
  [{ desired: { ...desired, instances: 9 } }, false],
  [{ desired: { ...desired, generation: 2 } }, true],
  [{ desired: { ...desired, epoch: 'other' } }, true],
  [{ secretsStamp: 'new' }, true],
])('resends an unchanged record only if its definition or secrets changed: %#', (change, changed) => {
  const after = { id: 'a', key: '/actual/a', revision: 1, lrp: { actual: claimed(), desired, ...change } };
  expect(diffAssignments(items(lrp('a', 1)), items(after)).changed).toBe(changed);
});
