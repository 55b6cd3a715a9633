/** Table-driven tests of drain decisions, including when cells are also lost. */
import { describe, expect, test } from 'vitest';
import {
  buildActual,
  buildDesired,
  buildDrained,
  buildState,
  buildTask,
  builtAt,
  type ClusterRecords,
} from '../../../test/kit/builders.ts';
import { defaults } from '../../model/defaults.ts';
import { converge } from './converge.ts';
import type { Decision } from './decision.ts';
import { fullScope } from './scope.ts';

const soon = builtAt + 1_000;
const deadlineAt = builtAt + 60_000;
/** Cell a is drained, b and c are online, and `lost` is offline. */
const drained = { cells: ['a', 'b', 'c'], specs: [buildDrained('a')] };
const withDeadline = { ...drained, specs: [buildDrained('a', { deadlineAt })] };

function run(records: ClusterRecords, now = soon) {
  const { decisions, work, due } = converge({
    state: buildState({ desired: [buildDesired()], ...records }),
    scope: fullScope(),
    now,
  });
  const waiting = work.map((item) =>
    item.kind === 'lrp' ? `place ${item.guid}/${item.index}` : 'place task',
  );
  const words = [...decisions.map(word), ...waiting];
  return {
    words: words.filter((each) => each !== 'finishDrain'),
    done: words.includes('finishDrain'),
    decisions,
    due: due.map(({ at }) => at),
  };
}

function word(decision: Decision): string {
  if (decision.kind === 'recover') return `recover ${decision.suspect.value.presence.toLowerCase()}`;
  if ('record' in decision) return `${decision.kind} ${decision.record.value.presence.toLowerCase()}`;
  return decision.kind;
}

const running = (cellId: string, change: object = {}) =>
  buildActual({ state: 'RUNNING', cellId, routable: true, ...change });
const claimed = (cellId: string) => buildActual({ state: 'CLAIMED', cellId });
const evacuating = (cellId: string, change: object = {}) =>
  running(cellId, { presence: 'EVACUATING', ...change });
const suspect = (cellId: string, state: 'RUNNING' | 'CLAIMED' = 'RUNNING') =>
  buildActual({ state, cellId, presence: 'SUSPECT' });
const crashed = buildActual({ state: 'CRASHED', crashCount: 3, since: soon });
const retire = { reason: 'stop', since: builtAt };

describe('an ordinary instance on a drained cell', () => {
  test.each([
    [
      '[diego 245] a RUNNING instance keeps running while its replacement is scheduled',
      running('a'),
      ['evacuate ordinary'],
    ],
    ['[diego 242, 246] a CLAIMED instance is rescheduled immediately', claimed('a'), ['unclaim ordinary']],
    ['an UNCLAIMED instance is scheduled', buildActual(), ['place web/0']],
    ['a CRASHED instance waits out its backoff', crashed, []],
    ['a stopping instance is left to stop', running('a', { retire }), []],
    [
      '[diego 245] a RUNNING instance is moved even if it is not ready',
      running('a', { routable: false }),
      ['evacuate ordinary'],
    ],
    ['an instance on another cell is left alone', running('b'), []],
  ])('%s', (_name, actual, expected) => {
    expect(run({ ...drained, actual: [actual] }).words).toEqual(expected);
  });
  test('is stopped instead of moved if its LRP was scaled down', () => {
    expect(
      run({ ...drained, desired: [buildDesired({ instances: 0 })], actual: [running('a')] }).words,
    ).toEqual(['retire ordinary']);
  });
});

describe('an evacuating instance', () => {
  test.each([
    ['[diego 243] while the replacement waits', [buildActual()], ['place web/0']],
    ['[diego 243] while the replacement starts', [claimed('b')], []],
    ['while the replacement runs and is not ready', [running('b', { routable: false })], []],
    ['while the replacement waits after a crash, unlike Diego', [crashed], []],
    ['while the replacement is stopping', [running('b', { retire })], []],
    ['[diego 274] while a missing replacement is created', [], ['create']],
  ])('stays %s', (_name, others, expected) => {
    expect(run({ ...drained, actual: [evacuating('a'), ...others] }).words).toEqual(expected);
  });
  test('[diego 249] is retired once, after its replacement is ready', () => {
    const turnsAway = run({ ...drained, actual: [evacuating('a'), running('b')] }).words;
    expect(turnsAway).toEqual(['turnAway evacuating']);
    const turnedAway = evacuating('a', { routable: false, turnedAwayAt: builtAt - 60_000 });
    expect(run({ ...drained, actual: [turnedAway, running('b')] }).words).toEqual(['retire evacuating']);
    const told = evacuating('a', { retire });
    expect(run({ ...drained, actual: [told, running('b')] }).words).toEqual([]);
  });
  test('[diego 251] is deleted when its cell is lost, provided that it is still lost', () => {
    const told = evacuating('lost', { retire });
    expect(run({ ...drained, actual: [told, running('b')] }).words).toEqual(['delete evacuating']);
    const { words, decisions } = run({ ...drained, actual: [evacuating('lost'), running('b')] });
    expect(words).toEqual(['delete evacuating']);
    expect(decisions[0]?.lostCell).toBe('lost');
  });
  test('[diego 240] is retired at the deadline, even without a replacement', () => {
    const records = { ...withDeadline, actual: [evacuating('a'), claimed('b')] };
    const early = run(records, deadlineAt - 1);
    expect([early.words, early.due]).toEqual([[], [deadlineAt]]);
    const late = run(records, deadlineAt);
    expect(late.words).toEqual(['retire evacuating']);
    expect(late.decisions[0]?.because).toEqual({
      code: 'drain-deadline',
      cellId: 'a',
      isUnreplaced: true,
    });
  });
  test('is retired immediately by a forced drain', () => {
    const forced = { ...drained, specs: [buildDrained('a', { force: true })] };
    expect(run({ ...forced, actual: [evacuating('a'), buildActual()] }).words).toEqual([
      'retire evacuating',
      'place web/0',
    ]);
    expect(run({ ...forced, actual: [running('a')] }).words).toEqual(['evacuate ordinary']);
  });
  test.each([
    ['waits', buildActual()],
    ['starts', claimed('b')],
    ['is not ready', running('b', { routable: false })],
    ['is on a lost cell', running('lost')],
  ])('is reinstated if the drain is cancelled while its replacement %s', (_name, other) => {
    expect(run({ cells: ['a', 'b'], actual: [evacuating('a'), other] }).words).toEqual([
      'recover evacuating',
    ]);
  });
  test('still stops if the drain is cancelled after its replacement is ready', () => {
    expect(run({ cells: ['a', 'b'], actual: [evacuating('a'), running('b')] }).words).toEqual([
      'turnAway evacuating',
    ]);
  });
  test("stays if the cell's spec is unreadable", () => {
    const raw = { '/skep/v1/cell/a/spec': '{broken' };
    expect(run({ cells: ['a', 'b'], actual: [evacuating('a'), claimed('b')], raw }).words).toEqual([]);
  });
  test('is removed if its index or LRP is gone, whether its cell is online or lost', () => {
    const none = { desired: [buildDesired({ instances: 0 })] };
    expect(run({ ...drained, ...none, actual: [evacuating('a'), claimed('b')] }).words).toEqual([
      'retire ordinary',
      'retire evacuating',
    ]);
    expect(run({ ...drained, ...none, actual: [evacuating('lost')] }).words).toEqual(['delete evacuating']);
    expect(run({ ...drained, desired: [], actual: [evacuating('a')] }).words).toEqual(['retire evacuating']);
    expect(run({ ...drained, desired: [], domains: [], actual: [evacuating('a')] }).words).toEqual([]);
  });
});

describe('drained cells and lost ones', () => {
  test.each([
    ['the replacement’s cell is lost', [evacuating('a'), running('lost')], ['replace ordinary']],
    [
      '[diego 264] the suspect’s cell is back and drained',
      [suspect('a'), buildActual()],
      ['evacuate suspect'],
    ],
    [
      "the suspect's cell is back and drained before a replacement exists",
      [suspect('a')],
      ['evacuate suspect'],
    ],
    ['[diego 264] a suspect that never ran', [suspect('a', 'CLAIMED'), buildActual()], ['delete suspect']],
    [
      '[diego 264] the replacement starts on a drained cell',
      [suspect('lost'), claimed('a')],
      ['unclaim ordinary'],
    ],
    ['the replacement runs on a drained cell', [suspect('lost'), running('a')], ['delete suspect']],
    [
      'an instance and its replacement are evacuated in turn',
      [running('a'), evacuating('b')],
      ['turnAway evacuating'],
    ],
    [
      'an unready replacement on a drained cell is left alone',
      [running('a', { routable: false }), evacuating('b')],
      [],
    ],
    [
      'a suspect is recovered if another instance is already evacuating',
      [suspect('a'), buildActual(), evacuating('b')],
      ['recover suspect'],
    ],
  ])('%s', (_name, actual, expected) => {
    const specs = [buildDrained('a'), buildDrained('b')];
    expect(run({ ...drained, specs, actual }).words).toEqual(expected);
  });
});

describe('a task on a drained cell', () => {
  const task = (change: object) => ({ desired: [], tasks: [buildTask({ cellId: 'a', ...change })] });
  test('is rescheduled if it has not started', () => {
    expect(run({ ...drained, ...task({}) }).words).toEqual(['unassignTask']);
  });
  test('keeps running until the deadline, then fails', () => {
    expect(run({ ...drained, ...task({ state: 'RUNNING' }) }).words).toEqual([]);
    const records = { ...withDeadline, ...task({ state: 'RUNNING' }) };
    expect(run(records, deadlineAt - 1).due).toEqual([deadlineAt]);
    const { words, decisions } = run(records, deadlineAt);
    expect([words, decisions[0]?.because.code]).toEqual([['failTask'], 'task-drained']);
  });
});

describe('the drain itself', () => {
  test('completes once, when no instances or tasks remain', () => {
    expect(run(drained).done).toBe(true);
    const told = { ...drained, specs: [buildDrained('a', { doneAt: soon })] };
    expect(run(told).done).toBe(false);
  });
  test.each([
    ['a stopping instance', { actual: [evacuating('a', { retire }), running('b')] }],
    ['a task', { desired: [], tasks: [buildTask({ state: 'RUNNING', cellId: 'a' })] }],
  ])('is not done while the cell holds %s', (_name, records) => {
    expect(run({ ...drained, ...records }).done).toBe(false);
  });
});

describe('an instance that its cell does not stop', () => {
  const late = builtAt + defaults.stopDeadlineMs + buildDesired().stopGraceMs;
  const stuck = (change: object = {}) => ({
    cells: ['a'],
    actual: [running('a', { retire: { ...retire, ...change } })],
  });
  test('is reported once, after its grace and ten minutes', () => {
    expect(run(stuck(), late - 1)).toMatchObject({ words: [], due: [late] });
    const { words, decisions } = run(stuck(), late);
    expect([words, decisions[0]?.because]).toEqual([
      ['remind ordinary'],
      { code: 'not-stopped', cellId: 'a', minutes: 10 },
    ]);
    expect(run(stuck({ overdueAt: late }), late + 1).words).toEqual([]);
  });
  test('is also reported if it is scaled down or evacuating', () => {
    expect(run({ ...stuck(), desired: [buildDesired({ instances: 0 })] }, late).words).toEqual([
      'remind ordinary',
    ]);
    const actual = [evacuating('a', { retire }), running('b')];
    expect(run({ ...drained, actual }, late).words).toEqual(['remind evacuating']);
  });
});
