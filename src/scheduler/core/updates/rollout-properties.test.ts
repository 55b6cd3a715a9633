/**
 * Property tests for restarts and updates under concurrent events: unavailability stays within the limit, an index has
 * at most an old instance and its replacement, and the rollout ends. After an update, all instances run one definition.
 */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { buildDrained } from '../../../../test/kit/builders.ts';
import { LrpPlay } from '../../../../test/kit/cli/lrp-play.ts';
import { removeLrp, updateLrp } from '../../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { phaseOf, type Rollout } from '../../../model/rollout.ts';
import { cellSpecKey, desiredKey, rolloutKey } from '../../../store/core/keys.ts';
import { continueUpdate, pauseUpdate, returnUpdate } from '../../../store/core/updates.ts';

const web = 'web' as ProcessGuid;
const cells = ['c1', 'c2', 'c3'];

const cluster = fc.record({
  on: fc.array(fc.constantFrom(...cells), { minLength: 1, maxLength: 5 }),
  /** Spare instance slots on each cell. */
  free: fc.tuple(fc.nat(2), fc.nat(2), fc.nat(2)),
  sticky: fc.boolean(),
  atOnce: fc.integer({ min: 1, max: 3 }),
});

const cellsTurn = fc.constantFrom('start', 'stop', 'wait', 'long wait');
const event = fc.constantFrom('crash', 'drain', 'undrain', 'cordon', 'scale', 'restart', 'retire', 'remove');
const step = fc.record({ kind: fc.oneof({ weight: 5, arbitrary: cellsTurn }, event), pick: fc.nat(5) });

function playOf({ on, free, sticky }: { on: string[]; free: number[]; sticky: boolean }): LrpPlay {
  const room = Object.fromEntries(
    cells.map((cell, at) => [cell, on.filter((one) => one === cell).length + (free[at] ?? 0)]),
  );
  const placement = { tags: [], volumeDrivers: [], notWith: [], sticky };
  const play = new LrpPlay({ on, room, desired: { placement } });
  if (sticky) for (const { key, value } of play.records) play.put(key, { ...value, home: value.cellId });
  return play;
}

function happen(play: LrpPlay, kind: string, pick: number): void {
  const claimed = play.records.filter(({ value }) => value.state === 'CLAIMED' && value.retire === undefined);
  const running = play.records.filter(
    ({ value }) => value.state === 'RUNNING' && value.presence === 'ORDINARY',
  );
  const one = running[pick % Math.max(1, running.length)];
  const cellId = cells[pick % cells.length] as CellId;
  const who = { by: 'ann', at: play.now, reason: '' };
  const desired = play.state.desired.get(web)?.value;
  switch (kind) {
    case 'start': {
      const next = claimed[pick % Math.max(1, claimed.length)];
      if (next !== undefined) play.started(next.value.index);
      return;
    }
    case 'stop':
      return void play.stopped();
    case 'wait':
      return void play.after(2_000);
    case 'long wait':
      return void play.after(400_000);
    case 'crash':
      if (one !== undefined && one.value.retire === undefined) play.crashed(one.value.index);
      return;
    case 'retire':
      if (one !== undefined) play.put(one.key, { ...one.value, retire: { reason: 'x', since: play.now } });
      return;
    case 'drain':
      return play.put(cellSpecKey(cellId), buildDrained(cellId));
    case 'cordon':
      return play.put(cellSpecKey(cellId), { v: 1, cellId, cordon: who });
    case 'undrain':
      return play.put(cellSpecKey(cellId), undefined);
    case 'scale':
      if (desired) play.put(desiredKey(web), updateLrp(desired, { instances: pick }, play.now));
      return;
    case 'remove':
      if (desired && pick === 0) play.put(desiredKey(web), removeLrp(desired, play.now));
      return;
    case 'restart':
      if (play.rollout === undefined || play.rollout.ended !== undefined) play.restart();
  }
}

/** A lost cell keeps its instance until a replacement runs. */
const isThere = (play: LrpPlay, cellId: CellId | undefined): boolean =>
  cellId !== undefined && play.state.cells.has(cellId);

function expectPairs(play: LrpPlay): void {
  for (const { value } of play.records) {
    const claims = play.records.filter(
      (other) => other.value.index === value.index && isThere(play, other.value.cellId),
    );
    const leaving = claims.filter((other) => other.value.presence === 'EVACUATING');
    expect(claims.length - leaving.length).toBeLessThanOrEqual(1);
    expect(leaving.length).toBeLessThanOrEqual(1);
  }
}

test('an undisturbed restart stays within atOnce and replaces all instances', () => {
  fc.assert(
    fc.property(cluster, fc.array(fc.record({ kind: cellsTurn, pick: fc.nat(5) })), (drawn, steps) => {
      const play = playOf(drawn);
      const count = drawn.on.length;
      const hasRoom = !drawn.sticky && drawn.free.some((places) => places > 0);
      play.restart({ atOnce: drawn.atOnce, timeoutMs: 1_000_000_000 });
      const look = (): void => {
        play.decide();
        expectPairs(play);
        expect(play.ready).toBeGreaterThanOrEqual(count - drawn.atOnce);
        if (hasRoom && drawn.atOnce === 1) expect(play.ready).toBe(count);
      };
      look();
      for (const { kind, pick } of steps) {
        happen(play, kind, pick);
        look();
      }
      for (let round = 0; round < 12 * count && play.rollout?.ended === undefined; round++) {
        for (const kind of ['stop', 'start', 'wait']) {
          happen(play, kind, 0);
          look();
        }
      }
      if (play.rollout !== undefined) expect(play.rollout.ended).toMatchObject({ done: count, of: count });
    }),
    { numRuns: 100 },
  );
});

test('a restart ends and settles despite concurrent events', () => {
  fc.assert(
    fc.property(cluster, fc.array(step, { maxLength: 30 }), (drawn, steps) => {
      const play = playOf(drawn);
      play.restart({ atOnce: drawn.atOnce });
      for (const { kind, pick } of steps) {
        play.decide();
        expectPairs(play);
        happen(play, kind, pick);
      }
      for (const cellId of cells) happen(play, 'undrain', cells.indexOf(cellId));
      for (let round = 0; round < 25; round++) {
        for (const kind of ['stop', 'start', 'wait']) {
          play.decide();
          expectPairs(play);
          happen(play, kind, 0);
        }
      }
      // Let anything that is stuck reach its deadline.
      play.after(400_000).decide();
      for (let round = 0; round < 8; round++)
        for (const kind of ['stop', 'start']) happen(play.decide(), kind, 0);
      play.decide();
      expect(play.rollout === undefined || play.rollout.ended !== undefined).toBe(true);
      expect(play.records.filter(({ value }) => value.presence !== 'ORDINARY')).toEqual([]);
    }),
    { numRuns: 100 },
  );
});

const badImage = 'bad:1';
const isBad = (play: LrpPlay, definition = 1): boolean =>
  play.state.definitions.get(web)?.get(definition)?.value.image === badImage;

/** Applies the brain's decisions on the cells and advances two seconds. */
function turn(play: LrpPlay): void {
  play.decide();
  expectPairs(play);
  for (const { value } of play.records) {
    if (value.presence !== 'ORDINARY' || value.state !== 'CLAIMED' || value.retire !== undefined) continue;
    if (isBad(play, value.definition)) play.crashed(value.index);
    else play.started(value.index);
  }
  play.stopped().after(2_000);
}

const goesOn = (play: LrpPlay): boolean => play.rollout !== undefined && play.rollout.ended === undefined;

/** Simulates an operator controlling the update or starting another. */
function operate(play: LrpPlay, kind: string, pick: number): void {
  const { rollout, now, desired } = play;
  const change = goesOn(play) ? rollout?.change : undefined;
  const from = change === undefined ? {} : { from: change.from };
  if (kind === 'update') {
    const image = pick % 2 === 0 ? { image: badImage } : {};
    return play.update({ ...from, stopFirst: pick % 3 === 0 }, { atOnce: 1 + (pick % 3) }, image);
  }
  if (kind === 'rollback') {
    const numbers = [...(play.state.definitions.get(web)?.keys() ?? [])];
    const to = numbers[pick % Math.max(1, numbers.length)];
    return to === undefined ? undefined : play.rollback(to, from);
  }
  if (rollout === undefined || change === undefined) return;
  if (kind === 'pause')
    return play.put(rolloutKey(web), pauseUpdate(rollout, change, { at: now, by: 'ann' }));
  if (kind === 'continue') return play.put(rolloutKey(web), continueUpdate(rollout, change));
  const problem = { code: 'aborted', text: 'ann went back' };
  const { next, lrp } = returnUpdate(
    play.state,
    desired,
    { ...rollout, change },
    { now, by: 'ann', problem },
  );
  play.put(rolloutKey(web), next);
  if (lrp !== undefined) play.put(desiredKey(web), lrp);
}

const running = (play: LrpPlay): number[] => [
  ...new Set(play.records.flatMap(({ value }) => (value.state === 'RUNNING' ? [value.definition ?? 1] : []))),
];

test('an undisturbed update stays within atOnce and ends with one definition', () => {
  const policy = fc.record({ isBadOne: fc.boolean(), canary: fc.boolean(), stopFirst: fc.boolean() });
  fc.assert(
    fc.property(cluster, policy, ({ atOnce, ...drawn }, { isBadOne, canary, stopFirst }) => {
      const play = playOf(drawn);
      const count = drawn.on.length;
      const hasRoom = !drawn.sticky && atOnce === 1 && drawn.free.some((places) => places > 0);
      const change = { stopFirst, ...(canary ? { canary: 1 } : {}) };
      play.update(change, { atOnce }, isBadOne ? { image: badImage } : {});
      for (let round = 0; round < 300 && goesOn(play); round++) {
        turn(play);
        if (goesOn(play) && phaseOf(play.rollout as Rollout) === 'canary') operate(play, 'continue', 0);
        expect(play.ready).toBeGreaterThanOrEqual(count - (hasRoom ? 0 : atOnce));
      }
      // The only instance may not stop first, so the new definition is never tried.
      const isStuck =
        count === 1 && !drawn.sticky && !stopFirst && drawn.free.every((places) => places === 0);
      const expected = isBadOne ? 'crashed' : undefined;
      expect(play.rollout?.ended?.problem?.code).toBe(isStuck ? 'no-place' : expected);
      expect(running(play)).toEqual([play.desired.generation]);
      expect(play.desired.generation).toBe(play.rollout?.ended?.problem === undefined ? 2 : 1);
    }),
    { numRuns: 60 },
  );
});

test('an update ends with one definition despite concurrent events', () => {
  const kinds = ['update', 'rollback', 'pause', 'continue', 'abort', 'lose', 'back'] as const;
  const change = fc.constantFrom(
    ...kinds,
    'crash',
    'drain',
    'undrain',
    'cordon',
    'scale',
    'restart',
    'retire',
  );
  const steps = fc.array(
    fc.record({ kind: fc.oneof({ weight: 3, arbitrary: fc.constant('turn') }, change), pick: fc.nat(11) }),
    { maxLength: 30 },
  );
  fc.assert(
    fc.property(cluster, steps, (drawn, drawnSteps) => {
      const play = playOf(drawn);
      for (const { kind, pick } of [{ kind: 'update', pick: 1 }, ...drawnSteps]) {
        const cellId = cells[pick % cells.length] as string;
        if (kind === 'turn') turn(play);
        else if (kind === 'lose') play.lose(cellId);
        else if (kind === 'back') play.back(cellId);
        else if ((kinds as readonly string[]).includes(kind)) operate(play, kind, pick);
        else happen(play, kind, pick);
      }
      for (const cellId of cells) {
        if (!play.state.cells.has(cellId as CellId)) play.back(cellId);
        happen(play, 'undrain', cells.indexOf(cellId));
      }
      for (let round = 0; round < 1_500; round++) {
        turn(play);
        if (!goesOn(play) && running(play).length <= 1 && round % 100 === 99) break;
        // Resume a paused update. If both definitions fail, deploy a working one.
        const isPaused = goesOn(play) && ['paused', 'canary'].includes(phaseOf(play.rollout as Rollout));
        if (isPaused && round % 50 === 0) operate(play, round % 100 === 0 ? 'continue' : 'update', 1);
      }
      expect(goesOn(play)).toBe(false);
      if (!isBad(play, play.desired.generation)) {
        expect(running(play).filter((number) => number !== play.desired.generation)).toEqual([]);
      }
      expect(play.records.filter(({ value }) => value.presence !== 'ORDINARY')).toEqual([]);
    }),
    { numRuns: 60 },
  );
});
