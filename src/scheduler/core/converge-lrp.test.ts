/** Table-driven tests of the converger's LRP decisions. */
import { describe, expect, test } from 'vitest';
import {
  buildActual,
  buildCell,
  buildDesired,
  buildState,
  builtAt,
  type ClusterRecords,
} from '../../../test/kit/builders.ts';
import { buildVolume, mountOf, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId, InstanceGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { desiredKey, restoredKey, straysKey } from '../../store/core/keys.ts';
import { type ConvergeResult, converge } from './converge.ts';
import type { Decision } from './decision.ts';
import { fullScope } from './scope.ts';

const now = builtAt + 1_000;
const minutes = (count: number): number => count * 60_000;

function run(records: ClusterRecords, at = now): ConvergeResult {
  return converge({ state: buildState(records), scope: fullScope(), now: at });
}

/** Formats each decision with its index, such as `create 2` or `retire 0`. */
function words({ decisions }: ConvergeResult): string[] {
  return decisions.map(word);
}

function word(decision: Decision): string {
  if (decision.kind === 'create') return `create ${decision.index}`;
  if (decision.kind === 'recover') return `recover ${decision.suspect.value.index}`;
  if ('record' in decision) {
    const { presence, index } = decision.record.value;
    return `${decision.kind} ${presence === 'SUSPECT' ? 'suspect ' : ''}${index}`;
  }
  return decision.kind;
}

const waiting = ({ work }: ConvergeResult): string[] =>
  work.map((item) => (item.kind === 'lrp' ? `${item.guid}/${item.index}` : item.guid));

const web = (instances: number) => buildDesired({ instances });
const running = (index: number, cellId: string) => buildActual({ index, state: 'RUNNING', cellId });
const claimed = (index: number, cellId: string) => buildActual({ index, state: 'CLAIMED', cellId });
const suspect = (index: number, cellId: string, state: 'CLAIMED' | 'RUNNING' = 'RUNNING') =>
  buildActual({ index, state, cellId, presence: 'SUSPECT' });

describe('indexes', () => {
  test.each([
    ['fresh', ['default']],
    ['expired', []],
  ])('[diego 267] creates missing indexes when the domain is %s', (_word, domains) => {
    const result = run({ desired: [web(3)], actual: [running(1, 'a')], cells: ['a'], domains });
    expect(words(result)).toEqual(['create 0', 'create 2']);
  });
  test('[diego 110] creates nothing for an LRP with zero instances', () => {
    expect(words(run({ desired: [web(0)] }))).toEqual([]);
  });
  test('[diego 281] recreates a missing record', () => {
    expect(words(run({ desired: [web(1)], cells: ['a'] }))).toEqual(['create 0']);
  });
  test('[diego 117] retires surplus indexes', () => {
    const actual = [0, 1, 2].map((index) => running(index, 'a'));
    expect(words(run({ desired: [web(1)], actual, cells: ['a'] }))).toEqual(['retire 1', 'retire 2']);
  });
  test('[diego 268] retires surplus indexes even if the domain is not fresh', () => {
    const records = { desired: [web(0)], actual: [running(0, 'a')], cells: ['a'], domains: [] };
    expect(words(run(records))).toEqual(['retire 0']);
  });
  test.each(['UNCLAIMED', 'CRASHED'] as const)(
    '[diego 106] deletes a surplus %s index immediately',
    (state) => {
      const result = run({ desired: [web(0)], actual: [buildActual({ state, crashCount: 3 })] });
      expect(words(result)).toEqual(['delete 0']);
    },
  );
  test('[diego 107] deletes a surplus index immediately if its cell is lost', () => {
    const result = run({ desired: [web(0)], actual: [running(0, 'lost')], cells: ['a'] });
    expect(words(result)).toEqual(['delete 0']);
  });
  test('does not retire a surplus index twice', () => {
    const retire = { reason: 'scaled', since: builtAt };
    const actual = [buildActual({ state: 'RUNNING', cellId: 'a', retire })];
    expect(words(run({ desired: [web(0)], actual, cells: ['a'] }))).toEqual([]);
  });
  test.each(['a', 'lost'])("deletes a surplus index's suspect on cell %s", (cellId) => {
    expect(words(run({ desired: [web(0)], actual: [suspect(0, cellId)], cells: ['a'] }))).toEqual([
      'delete suspect 0',
    ]);
  });
});

describe('removal', () => {
  const removed = buildDesired({ instances: 2, removedAt: builtAt });
  test('[diego 99] retires all instances of a removed LRP', () => {
    const result = run({ desired: [removed], actual: [running(0, 'a'), claimed(1, 'a')], cells: ['a'] });
    expect(words(result)).toEqual(['retire 0', 'retire 1']);
  });
  test('[diego 123] deletes a crashed instance of a removed LRP', () => {
    const actual = [buildActual({ state: 'CRASHED', crashCount: 3 })];
    expect(words(run({ desired: [removed], actual }))).toEqual(['delete 0']);
  });
  test("[diego 96] deletes a removed LRP's record only after its last instance is gone", () => {
    expect(words(run({ desired: [removed] }))).toEqual(['forget']);
    const retire = { reason: 'removed', since: builtAt };
    const last = buildActual({ state: 'RUNNING', cellId: 'a', retire });
    expect(words(run({ desired: [removed], actual: [last], cells: ['a'] }))).toEqual([]);
  });
  test("keeps a removed LRP's record while an online cell stops its strays", () => {
    const restored = {
      v: 1,
      from: 'backup',
      at: 5,
      asOf: 1,
      revision: 1,
      keepUntil: now + minutes(60),
    } as const;
    const instances = [{ guid: removed.guid, index: 0, instanceGuid: 'i' as InstanceGuid }];
    const strays = { v: 1, cellId: 'a' as CellId, epoch: 5, instances, tasks: [] } as const;
    const raw = {
      [restoredKey]: encode('restored', restored),
      [straysKey(strays.cellId)]: JSON.stringify(strays),
    };
    expect(words(run({ desired: [removed], cells: ['a'], raw }))).toEqual([]);
    expect(words(run({ desired: [removed], cells: [], raw }))).toEqual(['forget']);
    expect(words(run({ desired: [removed], cells: ['a'], raw }, now + minutes(10)))).toEqual(['forget']);
  });
});

describe('instances without a desired LRP', () => {
  const records = { actual: [running(0, 'a'), buildActual({ index: 1 }), suspect(2, 'lost')], cells: ['a'] };
  test('[diego 269] are removed if their domain is fresh', () => {
    expect(words(run(records))).toEqual(['retire 0', 'delete 1', 'delete suspect 2']);
  });
  test('[diego 269] are kept if their domain is not fresh', () => {
    expect(words(run({ ...records, domains: ['other'] }))).toEqual([]);
  });
  test('are kept if the desired record exists but is unreadable', () => {
    const raw = { [desiredKey(web(1).guid)]: '{broken' };
    const result = run({ ...records, cells: [], raw });
    expect([words(result), waiting(result)]).toEqual([[], []]);
  });
});

describe('records that cannot be read', () => {
  test('skips only the indexes with an unreadable record', () => {
    const raw = { '/skep/v1/actual/web/0': '{}', '/skep/v1/actual/web/1/suspect': 'x' };
    expect(words(run({ desired: [web(3)], raw }))).toEqual(['create 2']);
  });
  test('does not treat a cell with an unreadable presence as lost', () => {
    const raw = { '/skep/v1/cell/a/presence': '{}' };
    expect(words(run({ desired: [web(1)], actual: [running(0, 'a')], raw }))).toEqual([]);
  });
});

describe('a lost cell', () => {
  test.each(['RUNNING', 'CLAIMED'] as const)('[diego 258] its %s instance is replaced', (state) => {
    const actual = [buildActual({ state, cellId: 'lost' })];
    expect(words(run({ desired: [web(1)], actual, cells: ['a'] }))).toEqual(['replace 0']);
  });
  test('[diego 273] is detected even if the domain is not fresh and no cell is online', () => {
    const actual = [running(0, 'a'), claimed(1, 'b'), buildActual({ index: 2 })];
    const result = run({ desired: [web(3)], actual, domains: [] });
    expect([words(result), waiting(result)]).toEqual([['replace 0', 'replace 1'], ['web/2']]);
  });
  test('[diego 261] a claimed replacement whose cell is also lost is rescheduled, and the suspect stays', () => {
    const actual = [suspect(0, 'lost'), claimed(0, 'lost-too')];
    expect(words(run({ desired: [web(1)], actual, cells: ['a'] }))).toEqual(['unclaim 0']);
  });
  test('[diego 261] a running replacement whose cell is also lost is rescheduled', () => {
    const actual = [suspect(0, 'lost'), running(0, 'lost-too')];
    expect(words(run({ desired: [web(1)], actual, cells: ['a'] }))).toEqual(['unclaim 0']);
  });
  test('a retired instance on it is deleted instead of replaced', () => {
    const retire = { reason: 'stopped on request', since: builtAt };
    const actual = [buildActual({ state: 'RUNNING', cellId: 'lost', retire })];
    const result = run({ desired: [web(1)], actual, cells: ['a'] });
    expect(words(result)).toEqual(['delete 0']);
    expect(result.decisions[0]?.because).toEqual({
      code: 'told',
      said: 'stopped on request',
      lostCell: 'lost',
    });
  });
  test('[diego 278] its decisions are conditional on it still being lost', () => {
    const [decision] = run({ desired: [web(1)], actual: [running(0, 'lost')] }).decisions;
    expect(decision?.lostCell).toBe('lost');
  });
});

describe('a suspect instance', () => {
  const one = [web(1)];
  test('[diego 260] is deleted once its replacement is running', () => {
    const actual = [suspect(0, 'lost'), running(0, 'a')];
    expect(words(run({ desired: one, actual, cells: ['a'] }))).toEqual(['delete suspect 0']);
  });
  test('[diego 275] is deleted once replaced, even if its cell has reconnected', () => {
    const actual = [suspect(0, 'b'), running(0, 'a')];
    expect(words(run({ desired: one, actual, cells: ['a', 'b'] }))).toEqual(['delete suspect 0']);
  });
  test.each([
    ['UNCLAIMED', buildActual()],
    ['CLAIMED', claimed(0, 'a')],
    ['CRASHED', buildActual({ state: 'CRASHED', crashCount: 3 })],
    ['CLAIMED on a lost cell', claimed(0, 'lost-too')],
  ])('[diego 259] is reinstated if its cell reconnects while the replacement is %s', (_word, replacement) => {
    const result = run({ desired: one, actual: [suspect(0, 'b'), replacement], cells: ['a', 'b'] });
    expect([words(result), waiting(result)]).toEqual([['recover 0'], []]);
  });
  test('is reinstated if its cell reconnects and there is no replacement', () => {
    expect(words(run({ desired: one, actual: [suspect(0, 'b', 'CLAIMED')], cells: ['b'] }))).toEqual([
      'recover 0',
    ]);
  });
  test('[diego 262] stays while its replacement is unplaced', () => {
    const result = run({ desired: one, actual: [suspect(0, 'lost'), buildActual()], cells: ['a'] });
    expect([words(result), waiting(result)]).toEqual([[], ['web/0']]);
  });
  test('[diego 264] stays while its replacement waits after a crash', () => {
    const replacement = buildActual({ state: 'CRASHED', crashCount: 3 });
    expect(words(run({ desired: one, actual: [suspect(0, 'lost'), replacement], cells: ['a'] }))).toEqual([]);
  });
  test('without a replacement gets one while its cell is lost', () => {
    expect(words(run({ desired: one, actual: [suspect(0, 'lost')] }))).toEqual(['create 0']);
  });
});

describe('crashes', () => {
  const crashed = (crashCount: number) => buildActual({ state: 'CRASHED', crashCount });
  test.each([
    [3, 30_000],
    [4, 60_000],
    [7, 480_000],
    [8, 960_000],
    [199, 960_000],
  ])('[diego 144] after crash %i an instance waits %i ms and is then restarted', (crashCount, waitMs) => {
    const records = { desired: [web(1)], actual: [crashed(crashCount)], domains: [] };
    const early = run(records, builtAt + waitMs - 1);
    expect(words(early)).toEqual([]);
    expect(early.due).toEqual([{ at: builtAt + waitMs, what: { kind: 'index', guid: 'web', index: 0 } }]);
    expect(words(run(records, builtAt + waitMs))).toEqual(['restart 0']);
  });
  test('restarts immediately if the crash time is far in the future after a clock reset', () => {
    const records = { desired: [web(1)], actual: [crashed(3)], domains: [] };
    expect(words(run(records, builtAt - 30_000))).toEqual([]);
    expect(words(run(records, builtAt - 7_200_000))).toEqual(['restart 0']);
  });
  test('[diego 272] an instance is not restarted after its 200th crash', () => {
    const result = run({ desired: [web(1)], actual: [crashed(200)] }, builtAt + minutes(100_000));
    expect([words(result), result.due]).toEqual([[], []]);
  });
});

describe('claims', () => {
  test('[diego 270] queues an UNCLAIMED instance even if its domain is not fresh', () => {
    const result = run({ desired: [web(1)], actual: [buildActual()], domains: [] });
    expect([words(result), waiting(result)]).toEqual([[], ['web/0']]);
  });
  const late = builtAt + defaults.claimDeadlineMs + 1;
  test('[A.8 10] [diego 216] releases a claim that does not start in time, with a reason', () => {
    const records = { desired: [web(1)], actual: [claimed(0, 'a')], cells: ['a'] };
    expect(words(run(records, late - 1))).toEqual([]);
    const result = run(records, late);
    expect(words(result)).toEqual(['unclaim 0']);
    expect(result.decisions[0]?.because).toEqual({ code: 'not-started', cellId: 'a', minutes: 10 });
  });
  test('[diego 134] keeps the claim if the LRP has no start timeout', () => {
    const desired = [buildDesired({ startTimeoutMs: 0 })];
    expect(words(run({ desired, actual: [claimed(0, 'a')], cells: ['a'] }, late))).toEqual([]);
  });
  test('extends the claim deadline by a long start timeout', () => {
    const desired = [buildDesired({ startTimeoutMs: minutes(30) })];
    const records = { desired, actual: [claimed(0, 'a')], cells: ['a'] };
    expect(words(run(records, builtAt + minutes(40)))).toEqual([]);
    expect(words(run(records, builtAt + minutes(40) + 1))).toEqual(['unclaim 0']);
  });
  test('keeps the claim while the cell reports a slow image pull', () => {
    const desired = [buildDesired({ image: 'big' })];
    const claims = (slowImages: string[]) =>
      words(run({ desired, actual: [claimed(0, 'a')], cells: [buildCell('a', { slowImages })] }, late));
    expect(claims(['big'])).toEqual([]);
    expect(claims(['other'])).toEqual(['unclaim 0']);
  });
  test('does not time out a claim that is being retired', () => {
    const retire = { reason: 'stopped on request', since: builtAt };
    const actual = [buildActual({ state: 'CLAIMED', cellId: 'a', retire })];
    expect(words(run({ desired: [web(1)], actual, cells: ['a'] }, late))).toEqual([]);
  });
});

test.each([
  ['a', []],
  ['b', ['restart 0']],
])('after crashes on a, skips the backoff only if the volume has moved (volume on %s)', (home, expected) => {
  const crashes = [{ cellId: 'a' as CellId, at: builtAt }];
  const result = run({
    desired: [buildDesired({ instances: 1, mounts: [mountOf('data')] })],
    actual: [buildActual({ state: 'CRASHED', crashCount: 6, crashes })],
    cells: ['a', 'b'],
    raw: volumeTexts(buildVolume('data', home)),
  });
  expect(words(result)).toEqual(expected);
});
