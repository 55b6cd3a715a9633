/** An exhaustive model of a handover and a manual takeover, driven by the real rules and the real `HomeRole`. */
import { HomeRole } from '../../../src/agent/failover/home-role.ts';
import { fencedInstances, type SavedFailover } from '../../../src/agent/failover/ports.ts';
import type { HandoverState, PairVerdict } from '../../../src/api/failover/verdicts.ts';
import type { FailoverPair } from '../../../src/model/volume-failover.ts';
import { pairVerdict } from '../../../src/rules/failover.ts';
import * as handover from '../../../src/rules/handover.ts';

export const handoverRules = { ...handover, pairVerdict, HomeRole, fencedInstances };
export type HandoverRules = typeof handoverRules;

type Homes = SavedFailover['homes'];

const pairOf = (id: number) => ({ id: `${id}`, epoch: 1, data: '1' }) as FailoverPair;
const firstHomes: Homes = [
  { pair: pairOf(1), isArmed: true, isFenced: false, isLifted: false, isReplaced: false },
];
const instances = [{ instanceGuid: 'db', name: 'db', address: '', sets: ['1'] }];

interface Switch {
  readonly pair: number;
  readonly isTakeover: boolean;
}

const start = {
  // The state of the home host.
  hasDocker: false,
  hasProcesses: true,
  homes: firstHomes,
  savedHomes: firstHomes,
  isFenced: false,
  /** The standby host has every write. */
  isSynced: false,
  // The store and its leader.
  pair: 1,
  /** The pair under which a handover was started. */
  job: undefined as number | undefined,
  wantsTakeover: false,
  /** Decided, but not in the store yet. It may arrive at any later time. */
  pending: undefined as Switch | undefined,
  switched: undefined as Switch | undefined,
  hasLostWrites: false,
};
type World = typeof start;
type Event = (world: World, rules: HandoverRules) => Partial<World> | false;

/** The home's permit is always valid, which is the worst case for a block. */
function roleOf({ homes }: World, rules: HandoverRules): HomeRole {
  const role = new rules.HomeRole(homes);
  for (const { pair } of homes) role.acceptStandbyGrant(pair.id, 0, 0);
  return role;
}

function changeRole(world: World, rules: HandoverRules, change: (role: HomeRole) => void): Partial<World> {
  const role = roleOf(world, rules);
  change(role);
  return { homes: role.saved };
}

const blocks = (homes: Homes, id: number): boolean =>
  homes.some((one) => one.pair.id === `${id}` && one.isBlocked);

function answerFor(pair: number, world: World, rules: HandoverRules): HandoverState {
  if (!blocks(world.homes, pair)) return 'waiting';
  return rules.stateOfBlock({ ...world, isSaved: blocks(world.savedHomes, pair) });
}

function verdictOn(pair: FailoverPair, world: World, rules: HandoverRules): PairVerdict {
  const epoch = world.switched ? 2 : 1;
  const failover = { maxLossMs: 180_000, pair: world.switched ? undefined : pairOf(world.pair) };
  return rules.pairVerdict(pair, { epoch, data: `${epoch}`, failover }, false);
}

/** A step that never happens stands for a lost message, a partition, a full disk or a rejected fence. */
const steps: Record<string, Event> = {
  block: (world, rules) =>
    rules.mayBlock(world.hasDocker ? 0 : rules.handoverDelayMs, world.hasProcesses, world.wantsTakeover) &&
    changeRole(world, rules, (role) => role.block([`${world.pair}`])),
  save: ({ homes }) => ({ savedHomes: homes }),
  'apply fence': ({ homes }, rules) => ({ isFenced: rules.fencedInstances({ homes, instances }).length > 0 }),
  'start move': (world, rules) => answerFor(world.pair, world, rules) === 'stopped' && { job: world.pair },
  'final sync': (world, rules) =>
    world.job !== undefined &&
    answerFor(world.job, world, rules) === 'stopped' && {
      isSynced: true,
      pending: { pair: world.job, isTakeover: false },
    },
  'confirm fence': (world, rules) =>
    world.wantsTakeover &&
    rules.mayTakeOver(answerFor(world.pair, world, rules)) && {
      pending: { pair: world.pair, isTakeover: true },
    },
  switch: ({ pending, pair, switched, isSynced }, rules) =>
    !switched &&
    pending !== undefined &&
    rules.isStillBlocked(`${pair}`, `${pending.pair}`) && {
      switched: pending,
      hasLostWrites: !pending.isTakeover && !isSynced,
    },
  'renew pairs': (world, rules) =>
    changeRole(world, rules, (role) => {
      const current = world.switched ? [] : [pairOf(world.pair)];
      for (const pair of [...world.homes.map((one) => one.pair), ...current])
        role.acceptVerdict(pair, verdictOn(pair, world, rules), 0, 0);
    }),
  'start container': (world, rules) =>
    world.hasDocker && roleOf(world, rules).mayStartOn('1', 0) && { hasProcesses: true, isSynced: false },
};

const faults: Record<string, Event> = {
  'toggle Docker': ({ hasDocker }) => ({ hasDocker: !hasDocker }),
  'end processes': () => ({ hasProcesses: false }),
  'restart agent': ({ savedHomes }) => ({ homes: savedHomes }),
  'cut power': ({ savedHomes }) => ({ homes: savedHomes, hasProcesses: false, isFenced: false }),
  'abort move': () => ({ job: undefined }),
  'replace pair': ({ pair, switched }) => !switched && pair < 2 && { pair: pair + 1 },
  'request takeover': () => ({ wantsTakeover: true }),
  unfence: (world, rules) => changeRole(world, rules, (role) => role.liftFences()),
};

function violationIn({ switched, hasProcesses, isFenced, hasLostWrites }: World): string | undefined {
  if (switched && hasProcesses && !isFenced) return 'two writers';
  return hasLostWrites ? 'lost writes' : undefined;
}

/** Visits every state, with any number of faults between any two steps. Stops at the first violation. */
export function exploreHandover(rules: HandoverRules): { outcomes: Set<string>; violation?: string } {
  const [seen, outcomes] = [new Set<string>(), new Set<string>()];
  const queue = [{ world: start, path: '' }];

  for (const { world, path } of queue) {
    const violation = violationIn(world);
    if (violation !== undefined) return { outcomes, violation: violation + path };
    if (world.switched) outcomes.add(world.switched.isTakeover ? 'takeover' : 'handover');

    for (const [name, event] of Object.entries({ ...steps, ...faults })) {
      const next = { ...world, ...event(world, rules) };
      const key = JSON.stringify(Object.values(next));
      if (!seen.has(key)) queue.push({ world: next, path: `${path}, ${name}` });
      seen.add(key);
    }
  }
  return { outcomes };
}
