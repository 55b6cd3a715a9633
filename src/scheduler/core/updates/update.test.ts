/** Tests an update step by step, including the rollback when the new definition fails. */
import { describe, expect, test } from 'vitest';
import { buildActual, buildCell } from '../../../../test/kit/builders.ts';
import { LrpPlay } from '../../../../test/kit/cli/lrp-play.ts';
import {
  finish,
  phase,
  problem,
  replace,
  roomy,
  running,
  steer,
  stops,
  turns,
  web,
} from '../../../../test/kit/updates/update-play.ts';
import { defaults } from '../../../model/defaults.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { actualKey, cellSpecKey, presenceKey } from '../../../store/core/keys.ts';

test('replaces one instance at a time, and ends after a minute of monitoring', () => {
  const play = new LrpPlay(roomy);
  play.update();
  play.decide();
  for (const index of [0, 1, 2]) {
    expect(turns(play)).toEqual([index]);
    expect(play.ready).toBe(3);
    replace(play, index);
  }
  expect([running(play), phase(play)]).toEqual([[2, 2, 2], 'watching']);
  play.after(60_000).decide();
  expect(play.rollout?.ended).toEqual({ at: expect.any(Number), done: 3, skipped: 0, of: 3 });
  expect(play.records).toHaveLength(3);
});

describe('the old instances keep serving when the new definition fails', () => {
  const isAsBefore = (play: LrpPlay): void => {
    expect([phase(play), running(play), play.desired.generation]).toEqual(['ended', [1, 1, 1], 1]);
    expect([stops(play), play.records.length]).toEqual([[], 3]);
  };

  test('because the new instance crashes immediately', () => {
    const play = new LrpPlay(roomy);
    play.update();
    finish(play, { least: 3, bad: 2 });
    isAsBefore(play);
    expect(problem(play)).toMatchObject({ code: 'crashed', index: 0 });
    expect(play.state.definitions.get(web)?.get(2)?.value.failed?.text).toContain('exited with 3');
  });

  test('because its image cannot be pulled', () => {
    const play = new LrpPlay(roomy);
    play.update();
    const { key, value } = play.decide().slots(0).ordinary!;
    const crashCause = { code: 'image-not-found' };
    const crashReason = 'failed to create container: cannot pull image web:2';
    play.put(key, { ...value, state: 'UNCLAIMED', crashCount: 1, crashReason, crashCause });
    finish(play, { least: 3 });
    isAsBefore(play);
    expect(problem(play)?.text).toBe(
      'the replacement of web/0 failed to start: failed to create container: cannot pull image web:2',
    );
  });

  test('because the new instance never becomes healthy', () => {
    const play = new LrpPlay(roomy);
    play.update();
    play.decide().started(0, { routable: false }).after(299_000).decide();
    expect(phase(play)).toBe('replacing');
    play.after(1_000).decide();
    isAsBefore(play);
    expect(problem(play)?.text).toBe('the replacement of web/0 was not ready within 300 s');
  });

  test('because no cell has enough memory for it', () => {
    const play = new LrpPlay(roomy);
    play.update({}, {}, { memoryMb: 4_000 });
    play.decide().after(1_000).decide();
    isAsBefore(play);
    expect(problem(play)).toMatchObject({ code: 'no-place', index: 0 });
  });

  test('because it cannot be placed in time', () => {
    const play = new LrpPlay({ room: { c1: 3 }, on: ['c1', 'c1', 'c1'] });
    play.put(cellSpecKey('c1' as CellId), {
      v: 1,
      cellId: 'c1' as CellId,
      cordon: { by: 'bob', at: 0, reason: '' },
    });
    play.update();
    play.decide().after(299_000).decide();
    expect([phase(play), play.ready]).toEqual(['replacing', 3]);
    play.after(1_000).decide();
    isAsBefore(play);
    expect(problem(play)?.text).toContain('cordoned by bob');
  });
});

describe('the LRP rolls back', () => {
  test('when an already replaced instance crashes', () => {
    const play = new LrpPlay(roomy);
    play.update();
    replace(play.decide(), 0).started(1).after(8_000).crashed(0).decide();
    expect([play.desired.generation, phase(play), running(play)]).toEqual([1, 'returning', [1, 1, 1]]);
    finish(play, { least: 2 });
    expect([running(play), problem(play)?.code]).toEqual([[1, 1, 1], 'crashed']);
  });

  test('when an instance crashes during monitoring', () => {
    const play = new LrpPlay(roomy);
    play.update();
    play.decide();
    for (const index of [0, 1, 2]) replace(play, index);
    play.after(20_000).crashed(1).decide();
    expect([phase(play), turns(play), running(play)]).toEqual(['returning', [1], [2, 1, 2]]);
    finish(play, { least: 2 });
    expect(play.rollout?.ended).toMatchObject({ done: 3, problem: { code: 'crashed', index: 1 } });
  });

  test('when an instance stays unhealthy during monitoring', () => {
    const play = new LrpPlay(roomy);
    play.update();
    play.decide();
    for (const index of [0, 1, 2]) replace(play, index);
    play.put(actualKey(web, 1), { ...play.slots(1).ordinary!.value, routable: false });
    play.after(70_000).decide();
    expect([phase(play), turns(play)]).toEqual(['watching', [1]]);
    play.after(300_000).decide();
    expect([phase(play), problem(finish(play))?.code]).toEqual(['returning', 'late']);
    expect(running(play)).toEqual([1, 1, 1]);
  });

  test('and pauses if the old definition also fails, until an operator resumes it', () => {
    const play = new LrpPlay(roomy);
    play.update();
    play.decide();
    for (const index of [0, 1, 2]) replace(play, index);
    play.crashed(1).decide().started(1).crashed(1).decide();
    expect([phase(play), problem(play)]).toMatchObject(['paused', { code: 'crashed', index: 1 }]);
    expect(turns(play.work().after(600_000).decide())).toEqual([]);
    finish(steer(play, 'continue'), { least: 2 });
    expect([phase(play), running(play)]).toEqual(['ended', [1, 1, 1]]);
  });

  test('and ends automatically if the instances recover while it is paused', () => {
    const play = new LrpPlay({ ...roomy, on: ['c1'] });
    play.update();
    replace(play.decide(), 0).crashed(0).decide().started(0).crashed(0).decide();
    expect(phase(play)).toBe('paused');
    expect(phase(play.started(0).decide())).toBe('ended');
  });
});

describe('when old and new instances cannot overlap', () => {
  test('stops the old instance first, but tries to overlap again for each replacement', () => {
    const play = new LrpPlay({ room: { c1: 2, c2: 1 }, on: ['c1', 'c2', 'c1'] });
    play.update();
    finish(play, { least: 2 });
    expect([running(play), problem(play)]).toEqual([[2, 2, 2], undefined]);
    expect(play.told.filter((kind) => kind.startsWith('evacuate'))).toHaveLength(3);
  });

  test("excludes the old instance's request drain time from the timeout", () => {
    const desired = { fixedPorts: [{ containerPort: 80, hostPort: 80 }] };
    const play = new LrpPlay({ room: { c1: 9, c2: 9 }, on: ['c1', 'c2'], desired });
    play.update();
    for (let round = 0; round < 5; round++) play.decide().after(2_000);
    expect(stops(play)).toHaveLength(1);
    play.after(defaults.updateTimeoutMs + defaults.requestWaitMs - 10_000).decide();
    expect(play.rollout?.change?.back).toBeUndefined();
    play.after(30_000).decide();
    expect(play.rollout?.change?.back).toBeDefined();
  });

  test.each([
    ['a fixed port', { fixedPorts: [{ containerPort: 80, hostPort: 80 }] }],
    [
      '--max-per-cell',
      { placement: { tags: [], volumeDrivers: [], notWith: [], sticky: false, maxPerCell: 1 } },
    ],
  ])('completes despite %s, and overlaps if another cell is free', (_, desired) => {
    const play = new LrpPlay({ room: { c1: 9, c2: 9 }, on: ['c1', 'c2'], desired });
    play.update();
    finish(play, { least: 1 });
    expect([running(play), problem(play)]).toEqual([[2, 2], undefined]);
    const free = new LrpPlay({ room: { c1: 9, c2: 9, c3: 9 }, on: ['c1', 'c2'], desired });
    free.update();
    finish(free, { least: 2 });
    expect(running(free)).toEqual([2, 2]);
  });

  test('frees capacity one instance at a time, so replacements do not compete for it', () => {
    const play = new LrpPlay({ room: { c1: 1, c2: 1, c3: 1 }, on: ['c1', 'c2', 'c3'] });
    play.update({}, { atOnce: 3 });
    finish(play, { least: 2 });
    expect([running(play), problem(play)]).toEqual([[2, 2, 2], undefined]);
  });

  test('a single instance stops only if an operator allows it', () => {
    const alone = { room: { c1: 1 }, on: ['c1'] };
    const play = new LrpPlay(alone);
    play.update();
    finish(play, { least: 1 });
    expect([running(play), problem(play)?.text]).toEqual([[1], expect.stringContaining('Use --stop-first')]);
    const allowed = new LrpPlay(alone);
    allowed.update({ stopFirst: true });
    finish(allowed);
    expect([running(allowed), problem(allowed)]).toEqual([[2], undefined]);
  });

  const placement = { tags: [], volumeDrivers: [], notWith: [], sticky: true };
  const sticky = (): LrpPlay => {
    const play = new LrpPlay({ ...roomy, desired: { placement } });
    for (const { key, value } of play.records) play.put(key, { ...value, home: value.cellId });
    return play;
  };

  test('takes a sticky instance out of rotation, then replaces it on the same cell', () => {
    const play = sticky();
    play.update();
    play.decide().after(1_999).decide();
    expect([play.ready, stops(play)]).toEqual([2, []]);
    finish(play, { least: 2 });
    expect(running(play)).toEqual([2, 2, 2]);
    expect(play.records.map(({ value }) => value.cellId)).toEqual(['c1', 'c2', 'c1']);
  });

  test('keeps a sticky instance if its cell cannot get the new image', () => {
    const play = sticky();
    const cells = ['c1', 'c2'] as CellId[];
    play.update({ withoutImage: cells });
    finish(play, { least: play.desired.instances });
    expect(stops(play)).toEqual([]);
    expect(problem(play)?.text).toMatch(/host c\d does not have image web:2 and could not pull it/);
  });

  test('keeps a sticky instance if its sameCellAs target is missing, and reports the target', () => {
    const play = sticky();
    play.update({}, {}, { placement: { ...placement, sameCellAs: 'db' as ProcessGuid } });
    finish(play, { least: 3 });
    expect(stops(play)).toEqual([]);
    expect(problem(play)?.text).toBe('web/0 cannot be replaced: host c1 lacks an instance of "db"');
  });

  test('keeps a sticky instance if the new definition does not fit its cell', () => {
    const play = sticky();
    play.update({}, {}, { memoryMb: 4_000 });
    finish(play, { least: 3 });
    expect([running(play), stops(play), problem(play)?.code]).toEqual([[1, 1, 1], [], 'no-place']);
  });
});

test('excludes a slow pull from the timeout', () => {
  const play = new LrpPlay(roomy);
  play.update();
  play.decide();
  const cellId = play.slots(0).ordinary?.value.cellId as CellId;
  play.put(presenceKey(cellId), buildCell(cellId, { slowImages: ['web:2'] }));
  expect(phase(play.after(550_000).decide())).toBe('replacing');
  play.put(presenceKey(cellId), buildCell(cellId));
  play.started(0).decide();
  finish(play, { least: 3 });
  expect([running(play), problem(play)]).toEqual([[2, 2, 2], undefined]);
});

test('excludes time without a leader from the timeout', () => {
  const play = new LrpPlay(roomy);
  play.update();
  play.decide().after(3_600_000);
  play.put('/skep/v1/brain/leader', { v: 1, server: 'a', raftTerm: 2, since: play.now });
  finish(play, { least: 3 });
  expect(running(play)).toEqual([2, 2, 2]);
});

describe('instances that were not running before the update', () => {
  test('are replaced first, skipping any crash backoff', () => {
    const play = new LrpPlay(roomy);
    play.put(actualKey(web, 2), buildActual({ index: 2, state: 'CRASHED', crashCount: 9, since: play.now }));
    play.update();
    expect([turns(play.decide()), play.slots(2).ordinary?.value]).toMatchObject([
      [2],
      { state: 'CLAIMED', definition: 2, crashCount: 0 },
    ]);
    expect(running(finish(play, { least: 2 }))).toEqual([2, 2, 2]);
  });

  test('are skipped if they still cannot be placed', () => {
    const play = new LrpPlay({ room: { c1: 2 }, on: ['c1', 'c1'], desired: { instances: 3 } });
    play.decide().update();
    finish(play, { least: 1 });
    expect(play.rollout?.ended).toMatchObject({ done: 2, skipped: 1, of: 3 });
    expect([problem(play), running(play)]).toEqual([undefined, [2, 2, 2]]);
  });

  test('do not block a rollback', () => {
    const play = new LrpPlay({ room: { c1: 3 }, on: ['c1', 'c1'], desired: { instances: 4 } });
    play.decide().work().decide().update();
    finish(play, { least: 2, bad: 2 });
    expect([phase(play), problem(play)?.code, running(play)]).toEqual(['ended', 'crashed', [1, 1, 1, 1]]);
  });
});

test('replaces an instance that missed the update once its cell reconnects', () => {
  const play = new LrpPlay({ room: { c1: 3, c2: 1 }, on: ['c1', 'c1', 'c2', 'c1'] });
  play.put(presenceKey('c2' as CellId), undefined);
  play.decide().update();
  finish(play, { least: 2 });
  expect(play.rollout?.ended).toMatchObject({ done: 3, skipped: 1 });
  play.put(presenceKey('c2' as CellId), buildCell('c2', { capacity: { containers: 1 } }));
  play.decide();
  expect([phase(play), play.slots(2).evacuating?.value.cellId]).toEqual(['replacing', 'c2']);
  expect(running(finish(play, { least: 3 }))).toEqual([2, 2, 2, 2]);
});

describe('an update that reached no instance because the host was down', () => {
  function missUpdates(count: number, downMs: number): LrpPlay {
    const play = new LrpPlay({ room: { c1: 1, c2: 0, c3: 0 }, on: ['c1'] });
    play.lose('c1');
    for (let missed = 0; missed < count; missed++) {
      play.decide().update({ awaitedPorts: [80] }, { timeoutMs: 20_000 });
      expect(finish(play).rollout?.ended).toMatchObject({ done: 0, skipped: 1 });
    }

    play.after(downMs).decide().back('c1');
    return play.decide();
  }

  test.each([
    [1, 3_000],
    [1, 86_400_000],
    [2, 3_000],
  ])('keeps its checks and can roll back (%i missed, down for %i ms)', (count, downMs) => {
    const play = missUpdates(count, downMs);
    expect(play.rollout).toMatchObject({ timeoutMs: 20_000, change: { awaitedPorts: [80] } });

    finish(play, { bad: count + 1 });
    expect([phase(play), problem(play)?.code, running(play)]).toEqual(['ended', 'crashed', [1]]);
  });

  test('finishes when the host returns, and its record expires', () => {
    const play = finish(missUpdates(1, 3_000));
    expect([problem(play), running(play)]).toEqual([undefined, [2]]);
    expect(play.after(defaults.rolloutKeptMs).decide().rollout).toBeUndefined();
  });
});
