/** Decision logic for `skep upgrade`: the host order, and whether an upgraded host's instances kept running. */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { compareVersions } from '../../model/etcd-version.ts';
import { instanceName } from '../../model/instance-name.ts';
import { skippedRelease } from '../../model/release.ts';
import { skipRefusal } from '../../wording/release-text.ts';

// Cell-only hosts are upgraded first, since a failure there puts no cluster state at risk. Servers follow one at a time
// to keep quorum. The leader is last, so leadership changes only once.

export interface UpgradeHost {
  readonly name: string;
  readonly version: string;
  readonly arch: string;
}

export interface UpgradeOptions {
  /** The version of the release file. */
  readonly version: string;
  /** The architectures that have a release file. */
  readonly arches: ReadonlySet<string>;
  /** If true, rolls back hosts running `version`. Otherwise upgrades the other hosts to it. */
  readonly isRollback: boolean;
  /** Also include hosts that already run `version`. */
  readonly isForAll?: boolean;
  /** Hosts that are known to be up to date. */
  readonly skipped?: readonly string[] | undefined;
  /** How many cells to upgrade at a time. */
  readonly cellsAtOnce: number;
}

export interface UpgradeOrder {
  /** The hosts in a step are upgraded together. The next step starts once all of them are healthy. */
  readonly steps: readonly (readonly string[])[];
  /** Hosts with nothing to do. */
  readonly done: readonly string[];
  /** Hosts with no release file for their architecture. */
  readonly foreign: readonly UpgradeHost[];
  /** Servers without a cell, which cannot receive a file. */
  readonly unreachable: readonly string[];
}

/** Throws unless every member runs the target release or its neighbour. */
export function refuseSkippedRelease(
  members: readonly Pick<UpgradeHost, 'name' | 'version'>[],
  target: string,
): void {
  const [oldest] = members
    .filter(({ version }) => skippedRelease(version, target) !== undefined)
    .sort((a, b) => compareVersions(a.version, b.version));
  if (oldest !== undefined) throw skipRefusal(oldest.name, oldest.version, target);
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

// An upgraded host's instances should keep running in the same containers. Deliberate stops, moves and updates are
// fine, but any other new container is a problem.

export interface InstancesSeen {
  /** Ordinary instances that ran on the host before. */
  readonly before: readonly ActualLrp[];
  /** All records of the same indexes, on any cell. */
  readonly after: readonly ActualLrp[];
  /** Generations of the LRPs by guid, before and after. An LRP that was removed is missing in the second. */
  readonly generationsBefore: ReadonlyMap<string, number>;
  readonly generationsAfter: ReadonlyMap<string, number>;
  /** The host is being drained, so instances are expected to leave it. */
  readonly isDrained: boolean;
}

export interface InstancesOutcome {
  readonly ranOn: number;
  /** Unexpected restarts, such as `web/1 (container vanished)`. */
  readonly restarted: readonly string[];
  /** An instance whose outcome is not known yet, so the caller should poll again. */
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
