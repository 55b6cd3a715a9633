/** Checks that only the current leader's loops can write, and deposes leaders mid-write. */
import { intBetween } from '../../src/base/core/rng.ts';
import type { Mutation } from '../../src/store/bbs.ts';
import { leaderKey } from '../../src/store/core/keys.ts';
import type { Cluster } from './cluster.ts';

export interface LoopWrite {
  readonly server: string;
  readonly loop: string;
  /** Empty for a write that is not a commit and so has no comparisons. */
  readonly mutations: readonly Mutation[];
}

/** Called around the write, when it reaches the store. */
export function checkLoopWrite(
  { store, checker, world, fail }: Cluster,
  { server, loop, mutations }: LoopWrite,
  write: () => unknown,
): unknown {
  const writer = `${server}.${loop}`;
  const record = store.get(leaderKey);
  const leader = record && (JSON.parse(record.value) as { readonly server: string }).server;
  const before = store.revision;
  const outcome = checker.writing(writer, undefined, write);
  const hasCounted = store.revision > before;
  if (leader === server) {
    if (hasCounted) world.log.add(writer, 'writes');
  } else if (hasCounted) fail(`a write of ${writer} counted, although ${leader ?? 'nobody'} leads`);
  else world.log.add(writer, 'is deposed, and its write is refused');
  const isFenced = ({ compare }: Mutation): boolean => compare.some(({ key }) => key === leaderKey);
  if (mutations.length === 0 || !mutations.every(isFenced)) fail(`${writer} writes without a fence`);
  return outcome;
}

/**
 * Randomly lets another server take over while a write is in flight, a moment that timed faults rarely hit. The chance
 * starts high and falls with each write, so quiet loops are covered too. Returns the write's extra delay.
 */
export function ambush({ servers, world, calmSince }: Cluster, server: string, sentBefore: number): number {
  const { rng, clock } = world;
  if (clock.now() >= calmSince || rng.next() >= 1 / (3 + sentBefore)) return 0;
  const other = servers.find(({ name, running }) => name !== server && running !== undefined);
  if (other === undefined) return 0;
  world.log.add('fault', `${other.name} takes over while ${server} writes`);
  other.running?.election.steal();
  return intBetween(rng, 300, 1_500);
}
