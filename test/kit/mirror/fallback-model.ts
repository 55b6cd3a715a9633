/**
 * Extends the mirror model: the database falls back from follower a to periodic copies, and returns to a mirror with
 * follower b. Crashes, partitions and late requests can happen at every step. failover-model.ts covers the fencing.
 */

import type { CellId } from '../../../src/model/ids.ts';
import type { Volume } from '../../../src/model/volume.ts';
import type { FailoverPair } from '../../../src/model/volume-failover.ts';
import { newMirror } from '../../../src/model/volume-mirror.ts';
import { withFallback, withMirror, withRetiredSettled } from '../../../src/rules/mirror-fallback.ts';
import { droppedCopies } from '../../../src/rules/volume-jobs.ts';
import { buildVolume } from '../volumes/volume-play.ts';
import { cloneOf } from './fake-postgres.ts';
import type { Extension, World } from './mirror-model.ts';

export const fallbackRules = { withFallback, withMirror, withRetiredSettled };

interface Copies extends Pick<Volume, 'failover' | 'fallback'> {
  readonly phase: 'first mirror' | 'copies' | 'returned' | 'second mirror';
  /** The commits in the standby copy. Undefined for a copy that predates the mirror. */
  readonly copied?: number | undefined;
  /** The commits that follower a had at the fallback. */
  readonly held?: number;
}

const base = buildVolume('data', 'home');
const setting = { maxLossMs: 900_000 };
const start: Copies = { phase: 'first mirror', failover: setting };
const copiesOf = (world: World) => (world.extended as Copies | undefined) ?? start;
const update = (world: World, fields: Partial<Copies>) =>
  void (world.extended = { ...copiesOf(world), ...fields });

function volumeOf(world: World): Volume {
  const { failover, fallback, copied } = copiesOf(world);
  const copy = {
    id: 'c',
    kind: 'standby',
    cellId: 'c' as CellId,
    epoch: 1,
    at: copied === undefined ? -1 : 1,
  } as const;
  return {
    ...base,
    failover,
    fallback,
    sets: [copy],
    mirror: fallback ? undefined : { ...world.stored, mayFallBack: true },
  };
}

function store(world: World, change: (volume: Volume) => Volume, fields: Partial<Copies> = {}): void {
  const before = volumeOf(world);
  const after = change(before);
  if (after === before || world.isReplaced) return;

  // A record without a mirror grants the same requests as one without followers.
  world.stored = after.mirror ?? newMirror;
  update(world, { failover: after.failover, fallback: after.fallback, ...fields });

  const { held = 0, copied = 0 } = copiesOf(world);
  const wasInSync = before.mirror?.pairedWith !== undefined || before.fallback?.retired !== undefined;
  const isDeleted = droppedCopies(before, after).some(({ id }) => id === 'a');
  if (wasInSync && isDeleted && (held > copied || world.hasDiverged))
    world.violation = 'the last copy is lost';
}

export function fallbackExtension(rules: typeof fallbackRules, reached = new Set<string>()): Extension {
  const steps: Record<string, readonly [Copies['phase'], (world: World) => void]> = {
    'fall back': [
      'first mirror',
      (world) =>
        store(world, (one) => rules.withFallback(one, '', 0), {
          phase: 'copies',
          held: world.followers[0]?.received ?? 0,
        }),
    ],
    sync: ['copies', (world) => update(world, { copied: world.primary.written })],
    'pair the copy': [
      'copies',
      (world) => update(world, { failover: { ...setting, pair: {} as FailoverPair, isReady: true } }),
    ],
    'lose the copy': ['copies', (world) => update(world, { failover: setting, copied: undefined })],
    'give up a': [
      'copies',
      (world) => store(world, (one) => rules.withRetiredSettled(one, !world.hasDiverged)),
    ],
    return: ['copies', (world) => store(world, rules.withMirror, { phase: 'returned', held: 0, copied: 0 })],
    'place b': [
      'returned',
      (world) => {
        world.followers = ['a', 'b'].map((id) => cloneOf(world.primary, id));
        world.stored = { ...world.stored, followers: [{ id: 'b', cellId: 'b' as CellId }] };
        update(world, { phase: 'second mirror' });
      },
    ],
  };

  const takeOverCopy = (world: World): void => {
    const { failover } = copiesOf(world);
    if (failover?.pair === undefined || world.isReplaced) return;

    world.isReplaced = true;
    if (world.stored.pairedWith !== undefined && world.primary.confirmed > 0)
      world.violation = 'a mirrored commit is lost';
  };

  return {
    moves: [
      ...Object.entries(steps).map(([name, [, apply]]) => [name, apply] as const),
      ['take over the copy', takeOverCopy],
    ],
    allows(name, world) {
      const { phase } = copiesOf(world);
      if (world.isReplaced) reached.add(phase);
      // What follows a takeover by the copy depends only on fencing.
      if (world.isReplaced && world.fork === undefined) return false;
      if (steps[name])
        return steps[name][0] === phase && !world.isReplaced && !(name === 'return' && world.hasDiverged);

      // Reads and tasks would multiply the states, and the base model covers them.
      if (name === 'read' || name === 'task') return false;
      if (name === 'restore') return phase === 'first mirror';
      if (name === 'outside event' || name.endsWith(' a'))
        return phase === 'first mirror' || phase === 'copies';
      return !name.endsWith(' b') || phase === 'second mirror';
    },
  };
}
