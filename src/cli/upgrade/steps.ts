/** Decisions of `skep upgrade`: the order of the hosts, and whether the instances of an upgraded host ran on. */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { instanceName } from '../../model/instance-name.ts';

// The order of an upgrade. Hosts that are only cells come first: if something goes wrong, no state is in danger. Then
// come the servers, one at a time, so that a majority always works. The leader is last, so that the lead changes only
// once.

export interface UpgradeHost {
  readonly name: string;
  readonly version: string;
  readonly arch: string;
}

export interface UpgradeOptions {
  /** The version of the release file. */
  readonly version: string;
  /** CPUs for which there is a file. */
  readonly arches: ReadonlySet<string>;
  /** True: hosts that run `version` go back. False: hosts that do not run it get it. */
  readonly isRollback: boolean;
  /** Hosts that run `version` get it too. */
  readonly isForAll?: boolean;
  /** Hosts that are known to be up to date. */
  readonly skipped?: readonly string[] | undefined;
  /** How many cells at a time. */
  readonly cellsAtOnce: number;
}

export interface UpgradeOrder {
  /** The hosts of one step are upgraded together. The next step begins when all of them are well. */
  readonly steps: readonly (readonly string[])[];
  /** Hosts with nothing to do. */
  readonly done: readonly string[];
  /** Hosts for whose CPU there is no file. */
  readonly foreign: readonly UpgradeHost[];
  /** Servers without a cell, which cannot receive a file. */
  readonly unreachable: readonly string[];
}

/**
 * @param hosts every cell that is present
 * @param servers names of all servers; a server is a cell too, unless its settings say otherwise
 */
export function orderUpgrade(
  hosts: readonly UpgradeHost[],
  servers: readonly string[],
  leader: string | undefined,
  request: UpgradeOptions,
): UpgradeOrder {
  const isDue = ({ name, version }: UpgradeHost): boolean =>
    !request.skipped?.includes(name) &&
    (request.isForAll === true || (version === request.version) === request.isRollback);
  const due = hosts.filter(isDue);
  const able = due
    .filter(({ arch }) => request.isRollback || request.arches.has(arch))
    .map(({ name }) => name);
  const names = [...able].sort();
  const alone = names.filter((name) => !servers.includes(name));
  const kept = names.filter((name) => servers.includes(name) && name !== leader);
  const last = names.filter((name) => name === leader);
  const steps: string[][] = [];
  for (let at = 0; at < alone.length; at += request.cellsAtOnce) {
    steps.push(alone.slice(at, at + request.cellsAtOnce));
  }
  return {
    steps: [...steps, ...[...kept, ...last].map((name) => [name])],
    done: hosts.filter((host) => !isDue(host)).map(({ name }) => name),
    foreign: due.filter(({ name }) => !able.includes(name)),
    unreachable: servers.filter((server) => !hosts.some(({ name }) => name === server)),
  };
}

// The instances of an upgraded host should have run on in the same containers. It is fine if somebody stopped, moved
// or changed one meanwhile. A new container that nobody asked for is a problem.

export interface InstancesSeen {
  /** Ordinary instances that ran on the host before. */
  readonly before: readonly ActualLrp[];
  /** All records of the same indexes, on any cell. */
  readonly after: readonly ActualLrp[];
  /** Generations of the LRPs by guid, before and after. An LRP that was removed is missing in the second. */
  readonly generationsBefore: ReadonlyMap<string, number>;
  readonly generationsAfter: ReadonlyMap<string, number>;
  /** Somebody drains the host, so instances leave it on purpose. */
  readonly isDrained: boolean;
}

export interface InstancesOutcome {
  readonly ranOn: number;
  /** New containers that nobody asked for: `web/1 (container vanished)`. */
  readonly restarted: readonly string[];
  /** An instance whose state is not clear yet, so look again. */
  readonly undecided: string | undefined;
}

type Fate =
  | { readonly kind: 'ranOn' | 'left' }
  | { readonly kind: 'restarted' | 'undecided'; readonly why: string };

const left: Fate = { kind: 'left' };

export function instancesOutcome(seen: InstancesSeen): InstancesOutcome {
  const fates = seen.before.map((before) => ({
    name: instanceName(before.guid, before.index),
    fate: fateOf(before, seen),
  }));
  const of = (kind: 'restarted' | 'undecided'): string[] =>
    fates.flatMap(({ name, fate }) => (fate.kind === kind ? [`${name} (${fate.why})`] : []));
  return {
    ranOn: fates.filter(({ fate }) => fate.kind === 'ranOn').length,
    restarted: of('restarted'),
    undecided: of('undecided')[0],
  };
}

function fateOf(before: ActualLrp, seen: InstancesSeen): Fate {
  const rows = seen.after.filter(({ guid, index }) => guid === before.guid && index === before.index);
  const same = rows.find(({ instanceGuid }) => instanceGuid === before.instanceGuid);
  if (same !== undefined) return fateOfSame(before, same);
  const ordinary = rows.find(({ presence }) => presence === 'ORDINARY');
  const generation = seen.generationsAfter.get(before.guid);
  const isAsBefore = generation === seen.generationsBefore.get(before.guid);
  if (ordinary === undefined || generation === undefined || !isAsBefore || seen.isDrained) return left;
  if (ordinary.state === 'CRASHED' || ordinary.crashCount > before.crashCount) {
    return { kind: 'restarted', why: ordinary.crashReason ?? 'it crashed' };
  }
  const where =
    ordinary.cellId === undefined ? 'not scheduled yet' : `replaced by an instance on ${ordinary.cellId}`;
  return {
    kind: 'restarted',
    why: `${where}: the host may have been unresponsive long enough to be marked as lost`,
  };
}

function fateOfSame(before: ActualLrp, same: ActualLrp): Fate {
  if (same.retire !== undefined || same.presence === 'EVACUATING') return left;
  if (same.presence === 'SUSPECT') return { kind: 'undecided', why: 'suspect: its host was down' };
  if (same.state !== 'RUNNING') return { kind: 'undecided', why: same.state.toLowerCase() };
  if (same.containerId === before.containerId) return { kind: 'ranOn' };
  return { kind: 'restarted', why: same.crashReason ?? 'its container was replaced' };
}
