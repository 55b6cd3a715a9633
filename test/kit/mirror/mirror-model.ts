/**
 * Explores every reachable state of a primary, two followers and the store. Timers can expire at any moment, views can
 * be outdated, and requests can arrive late. One commit is enough, since it can happen at any point.
 */

import { nextPrimaryStep } from '../../../src/agent/mirror/core/primary-step.ts';
import type { MirrorRequest } from '../../../src/api/mirror/protocol.ts';
import type { CellId } from '../../../src/model/ids.ts';
import { type Mirror, mirrorAfterRestore, withoutFollowers } from '../../../src/model/volume-mirror.ts';
import { mayPromote, mayRejoin, mirrorAfterRequest } from '../../../src/rules/mirror.ts';
import { cloneOf, type FakeFollower, type FakePrimary, fakePostgres, newPrimary } from './fake-postgres.ts';

/** The production decision functions, plus flags for the rules that the I/O code enforces. */
export const mirrorRules = {
  nextPrimaryStep,
  mirrorAfterRequest,
  mirrorAfterRestore,
  mayPromote,
  mayRejoin,
  awaitsGrant: true,
  asksEvenIfUnpaired: true,
  checkpointsBeforeProof: true,
  sealsFirst: true,
  followerSyncs: true,
  startsBehindGate: true,
  asksQuorumAtBoot: true,
  resetsForOtherWriters: true,
  comparesHistory: true,
  checksFollowerDirectory: true,
};
export type MirrorRules = typeof mirrorRules;

export interface World {
  primary: FakePrimary;
  followers: FakeFollower[];
  /** If false, the server confirms commits without waiting, whatever Skep configures. */
  isSafe: boolean;
  isGateOpen: boolean;
  proof: number | undefined;
  stored: Mirror;
  /** The record as the primary's host last saw it. */
  seen: Mirror;
  late: MirrorRequest | undefined;
  wasRead: boolean;
  hasOtherWrite: boolean;
  /** The position at which a follower took over. The store forgets the takeover if it is restored. */
  fork: number | undefined;
  isReplaced: boolean;
  /** The first follower has a commit that root has removed from the primary. */
  hasDiverged: boolean;
  /** Root has removed a commit from the first follower. */
  isAltered: boolean;
  /** A temporary outside event is in effect. */
  isDisturbed: boolean;
  /** A model extension's immutable state, and any violation that it found. */
  extended?: unknown;
  violation?: string;
}

type Move = readonly [name: string, apply: (world: World) => void];

/** More moves, which can place a second follower named b. */
export interface Extension {
  readonly moves: readonly Move[];
  allows(move: string, world: World): boolean;
}

function request(rules: MirrorRules, world: World, asked: MirrorRequest): boolean {
  const next = world.isReplaced ? undefined : rules.mirrorAfterRequest(world.stored, asked, 0);
  world.stored = next ?? world.stored;
  return next !== undefined;
}

function waitFor(world: World, follower: string): void {
  world.primary.configured = follower;
  world.proof = undefined;
}

function runAgent(rules: MirrorRules, world: World, closedForMs: number, delivery: 'prompt' | 'late'): void {
  const { primary, followers, isGateOpen, proof, isSafe, seen: mirror } = world;
  const streams = fakePostgres.streams(primary, followers);
  const awaited = primary.configured || undefined;
  const diverged = world.hasDiverged && rules.comparesHistory ? followers.slice(0, 1) : [];
  const step = rules.nextPrimaryStep({
    awaited,
    isGateOpen,
    closedForMs,
    stalledForMs: closedForMs,
    proof,
    streams,
    isSafe,
    isConfigValid: !world.isDisturbed,
    excluded: diverged.map(({ id }) => ({ follower: id, history: 'diverged' })),
    mirror,
  });

  if (step.kind === 'open' || step.kind === 'close') world.isGateOpen = step.kind === 'open';
  if (step.kind === 'await') waitFor(world, step.follower);
  if (step.kind === 'prove' && primary.loaded === step.follower) {
    if (rules.checkpointsBeforeProof) fakePostgres.runCheckpointer(primary);
    world.proof = primary.written;
  }
  if (step.kind !== 'pair' && step.kind !== 'unpair' && step.kind !== 'reset') return;

  const skips =
    !rules.awaitsGrant ||
    (!rules.asksEvenIfUnpaired && world.stored.pairedWith === undefined && !world.isReplaced);
  if (step.kind === 'unpair' && skips) waitFor(world, '');
  else if (delivery === 'late') world.late = step;
  else if (request(rules, world, step) && step.kind === 'unpair') waitFor(world, '');
}

function restart(rules: MirrorRules, world: World): void {
  fakePostgres.restart(world.primary);
  for (const follower of world.followers) follower.isConnected = false;
  world.proof = undefined;
  world.isGateOpen = world.primary.configured === '' || !rules.startsBehindGate;
}

const primaryMoves = (rules: MirrorRules): Move[] => [
  ...[0, Infinity].flatMap((ms) =>
    (['prompt', 'late'] as const).map(
      (delivery): Move => [`agent (${delivery})`, (world) => runAgent(rules, world, ms, delivery)],
    ),
  ),
  [
    'commit',
    ({ primary, isGateOpen, isSafe }) => {
      if (!isGateOpen || primary.written > 0) return;
      fakePostgres.commit(primary);
      if (!isSafe) primary.confirmed = primary.visible = primary.written;
    },
  ],
  [
    'read',
    (world) => void (world.wasRead ||= world.isGateOpen && world.primary.visible > world.primary.confirmed),
  ],
  ['reload', ({ primary }) => fakePostgres.reload(primary)],
  ['checkpointer', ({ primary }) => fakePostgres.runCheckpointer(primary)],
  ['agent restart', (world) => void (world.proof = undefined)],
  ['crash', (world) => restart(rules, world)],
  [
    'power cut',
    (world) => {
      if (rules.asksQuorumAtBoot && !request(rules, world, { kind: 'start' })) return;
      waitFor(world, (rules.asksQuorumAtBoot ? world.stored : world.seen).pairedWith ?? '');
      restart(rules, world);
    },
  ],
  [
    'task',
    (world) =>
      void (world.hasOtherWrite ||= !rules.resetsForOtherWriters || request(rules, world, { kind: 'reset' })),
  ],
];

const storeMoves = (rules: MirrorRules, ids: readonly string[]): Move[] => [
  ['update', (world) => void (world.seen = world.stored)],
  [
    'late request',
    (world) => {
      if (world.late) request(rules, world, world.late);
      world.late = undefined;
    },
  ],
  ...ids.map(
    (pairedWith): Move => [
      'restore',
      (world) => {
        world.stored = rules.mirrorAfterRestore({ ...recordOf(ids), pairedWith });
        world.isReplaced = false;
      },
    ],
  ),
  [
    'confirm restore',
    (world) => {
      if (world.stored.isInDoubt && world.fork === undefined) world.stored = withoutFollowers(world.stored);
    },
  ],
];

function followerMoves(rules: MirrorRules, id: string, index: number): Move[] {
  const moves: Record<string, (follower: FakeFollower, world: World) => void> = {
    connect: (follower) => void (follower.isConnected = !follower.isSealed),
    replicate: (follower, { primary }) => fakePostgres.replicate(primary, follower),
    'cut off'(follower) {
      follower.isConnected = false;
      if (!rules.followerSyncs) follower.received = 0;
    },
    seal(follower, { isAltered }) {
      if (!(index === 0 && isAltered && rules.checksFollowerDirectory)) fakePostgres.seal(follower);
    },
    promote(follower, world) {
      if (world.isReplaced || (rules.sealsFirst && !follower.isSealed) || !rules.mayPromote(world.stored, id))
        return;
      // Such a follower reports its position as usual, but does not have the primary's commit.
      world.fork = index === 0 && (world.hasDiverged || world.isAltered) ? 0 : follower.received;
      world.isReplaced = true;
    },
  };
  return Object.entries(moves).map(([name, apply]) => [
    `${name} ${id}`,
    (world) => apply(world.followers[index] as FakeFollower, world),
  ]);
}

interface OutsideEvent {
  apply(world: World, rules: MirrorRules): void;
  /** The moves that are impossible until a temporary event is repaired. */
  readonly blocks?: RegExp;
}

const toggle = (world: World): void => void (world.isDisturbed = !world.isDisturbed);

/** With a single commit, emptying, replacing and rolling back a directory all remove that commit. */
export const outsideEvents = {
  "root rolls back the primary's directory": {
    apply(world, rules) {
      if (world.fork !== undefined || world.followers[0]?.received === 0) return;
      Object.assign(world.primary, { written: 0, confirmed: 0 });
      Object.assign(world, { hasDiverged: true, wasRead: false });
      restart(rules, world);
    },
  },
  "root rolls back the follower's directory": {
    apply: (world) => void (world.isAltered ||= world.followers[0]?.isSealed === false),
  },
  "the follower's disk mounts late": { apply: toggle, blocks: /^(connect|replicate|seal)/ },
  'the configuration breaks': { apply: toggle, blocks: /^(reload|checkpointer)/ },
  'connections run out': { apply: toggle, blocks: /^agent \(/ },
} satisfies Record<string, OutsideEvent>;

function violationIn(
  rules: MirrorRules,
  { fork, primary, wasRead, hasOtherWrite }: World,
): string | undefined {
  if (fork === undefined) return undefined;
  if (primary.confirmed > fork) return 'a confirmed commit is lost';
  if (wasRead && fork === 0) return 'a row that was read is lost';
  if (hasOtherWrite) return "a task's write is lost";

  const rejoins = rules.mayRejoin({ timeline: 1, lsn: primary.written }, { timeline: 1, lsn: fork + 1 });
  return rejoins && primary.written > fork ? 'a diverged copy follows' : undefined;
}

const recordOf = (ids: readonly string[]): Mirror => ({
  term: 0,
  followers: ids.map((id) => ({ id, cellId: id as CellId })),
});

/** Only whether a term is current matters, which makes the number of states finite. */
function keyOfWorld({ primary, followers, stored, seen, late, extended, ...rest }: World): string {
  const ofRecord = (one: Mirror) => [
    one.pairedWith,
    one.followers.map(({ id }) => id).join(''),
    one.isInDoubt,
    one.term === stored.term,
  ];
  const ofRequest = late?.kind === 'pair' ? [late.follower, late.term === stored.term] : late?.kind;
  return [
    [primary, ...followers, rest].map((one) => Object.values(one)),
    ofRecord(stored),
    ofRecord(seen),
    ofRequest,
    JSON.stringify(extended),
  ].join();
}

/** @param ids the followers */
export function exploreMirror(
  rules: MirrorRules,
  ids: readonly string[],
  event?: OutsideEvent,
  extension?: Extension,
): { violation?: string; failovers: number; states: number } {
  const moves = [
    ...primaryMoves(rules),
    ...storeMoves(rules, ids),
    ...ids.flatMap((id, at) => followerMoves(rules, id, at)),
  ];
  if (extension) moves.push(...extension.moves, ...followerMoves(rules, 'b', 1));
  if (event) moves.push(['outside event', (world) => event.apply(world, rules)]);

  const start = (isSafe: boolean): World => ({
    primary: newPrimary(),
    followers: ids.map((id) => cloneOf(newPrimary(), id)),
    isSafe,
    isGateOpen: true,
    proof: undefined,
    stored: recordOf(ids),
    seen: recordOf(ids),
    late: undefined,
    wasRead: false,
    hasOtherWrite: false,
    fork: undefined,
    isReplaced: false,
    hasDiverged: false,
    isAltered: false,
    isDisturbed: false,
  });

  const known = new Set<string>();
  let failovers = 0;
  for (let level = [true, false].map((isSafe) => ({ world: start(isSafe), trail: '' })); level.length > 0; ) {
    const next: typeof level = [];
    for (const { world: before, trail } of level) {
      const violation = before.violation ?? violationIn(rules, before);
      if (violation !== undefined)
        return { violation: `${violation}:${trail}`, failovers, states: known.size };
      if (before.isReplaced) failovers += 1;

      for (const [name, apply] of moves) {
        if (before.isDisturbed && event?.blocks?.test(name)) continue;
        if (extension?.allows(name, before) === false) continue;

        const world = {
          ...before,
          primary: { ...before.primary },
          followers: before.followers.map((one) => ({ ...one })),
        };
        apply(world);
        if (known.size < known.add(keyOfWorld(world)).size) next.push({ world, trail: `${trail} ${name};` });
      }
    }
    level = next;
  }
  return { failovers, states: known.size };
}
