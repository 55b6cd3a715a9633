/**
 * An exhaustive model of a recovery group that gains or loses a volume. It runs two copies of the model of one pair on
 * the same hosts. A common sync and a switch may each reach the store after any delay.
 */
import type { Failover } from '../../../src/model/volume-failover.ts';
import {
  type Event,
  events,
  faults,
  isOutsidePromise,
  isPresent,
  type Rules,
  start,
  stored,
  violationIn,
  type World,
} from './failover-model.ts';

/** The real rules, and two that the standby host and the leader apply to a whole group. */
export interface GroupRules extends Rules {
  readonly needsEveryConsent: boolean;
  readonly comparesCopies: boolean;
}

interface Decision {
  readonly members: readonly number[];
  readonly records: readonly Failover[];
  readonly hasOtherCopies: boolean;
}

interface Group {
  readonly volumes: readonly World[];
  /** Their copies come from the same sync. */
  readonly isJoined: boolean;
  /** The second volume is kept out without a new sync, as while it is locked. */
  readonly isExcluded: boolean;
  /** A common sync has finished, but is not stored yet. */
  readonly hasLateSync: boolean;
  readonly decisions: readonly Decision[];
  readonly violation: string | undefined;
}
type GroupEvent = (group: Group, rules: GroupRules) => Partial<Group> | false;

const isTogether = ({ isJoined, isExcluded }: Group): boolean => isJoined && !isExcluded;
const unitsOf = (group: Group): number[][] => (isTogether(group) ? [[0, 1]] : [[0], [1]]);
const idsOf = (members: readonly number[]) => members.map((member) => ({ id: `${member}` }));
const canSync = (world: World): boolean => isPresent(world) && world.syncs && !world.hasTakenOver;

const applyTo =
  (members: readonly number[], event: Event | undefined): GroupEvent =>
  ({ volumes }, rules) => ({
    volumes: volumes.map((world, at) =>
      members.includes(at) ? { ...world, ...event?.(world, rules) } : world,
    ),
  });
const forBoth = (all: Record<string, Event>, names: readonly string[]) =>
  Object.fromEntries(names.map((name) => [name, applyTo([0, 1], all[name])]));

function passTime(group: Group, rules: GroupRules): Partial<Group> {
  const volumes = [...group.volumes];
  const decisions = [...group.decisions];
  const waiting: Rules = { ...rules, standbyConsent: () => 'waiting' };

  for (const members of unitsOf(group)) {
    const before = group.volumes.filter((_, at) => members.includes(at));
    const syncs = !group.hasLateSync && decisions.length === 0 && before.every((world) => world.syncs);
    const step = (by: Rules) =>
      before.map((world) => events['wait']?.({ ...world, syncs, delaysSwitch: true }, by) as World);

    const tried = step(rules);
    const consents = tried.map(({ lateSwitch }) => lateSwitch !== undefined);
    const isPending = decisions.some((one) => one.members.join() === members.join());
    const isDecided = !isPending && (rules.needsEveryConsent ? consents.every(Boolean) : consents[0]);
    if (isDecided) decisions.push({ members, records: tried.map(stored), hasOtherCopies: false });

    for (const [at, world] of (isDecided ? tried : step(waiting)).entries())
      volumes[members[at] ?? 0] = {
        ...world,
        syncs: before[at]?.syncs === true,
        delaysSwitch: false,
        lateSwitch: undefined,
      };
  }

  const hasSyncedAlone = !isTogether(group) && volumes.some(({ copyAgeMs }) => copyAgeMs === 0);
  return { volumes, decisions, isJoined: group.isJoined && !hasSyncedAlone };
}

const deliverSwitch =
  (index: number): GroupEvent =>
  (group, rules) => {
    const decision = group.decisions[index];
    if (decision === undefined) return false;

    const { members, records, hasOtherCopies } = decision;
    const decisions = group.decisions.toSpliced(index, 1);
    const current = unitsOf(group).find((unit) => unit.includes(members[0] ?? 0)) ?? [];
    const isValid =
      !(hasOtherCopies && rules.comparesCopies) &&
      rules.isSameGroup(idsOf(current), idsOf(members)) &&
      members.every((member, at) => rules.maySwitch(stored(group.volumes[member] as World), records[at]));
    if (!isValid) return { decisions };

    const volumes = group.volumes.map((world, at) =>
      members.includes(at) ? { ...world, epoch: 2, attempt: 0, hasTakenOver: true } : world,
    );
    const isPartial = isTogether(group) && members.length < 2;
    const violation = isPartial ? 'part of a group' : hasOtherCopies ? 'an unchecked copy' : undefined;
    return { volumes, decisions, violation, isJoined: false, hasLateSync: false };
  };

/** These can happen at any point, any number of times. */
const groupEvents: Record<string, GroupEvent> = {
  ...forBoth(events, ['notice home', 'start container']),
  wait: passTime,
  'deliver switch': deliverSwitch(0),
  'deliver second switch': deliverSwitch(1),
  // The common sync directly follows the last one, so storing it leaves the copies' ages as they are.
  'sync together': ({ volumes, isExcluded, isJoined }) =>
    !isExcluded &&
    !isJoined &&
    volumes.every((world) => canSync(world) && world.copyAgeMs === 0) && { hasLateSync: true },
  join: ({ hasLateSync, decisions }) =>
    hasLateSync && {
      hasLateSync: false,
      isJoined: true,
      decisions: decisions.map((one) => ({ ...one, hasOtherCopies: true })),
    },
  leave: () => ({ isJoined: false }),
};

const groupFaults: Record<string, GroupEvent> = {
  ...forBoth(faults, [
    'toggle power',
    'toggle agent',
    'isolate',
    'toggle store link',
    'toggle standby link',
    'drop probes',
    'reboot standby',
    'replace leader',
  ]),
  'fail the syncs of one': applyTo([1], faults['fail syncs']),
  'replace the pair of one': applyTo([1], faults['replace standby']),
  'toggle exclusion': ({ isExcluded }) => ({ isExcluded: !isExcluded }),
};

/** Visits every state that up to `depth` faults can reach. Stops at the first violation. */
export function exploreGroup(rules: GroupRules, depth: number) {
  const seen = new Set<string>();
  const failovers = { together: 0, separately: 0 };
  const first: Group = {
    volumes: [start, start],
    isJoined: false,
    isExcluded: false,
    hasLateSync: false,
    decisions: [],
    violation: undefined,
  };
  let level = [{ group: first, path: '' }];

  const switched = ({ volumes }: Group) => volumes.filter(({ hasTakenOver }) => hasTakenOver).length;
  const expand = ({ group, path }: (typeof level)[number], among: Record<string, GroupEvent>) =>
    Object.entries(among).flatMap(([name, event]) => {
      const change = event(group, rules);
      if (change === false) return [];

      const next = { ...group, ...change };
      const count = switched(next) - switched(group);
      if (count > 0) failovers[count === 2 ? 'together' : 'separately'] += 1;

      const key = JSON.stringify(Object.values({ ...next, volumes: next.volumes.map(Object.values) }));
      if (seen.has(key) || next.volumes.some(isOutsidePromise)) return [];
      seen.add(key);
      return { group: next, path: `${path}, ${name}` };
    });

  for (let used = 0; used <= depth; used++) {
    if (used > 0) level = level.flatMap((node) => expand(node, groupFaults));
    for (const node of level) {
      const violation = node.group.violation ?? node.group.volumes.map(violationIn).find(Boolean);
      if (violation !== undefined) return { ...failovers, violation: violation + node.path };
      level.push(...expand(node, groupEvents));
    }
  }
  return { ...failovers, violation: undefined };
}
