/** Tests a rolling restart step by step: replacement order, when instances stop, and how it ends. */
import { describe, expect, test } from 'vitest';
import { buildActual, buildDrained, builtAt } from '../../../../test/kit/builders.ts';
import { LrpPlay } from '../../../../test/kit/cli/lrp-play.ts';
import { removeLrp, updateLrp } from '../../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { type Rollout } from '../../../model/rollout.ts';
import { actualKey, cellSpecKey, desiredKey, presenceKey, rolloutKey } from '../../../store/core/keys.ts';
import { stepRollout } from './rollout.ts';

const web = 'web' as ProcessGuid;
const roomy = { room: { c1: 9, c2: 9 }, on: ['c1', 'c2', 'c1'] };
const turns = (play: LrpPlay): number[] => play.rollout?.turns.map(({ index }) => index) ?? [];
const isOld = (play: LrpPlay, index: number): boolean => play.slots(index).ordinary?.value.rollout !== 'r1';
const slotNames = (play: LrpPlay, index: number): string[] =>
  Object.entries(play.slots(index)).flatMap(([name, record]) => (record === undefined ? [] : [name]));

/** Starts one replacement, lets it stabilize and stops the old instance. */
const replace = (play: LrpPlay, index: number): LrpPlay =>
  play.started(index).after(2_000).decide().after(2_000).decide().stopped().decide();

describe('when old and new instances can overlap', () => {
  test('starts the new instance first, and stops the old one after two seconds of uptime', () => {
    const play = new LrpPlay(roomy);
    play.restart();
    play.decide();
    expect(turns(play)).toEqual([0]);
    expect(play.slots(0)).toMatchObject({
      ordinary: { value: { state: 'CLAIMED' } },
      evacuating: { value: { state: 'RUNNING' } },
    });
    play.started(0).after(1_999).decide();
    expect(play.slots(0).evacuating?.value.retire).toBeUndefined();
    play.after(1).decide();
    // The next replacement begins while clients move off the old instance.
    expect(turns(play)).toEqual([1]);
    expect(play.slots(0).evacuating?.value).toMatchObject({ state: 'RUNNING', routable: false });
    play.after(1_999).decide();
    expect(play.slots(0).evacuating?.value.retire).toBeUndefined();
    play.after(1).decide();
    expect(play.slots(0).evacuating?.value.retire?.reason).toContain('its replacement is running on');
  });

  test('with a health check, moves on as soon as the new instance is ready', () => {
    const play = new LrpPlay({ ...roomy, desired: { checks: [{ kind: 'tcp', port: 80 }] } as never });
    play.restart();
    play.decide().started(0, { routable: false }).after(60_000).decide();
    expect(turns(play)).toEqual([0]);
    play.put(actualKey(web, 0), { ...play.slots(0).ordinary!.value, routable: true });
    expect(turns(play.decide())).toEqual([1]);
  });

  test('replaces all instances one at a time, and records the result', () => {
    const play = new LrpPlay(roomy);
    play.restart();
    play.decide();
    for (const index of [0, 1, 2]) {
      expect(turns(play)).toEqual([index]);
      expect(play.ready).toBe(3);
      replace(play, index);
    }
    expect(play.rollout?.ended).toEqual({ at: expect.any(Number), done: 3, skipped: 0, of: 3 });
    expect(play.records.map(({ value }) => value.presence)).toEqual(['ORDINARY', 'ORDINARY', 'ORDINARY']);
    play.after(600_000).decide();
    expect(play.rollout).toBeUndefined();
  });

  test('replaces only the requested indexes, at most atOnce at a time', () => {
    const play = new LrpPlay({ ...roomy, on: ['c1', 'c1', 'c1', 'c1', 'c1'] });
    play.restart({ atOnce: 2, indexes: [1, 2, 4, 9] });
    expect(turns(play.decide())).toEqual([1, 2]);
    play.started(2).after(2_000).decide();
    expect(turns(play)).toEqual([1, 4]);
    play.started(1).started(4).after(2_000).decide().stopped().decide();
    expect(play.rollout?.ended).toMatchObject({ done: 3, of: 3 });
    expect([0, 1, 2, 3, 4].filter((index) => isOld(play, index))).toEqual([0, 3]);
  });

  test('replaces a crashed instance first, skipping its backoff', () => {
    const play = new LrpPlay(roomy);
    const crashed = { index: 2, state: 'CRASHED', crashCount: 9, since: play.now } as const;
    play.put(actualKey(web, 2), buildActual(crashed));
    play.restart();
    expect(turns(play.decide())).toEqual([2]);
    expect(play.slots(2).ordinary?.value).toMatchObject({ state: 'CLAIMED', crashCount: 0 });
  });

  test('treats an instance that crashed and restarted during the rollout as replaced', () => {
    const play = new LrpPlay(roomy);
    play.restart();
    play.decide().crashed(1).decide().started(1).after(2_000).decide();
    expect([turns(play), isOld(play, 1)]).toEqual([[0], false]);
    replace(replace(play, 0), 2);
    expect(play.rollout?.ended).toMatchObject({ done: 3 });
  });
});

describe('when old and new instances cannot overlap', () => {
  const full = { room: { c1: 2, c2: 1 }, on: ['c1', 'c2', 'c1'] };

  test('stops the old instance first, for this and all later replacements', () => {
    const play = new LrpPlay(full);
    play.restart();
    play.decide();
    expect(play.slots(0).evacuating?.value.retire).toBeUndefined();
    play.after(1_000).decide();
    expect(play.rollout).toMatchObject({ stopsFirst: true, turns: [{ index: 0 }] });
    expect(play.slots(0).evacuating?.value).toMatchObject({ routable: false, state: 'RUNNING' });
    expect(play.slots(0).evacuating?.value.retire).toBeUndefined();
    play.after(2_000).decide();
    expect(play.slots(0).evacuating?.value.retire?.reason).toBe(
      'the instance must stop before its replacement can start',
    );
    expect(play.ready).toBe(2);
    play.stopped().decide().started(0).after(2_000).decide();
    expect(slotNames(play, 1)).toEqual(['ordinary']);
    expect(play.slots(1).ordinary?.value).toMatchObject({ state: 'RUNNING', routable: false });
    play.after(2_000).decide();
    expect(play.slots(1).ordinary?.value.retire?.reason).toBe('restart requested by ann');
    replace(play.stopped().decide(), 1);
    replace(play.after(2_000).decide().stopped().decide(), 2);
    expect(play.rollout?.ended).toMatchObject({ done: 3, of: 3 });
  });

  test('waits for the capacity of an old instance that is already stopping', () => {
    const play = new LrpPlay({ room: { c1: 4 }, on: ['c1', 'c1', 'c1'] });
    play.restart();
    play.decide().started(0).after(2_000).decide();
    expect(turns(play)).toEqual([1]);
    expect(play.rollout?.stopsFirst).toBeUndefined();
    play.after(2_000).decide().stopped().decide();
    expect(play.slots(1).ordinary?.value.state).toBe('CLAIMED');
    expect(play.ready).toBe(3);
  });

  test('stops a sticky instance first and restarts it on the same cell', () => {
    const placement = { tags: [], volumeDrivers: [], notWith: [], sticky: true };
    const play = new LrpPlay({ ...roomy, desired: { placement } });
    for (const { key, value } of play.records) play.put(key, { ...value, home: value.cellId });
    play.restart();
    play.decide().after(2_000).decide();
    expect(slotNames(play, 0)).toEqual(['ordinary']);
    expect(play.slots(0).ordinary?.value.retire).toBeDefined();
    play.stopped().decide();
    expect(play.slots(0).ordinary?.value).toMatchObject({ state: 'CLAIMED', cellId: 'c1' });
  });

  test('stops nothing if the cell has lost a required tag', () => {
    const placement = { tags: ['ssd'], volumeDrivers: [], notWith: [], sticky: true };
    const play = new LrpPlay({ ...roomy, desired: { placement } });
    for (const { key, value } of play.records) play.put(key, { ...value, home: value.cellId });
    play.restart();
    play.decide().after(2_000).decide();
    expect(play.ready).toBe(3);
    expect(play.rollout?.ended?.problem?.text).toContain('lacks tag');
  });

  test('stops nothing if the cells are cordoned, and ends with a reason', () => {
    const play = new LrpPlay(full);
    const who = { by: 'ann', at: builtAt, reason: '' };
    for (const cellId of ['c1', 'c2'] as CellId[]) {
      play.put(cellSpecKey(cellId), { v: 1, cellId, cordon: who });
    }
    play.restart();
    play.decide().after(1_000).decide();
    expect(play.rollout?.ended?.problem).toEqual({
      code: 'no-place',
      index: 0,
      text: expect.stringMatching(/^web.0 cannot be replaced: found no compatible cell: none of 2 is usable/),
    });
    expect([slotNames(play, 0), play.ready]).toEqual([['ordinary'], 3]);
  });
});

describe('a restart ends and leaves the remaining instances unchanged', () => {
  const spared = (play: LrpPlay): void => {
    expect(play.ready).toBe(3);
    expect([0, 1, 2].map((index) => isOld(play, index))).toEqual([true, true, true]);
    expect(play.told.filter((kind) => kind.startsWith('retire'))).toEqual([]);
  };

  test('when a new instance crashes, keeping the old one running', () => {
    const play = new LrpPlay(roomy);
    play.restart();
    play.decide().crashed(0).decide();
    expect(play.rollout?.ended).toMatchObject({
      done: 0,
      of: 3,
      problem: { code: 'crashed', index: 0, text: 'the replacement of web/0 crashed: exited with 3' },
    });
    spared(play);
  });

  test('when a new instance crashes just after becoming ready, restoring traffic to the old one', () => {
    const play = new LrpPlay({ ...roomy, desired: { checks: [{ kind: 'tcp', port: 80 }] } as never });
    play.restart();
    play.decide().started(0).decide();
    expect(play.slots(0).evacuating?.value).toMatchObject({ routable: false, turnedAwayAt: play.now });
    play.crashed(0).decide();
    expect(play.slots(0).ordinary?.value).not.toHaveProperty('turnedAwayAt');
    spared(play);
  });

  test('when it is cancelled just before an old instance stops', () => {
    const placement = { tags: [], volumeDrivers: [], notWith: [], sticky: true };
    const play = new LrpPlay({ ...roomy, desired: { placement } });
    play.restart();
    expect(play.decide().ready).toBe(2);
    play.put(rolloutKey(web), undefined);
    play.decide();
    spared(play);
  });

  test('when an already replaced instance crashes', () => {
    const play = new LrpPlay(roomy);
    play.restart();
    replace(play.decide(), 0).crashed(0).decide();
    expect(play.rollout?.ended?.problem).toMatchObject({ code: 'crashed', index: 0 });
    expect(isOld(play, 1)).toBe(true);
  });

  test('when a new instance is not ready in time', () => {
    const play = new LrpPlay(roomy);
    play.restart({ timeoutMs: 30_000 });
    play.decide().after(29_999).decide();
    expect(turns(play)).toEqual([0]);
    play.after(1).decide();
    const text = 'the replacement of web/0 was not ready within 30 s';
    expect(play.rollout?.ended?.problem).toEqual({ code: 'late', index: 0, text });
    spared(play);
  });

  test('when it is cancelled', () => {
    const play = new LrpPlay(roomy);
    play.restart();
    play.decide().put(rolloutKey(web), undefined);
    play.decide();
    spared(play);
  });
});

describe('with concurrent changes', () => {
  test("waits for another LRP's rollout, and ends if that one fails", () => {
    const play = new LrpPlay(roomy);
    const after = { guid: 'db' as ProcessGuid, id: 'first' };
    play.restart({ after });
    const stepAfter = (change: Partial<Rollout>) => {
      const first = { ...(play.rollout as Rollout), ...after, after: undefined, ...change };
      play.put(rolloutKey(after.guid), first);
      const { decision } = stepRollout(play.state, web, play.now);
      return decision?.kind === 'stepRollout' ? decision.next : undefined;
    };
    const ended = { at: play.now, done: 1, skipped: 0, of: 1 };
    const problem = { code: 'late', text: 'it took too long' };
    expect(stepAfter({})).toBeUndefined();
    expect(stepAfter({ ended })?.turns).toMatchObject([{ index: 0 }]);
    expect(stepAfter({ id: 'a later one' })?.turns).toMatchObject([{ index: 0 }]);
    expect(stepAfter({ ended: { ...ended, problem } })?.ended?.problem).toEqual({
      code: 'earlier',
      text: 'the preceding restart of db stopped',
    });
  });

  test('treats an instance moved by a drain as replaced', () => {
    const play = new LrpPlay(roomy);
    play.put(cellSpecKey('c1' as CellId), buildDrained('c1'));
    play.restart();
    play.decide();
    expect(turns(play)).toHaveLength(1);
    for (const index of [0, 2]) play.started(index);
    play.after(2_000).decide().stopped().decide();
    replace(play, 1);
    expect(play.rollout?.ended).toMatchObject({ done: 3, of: 3 });
  });

  test('handles a lost cell, scaling down and removal during the rollout', () => {
    const play = new LrpPlay(roomy);
    play.restart({ atOnce: 3 });
    play.decide();
    const desired = play.state.desired.get(web)!.value;
    play.put(desiredKey(web), updateLrp(desired, { instances: 1 }, play.now));
    play.put(presenceKey('c1' as CellId), undefined);
    play.decide().stopped().decide();
    expect(turns(play)).toEqual([0]);
    play.put(desiredKey(web), removeLrp(play.state.desired.get(web)!.value, play.now));
    play.decide().stopped().decide();
    expect([play.rollout, play.records, play.state.desired.size]).toEqual([undefined, [], 0]);
  });
});
