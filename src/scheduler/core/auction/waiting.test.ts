import { expect, test } from 'vitest';
import { buildActual, buildDesired, buildState, type ClusterRecords } from '../../../../test/kit/builders.ts';
import type { LrpWork } from '../../../model/auction.ts';
import { isSingle, waitingLrp, workOfReplace } from './waiting.ts';
import { lrpWork } from './work.ts';

const waits = buildActual();
const lost = buildActual({ state: 'RUNNING', cellId: 'lost' });
const [web] = [waits.guid];
const asItIs = (work: LrpWork): LrpWork => work;

test.each([
  [[waits], true],
  [[], false],
  [[lost], true],
  [[buildActual({ state: 'CLAIMED', cellId: 'a' })], false],
  [[waits, buildActual({ presence: 'SUSPECT', state: 'RUNNING', cellId: 'a' })], false],
  [[waits, buildActual({ presence: 'SUSPECT', state: 'RUNNING', cellId: 'lost' })], true],
  [[waits, buildActual({ presence: 'EVACUATING', state: 'RUNNING', cellId: 'a' })], false],
  [[waits, buildActual({ index: 1, state: 'RUNNING', cellId: 'a' })], false],
])('an LRP is single if its only instance is not on an online cell: %#', (actual, expected) => {
  expect(isSingle(buildState({ desired: [buildDesired({ instances: 2 })], actual, cells: ['a'] }), web)).toBe(
    expected,
  );
});

test.each([
  { memoryMb: 77 },
  { diskMb: 77 },
  { priority: 5 },
  { fixedPorts: [{ containerPort: 80, hostPort: 80 }] },
  { placement: { ...buildDesired().placement, sticky: true } },
  { placement: { ...buildDesired().placement, maxPerCell: 1 } },
])("places a queued instance with its LRP's current settings: %j", (change) => {
  const now = buildDesired(change);
  const state = buildState({ desired: [now], actual: [{ ...waits, home: 'a' as never }] });
  const desired = state.desired.get(web);
  if (desired === undefined) throw new Error('the LRP is not there');
  const asWanted = lrpWork(desired.value, 0, 'a' as never);
  for (const listed of [lrpWork(buildDesired(), 0), lrpWork(desired.value, 0)]) {
    expect(waitingLrp(state, listed, asItIs)?.work).toEqual(asWanted);
  }
});

test.each<[string, ClusterRecords, boolean]>([
  ['the ordinary case', {}, true],
  ['its cell has reconnected', { cells: ['lost'] }, false],
  ['it is no longer desired', { desired: [buildDesired({ instances: 0 })] }, false],
  [
    'it has mounts',
    { desired: [buildDesired({ mounts: [{ kind: 'volume', volume: 'data', path: '/data' }] })] },
    false,
  ],
  ['the LRP has another definition', { desired: [{ ...buildDesired(), generation: 2 }] }, false],
  [
    'an older instance still runs',
    { actual: [lost, buildActual({ presence: 'EVACUATING', state: 'RUNNING', cellId: 'a' })] },
    false,
  ],
])('the replacement of a lost instance shares its write: %s', (_name, records, isShared) => {
  const state = buildState({ desired: [buildDesired()], actual: [lost], cells: ['a'], ...records });
  const record = state.actual.get(web)?.get(0)?.ordinary;
  if (record === undefined) throw new Error('the instance is not there');
  const because = { code: 'cell-lost', cellId: lost.cellId } as const;
  expect(workOfReplace(state, { kind: 'replace', record, because }) !== undefined).toBe(isShared);
});
