/**
 * An exhaustive model of one failover pair, driven by the real rules. All times are relative to the present, so equal
 * states merge and the search needs no time limit.
 */

import type { Failover, FailoverPair } from '../../../src/model/volume-failover.ts';
import type * as realRules from '../../../src/rules/failover.ts';
import { type Permit, renewEveryMs, type Watch } from '../../../src/rules/failover.ts';

export type Rules = typeof realRules;

const stepMs = 20_000;
const maxLossMs = 180_000;
/** The model stops counting how long a home has been fenced after this time. */
const fencedMaxMs = 80_000;

export const start = {
  tracksOutages: false,
  // The volume's home host.
  hasPower: true,
  hasAgent: true,
  isRunning: true,
  homePair: 1,
  isArmed: true,
  isReplaced: false,
  permit: { until: 30_000, attempts: 0, isFenced: false } as Permit,
  hasRestarted: false,
  // The home host's connectivity.
  reachesStore: true,
  reachesStandby: true,
  answersProbes: true,
  keepsLease: true,
  // The standby host.
  watch: { grantedAt: 0, isAcknowledged: true, isHomeRebooting: false, hasConsented: false } as Watch,
  syncs: true,
  copyAgeMs: 0,
  knowsAge: true,
  /** The period of confirmed writes that the copy lacks. */
  unsyncedMs: 0,
  hasTakenOver: false,
  /** The copy would have been too old without the outage that earlier agents or leaders observed. */
  hasResumed: false,
  // The store and its leader.
  hasLeader: true,
  pair: 1,
  epoch: 1,
  isRestored: false,
  attempt: 0,
  silentMs: 0,
  // Delayed messages.
  delaysSwitch: false,
  lateSwitch: undefined as Failover | undefined,
  lateGrantSentAt: undefined as number | undefined,
};
export type World = typeof start;
/** Returns the changes, or false if it cannot happen now. */
export type Event = (world: World, rules: Rules) => Partial<World> | false;

const pairOf = (id: number) => ({ id: `${id}`, epoch: 1, data: '1' }) as FailoverPair;
export const stored = ({ pair, attempt, epoch, isRestored }: World): Failover =>
  epoch > 1 || isRestored
    ? { maxLossMs }
    : { maxLossMs, pair: pairOf(pair), attempt: attempt ? `${attempt}` : undefined };

const isAlive = (world: World): boolean => world.hasPower && world.hasAgent;
export const isPresent = (world: World): boolean => isAlive(world) && world.reachesStore && world.keepsLease;
const isProbed = (world: World): boolean =>
  world.hasPower && world.answersProbes && (world.reachesStore || world.reachesStandby);
const isServing = (world: World): boolean => world.isRunning && !world.permit.isFenced && !world.isReplaced;

const newPair = (world: World, rules: Rules) => ({
  pair: world.pair + 1,
  attempt: 0,
  isRestored: false,
  watch: rules.watchAtStart(false, 0),
});

const connectionFaults: Record<string, Event> = {
  'toggle power': (world, rules) => ({
    hasPower: !world.hasPower,
    hasAgent: true,
    isRunning: false,
    permit: rules.permitAtStart(world.permit.isFenced),
    lateGrantSentAt: undefined,
  }),
  'toggle agent': (world, rules) =>
    world.hasPower && { hasAgent: !world.hasAgent, permit: rules.permitAtStart(world.permit.isFenced) },
  isolate: () => ({ reachesStore: false, reachesStandby: false }),
  'toggle store link': (world) => ({ reachesStore: !world.reachesStore }),
  'toggle standby link': (world) => ({ reachesStandby: !world.reachesStandby }),
  'drop probes': () => ({ answersProbes: false }),
};

export const faults: Record<string, Event> = {
  ...connectionFaults,
  'restart agent': (world, rules) =>
    isAlive(world) &&
    !world.hasRestarted && { hasRestarted: true, permit: rules.permitAtStart(world.permit.isFenced) },
  'lose lease': () => ({ keepsLease: false }),
  'fail syncs': () => ({ syncs: false }),
  'reboot standby': (world, rules) => ({
    watch: rules.watchAtStart(world.watch.hasConsented, 0),
    knowsAge: false,
  }),
  'replace standby': (world, rules) => isPresent(world) && !world.hasTakenOver && newPair(world, rules),
  'replace leader': (world) => world.attempt > 0 && { attempt: world.attempt + 1, silentMs: 0 },
  'restore store': () => ({ isRestored: true, epoch: 1, attempt: 0, lateSwitch: undefined }),
  'delay grant': (world) => isAlive(world) && world.permit.until >= 30_000 && { lateGrantSentAt: 0 },
  'delay switch': (world) => world.attempt > 0 && { delaysSwitch: true },
};

/** Outages multiply the number of states, so they are explored with only the faults that can interrupt one. */
const outageFaults: Record<string, Event> = {
  ...connectionFaults,
  'restart standby agent': ({ watch }, rules) => ({
    watch: rules.watchAtStart(watch.hasConsented, 0, rules.watchToSave(watch)),
  }),
  'lose leader': (world) => world.attempt > 0 && { hasLeader: false, silentMs: 0 },
};

const applySwitch = (world: World, rules: Rules, decided: Failover | undefined): Partial<World> =>
  rules.maySwitch(stored(world), decided) ? { epoch: 2, attempt: 0, hasTakenOver: true } : {};

/** These can happen at any point, any number of times. */
export const events: Record<string, Event> = {
  wait: passTime,
  'elect leader': (world) => !world.hasLeader && { hasLeader: true },
  'deliver grant': ({ permit, lateGrantSentAt: sentAt }, rules) =>
    sentAt !== undefined && { permit: rules.permitAfterGrant(permit, sentAt, 0), lateGrantSentAt: undefined },
  'deliver switch': (world, rules) =>
    world.lateSwitch !== undefined && {
      ...applySwitch(world, rules, world.lateSwitch),
      lateSwitch: undefined,
    },
  'notice home': (world, rules) =>
    isPresent(world) &&
    world.hasLeader &&
    world.attempt > 0 &&
    (world.watch.hasConsented ? newPair(world, rules) : { attempt: 0 }),
  'start container': (world, rules) =>
    isPresent(world) &&
    !world.hasTakenOver &&
    (!world.isArmed || rules.mayStart(world.permit, 0)) && { isRunning: true },
};

function passTime(before: World, rules: Rules): World {
  const earlier = (at: number, floorMs: number): number => Math.max(-floorMs, at - stepMs);
  // A copy keeps ageing for longer than an outage is counted, so these caps never make it acceptable.
  const ageMaxMs = maxLossMs + stepMs + (before.tracksOutages ? fencedMaxMs : stepMs);
  const { outage: last } = before.watch;
  const outage = last && {
    ...last,
    // The model reuses attempt IDs, which the real leader never does.
    attempt: before.attempt === 0 ? 'ended' : last.attempt,
    at: earlier(last.at, last.silentMs >= rules.failoverDelayMs ? fencedMaxMs : stepMs),
  };
  const world: World = {
    ...before,
    permit: { ...before.permit, until: earlier(before.permit.until, stepMs) },
    watch: { ...before.watch, grantedAt: earlier(before.watch.grantedAt, 80_000), outage },
    copyAgeMs: Math.min(before.copyAgeMs + stepMs, ageMaxMs),
    lateGrantSentAt:
      before.lateGrantSentAt === undefined ? undefined : earlier(before.lateGrantSentAt, 40_000),
  };
  if (isServing(before)) world.unsyncedMs = world.copyAgeMs;

  if (isAlive(world)) runHome(world, rules);
  if (world.hasTakenOver || world.isRestored) {
    const watch = { ...world.watch, outage: undefined };
    return { ...world, watch, hasLeader: true, hasResumed: false, copyAgeMs: 0, unsyncedMs: 0, silentMs: 0 };
  }
  if (!world.hasLeader) return world;

  if (!isPresent(world)) runLeader(world, rules);
  else if (world.syncs && world.lateSwitch === undefined)
    return { ...world, copyAgeMs: 0, unsyncedMs: 0, knowsAge: true };
  return world;
}

function runHome(world: World, rules: Rules): void {
  for (let at = renewEveryMs - stepMs; world.isArmed && at <= 0; at += renewEveryMs)
    world.permit = rules.permitAfterAttempt(world.permit, at);

  const request = { isArmed: world.isArmed, isRebooting: false };
  const watch =
    world.reachesStandby && world.homePair === world.pair && rules.watchAfterRequest(world.watch, request, 0);
  if (watch)
    Object.assign(world, { watch, isArmed: true, permit: rules.permitAfterGrant(world.permit, 0, 0) });
  if (!world.reachesStore) return;

  const volume = { epoch: world.epoch, data: `${world.epoch}`, failover: stored(world) };
  const verdict = rules.pairVerdict(
    pairOf(world.homePair),
    volume,
    world.isRestored && world.watch.hasConsented,
  );
  if (verdict === 'granted') world.permit = rules.permitAfterGrant(world.permit, 0, 0);
  if (verdict === 'replaced') world.isReplaced = true;
  if (verdict === 'released')
    Object.assign(world, { homePair: world.pair, isArmed: false, permit: rules.permitAtStart(false) });
}

function runLeader(world: World, rules: Rules): void {
  const reportSilence = (at: number): void => {
    if (world.tracksOutages) world.watch = rules.watchAfterSilence(world.watch, `${world.attempt}`, at);
  };
  const probe = (silentMs: number): number => rules.silenceAfterProbe(silentMs, isProbed(world), stepMs / 2);
  const silentMs = Math.min(80_000, probe(probe(world.silentMs)));
  if (world.lateSwitch !== undefined) return;
  if (silentMs === 0 || world.attempt === 0) {
    Object.assign(world, { attempt: silentMs === 0 ? 0 : 1, silentMs: 0 });
    if (silentMs > 0) reportSilence(0);
    return;
  }

  world.silentMs = silentMs;
  for (const at of [-stepMs / 2, 0].filter((time) => time >= world.watch.grantedAt)) reportSilence(at);

  const copy = { ageMs: world.knowsAge ? world.copyAgeMs : undefined, maxLossMs };
  if (rules.standbyConsent(world.watch, copy, silentMs, 0) !== 'ready') return;

  world.hasResumed =
    rules.standbyConsent({ ...world.watch, outage: undefined }, copy, silentMs, 0) !== 'ready';
  world.watch = { ...world.watch, hasConsented: true };
  const late = { lateSwitch: stored(world), delaysSwitch: false };
  Object.assign(world, world.delaysSwitch ? late : applySwitch(world, rules, stored(world)));
}

/** Nothing can fence a host that is unreachable and has no agent. */
export const isOutsidePromise = (world: World): boolean =>
  world.isRunning && !world.hasAgent && !isProbed(world);

export function violationIn(world: World): string | undefined {
  if (!world.hasTakenOver) return undefined;
  if (isServing(world)) return 'two writers';
  return world.unsyncedMs > maxLossMs ? 'too much loss' : undefined;
}

/** Visits every state that up to `depth` faults can reach, in any order and at any time. Stops at the first violation. */
export function explore(
  rules: Rules,
  depth: number,
  { tracksOutages = false } = {},
): { states: number; failovers: number; resumed: number; violation?: string } {
  const seen = new Set<string>();
  let failovers = 0;
  let resumed = 0;
  let level = [{ world: { ...start, tracksOutages, syncs: !tracksOutages }, path: '' }];

  const expand = ({ world, path }: (typeof level)[number], among: Record<string, Event>) =>
    Object.entries(among).flatMap(([name, event]) => {
      const change = event(world, rules);
      if (change === false) return [];

      const next = { ...world, ...change };
      const key = JSON.stringify(Object.values(next));
      if (seen.has(key) || isOutsidePromise(next)) return [];
      seen.add(key);
      if (next.hasTakenOver && !world.hasTakenOver) failovers += 1;
      if (next.hasResumed && !world.hasResumed) resumed += 1;
      return { world: next, path: `${path}, ${name}` };
    });

  for (let used = 0; used <= depth; used++) {
    if (used > 0) level = level.flatMap((node) => expand(node, tracksOutages ? outageFaults : faults));
    for (const node of level) {
      const violation = violationIn(node.world);
      if (violation !== undefined)
        return { states: seen.size, failovers, resumed, violation: violation + node.path };
      level.push(...expand(node, events));
    }
  }
  return { states: seen.size, failovers, resumed };
}
