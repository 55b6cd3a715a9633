/**
 * Determines which problems cause others. Each rule needs evidence in the records, because a misattributed outage gets
 * no alert of its own.
 */
import type { FoundProblem } from '../../api/status/problem.ts';
import type { ProblemCode } from '../../api/status/problem-codes.ts';
import type { CellId, Millis, ProcessGuid } from '../../model/ids.ts';
import { lossesSurvived } from '../../model/quorum.ts';
import { stormsOf } from '../../model/roster.ts';
import { lastBadRun } from '../../model/schedule.ts';
import type { Task } from '../../model/task.ts';
import { volumesOf, volumeText } from '../../model/volume-use.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import { chosenEdgeHosts } from '../../store/core/edge-hosts.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { taskOf as taskOfRun } from '../schedules/runs.ts';
import type { UnhealthyInstance } from '../workloads/unhealthy.ts';
import { hostOf, lrpOf, targetsOf, taskOf, volumeIn } from './subjects.ts';

const noMajority: readonly ProblemCode[] = ['quorum.lost', 'leader.slow'];
const diskBroken: readonly ProblemCode[] = ['disk.failing', 'disk.readonly', 'disk.full', 'disk.files'];
const hostBroken: readonly ProblemCode[] = ['cell.lost', ...diskBroken, 'engine.down', 'network.docker'];

/** The possible causes of each code, among same-host and cluster-wide problems, most fundamental first. */
const onSameHost: Readonly<Partial<Record<ProblemCode, readonly ProblemCode[]>>> = {
  'leader.none': noMajority,
  'servers.unknown': noMajority,
  'state.stale': [...noMajority, ...diskBroken, 'server.silent'],
  'server.silent': [...noMajority, 'cell.lost', ...diskBroken],
  'server.peers': noMajority,
  'server.agent': [...noMajority, 'cell.lost'],
  'store.backup': ['cell.lost', ...diskBroken],
  'backup.late': noMajority,
  'certificate.host': ['cell.lost'],
  'cell.draining': ['cell.lost', 'engine.down'],
  'engine.down': diskBroken,
  'host.unreachable': ['network.address', 'mesh.port', 'mesh.path'],
  'disk.usage': ['disk.full', 'disk.filling'],
  'disk.filling': ['disk.full'],
  'disk.slow': diskBroken,
  'log.lost': diskBroken,
  'logs.unsaved': diskBroken,
  'network.off': ['engine.down'],
  'network.names': [...diskBroken, 'engine.down'],
  'network.proxy': diskBroken,
};

/** How long route errors are attributed to a host's loss. */
const lossEchoMs = 5 * 60_000;

export interface CauseContext {
  readonly state: ClusterState;
  readonly now: Millis;
  /** For each `lrp.unhealthy` problem, the instances that should be serving but are not. */
  readonly failing: ReadonlyMap<FoundProblem, readonly UnhealthyInstance[]>;
  /** The LRPs that ran on a lost host. */
  ranOn(host: string): ReadonlySet<ProcessGuid>;
}

export class Causes {
  readonly #scene: CauseContext;
  readonly #byCode: ReadonlyMap<ProblemCode, readonly FoundProblem[]>;
  /** By code and the first part of the subject. */
  readonly #byOwner: ReadonlyMap<string, readonly FoundProblem[]>;
  readonly #byTask: ReadonlyMap<string | undefined, readonly FoundProblem[]>;

  constructor(context: CauseContext, problems: readonly FoundProblem[]) {
    this.#scene = context;
    this.#byCode = Map.groupBy(problems, ({ code }) => code);
    this.#byOwner = Map.groupBy(problems, ({ code, subject }) => `${code} ${subject.split(':')[0]}`);
    this.#byTask = Map.groupBy(problems, ({ concerns }) => concerns?.task);
  }

  /** Returns a problem's root causes, or the problem itself if it has none. */
  rootsOf(one: FoundProblem): FoundProblem[] {
    const causes = this.#causesOf(one).filter((cause) => cause !== undefined);
    return causes.length === 0 ? [one] : [...new Set(causes.flatMap((cause) => this.rootsOf(cause)))];
  }

  #find(codes: readonly ProblemCode[], owner: string | undefined): FoundProblem | undefined {
    if (owner === undefined) return undefined;
    return codes.flatMap(
      (code) => this.#byOwner.get(`${code} ${owner}`) ?? this.#byOwner.get(`${code} `) ?? [],
    )[0];
  }

  #all(code: ProblemCode): readonly FoundProblem[] {
    return this.#byCode.get(code) ?? [];
  }

  #causesOf(one: FoundProblem): readonly (FoundProblem | undefined)[] {
    const { code, subject } = one;
    if (one.count !== undefined) return this.#ofUnlisted(one);
    if (code === 'lrp.unhealthy') return this.#ofLrp(one);
    if (code === 'cell.lost') {
      const storm = stormsOf(this.#scene.state.roster?.value).find(({ lost }) =>
        lost.includes(subject as CellId),
      );
      return [this.#all('zone.lost').find((zone) => zone.subject === storm?.zone)];
    }
    // A failover leads the screens, even if a full disk is what stopped Docker.
    if (one.outage !== undefined) return [];
    if (code === 'cells.none') return this.#all('cell.lost');
    if (code === 'update.waiting')
      return [this.#find(['lrp.unhealthy'], subject)].filter((lrp) => lrp?.severity === 'error');
    // Compare times to exclude a later update of the same LRP.
    if (code === 'update.failed')
      return [this.#find(['image.rollback'], subject)].filter((image) => image?.since === one.since);
    if (code === 'schedule.blocked') return [this.#find(['schedule.failed'], subject)];
    if (code === 'schedule.failed') return [this.#ofSchedule(one)];
    if (code === 'instance.stuck') return [this.#ofStuck(one)];
    if (code === 'task.failed' || code === 'task.unplaced') return [this.#ofTask(one)];
    if (code === 'route.errors')
      return [this.#ofRoute(one) ?? this.#find(['route.unreachable'], one.subject)];
    if (code === 'route.unreachable')
      return [this.#ofRoute(one)].filter((cause) => cause?.code === 'cell.lost');
    if (code === 'route.login') return [this.#ofRoute(one)];
    if (code === 'address.unhealthy')
      return chosenEdgeHosts(this.#scene.state).map((host) => this.#recent(this.#find(['cell.lost'], host)));
    if (code.startsWith('volume.')) return [this.#ofVolume(one)];
    return [this.#find(onSameHost[code] ?? [], hostOf(one) ?? '')];
  }

  #recent(loss: FoundProblem | undefined): FoundProblem | undefined {
    const { now } = this.#scene;
    return now - (loss?.since ?? now) < lossEchoMs ? loss : undefined;
  }

  /** Problems beyond the list limit have no details. They share the listed ones' causes, if each of those has one. */
  #ofUnlisted({ code, severity }: FoundProblem): FoundProblem[] {
    const listed = this.#all(code).filter((one) => one.severity === severity && one.count === undefined);
    const roots = listed.flatMap((one) => this.rootsOf(one));
    return roots.some((root) => root.code === code) ? [] : roots;
  }

  /** An LRP has a cause only if each of its failing instances has one. */
  #ofLrp(one: FoundProblem): (FoundProblem | undefined)[] {
    const guid = one.subject as ProcessGuid;
    const causes = (this.#scene.failing.get(one) ?? []).map((instance) => this.#ofInstance(guid, instance));
    return causes.includes(undefined) ? [] : causes;
  }

  #ofInstance(guid: ProcessGuid, instance: UnhealthyInstance): FoundProblem | undefined {
    const { ordinary, suspect, trouble, isLooping, index } = instance;
    if (isLooping || trouble === 'crashed') return this.#find(diskBroken, ordinary?.crashes?.at(-1)?.cellId);
    const lost = this.#find(['cell.lost'], suspect?.cellId);
    if (lost !== undefined) return lost;
    const refusal = ordinary?.placementError?.cause;
    const desired = this.#scene.state.desired.get(guid)?.value;
    const volumes = refusal && desired ? volumesOf(desired, { index, cellId: ordinary?.home }) : [];
    return (
      this.#find(hostBroken, refusal?.cellId ?? ordinary?.cellId) ??
      volumes.map((use) => this.#find(['volume.home', 'volume.conflict'], volumeText(use))).find(Boolean) ??
      this.#ofNoCell(refusal?.code)
    );
  }

  /** If placement found no usable cell, blames a broken one. */
  #ofNoCell(refusal: string | undefined): FoundProblem | undefined {
    if (refusal !== 'no-cells' && refusal !== 'no-usable-cell') return undefined;
    const broken = [...this.#scene.state.cells.keys()].map((host) => this.#find(hostBroken, host));
    return this.#all('cells.none')[0] ?? broken.find(Boolean);
  }

  #ofStuck(one: FoundProblem): FoundProblem | undefined {
    const [guid, index] = [lrpOf(one), Number(one.subject.split(':')[1])];
    const { ordinary, evacuating } = (guid && this.#scene.state.actual.get(guid)?.get(index)) || {};
    const stuck = [ordinary, evacuating].find((record) => record?.value.retire !== undefined);
    return this.#find(hostBroken, stuck?.value.cellId);
  }

  #ofTask(one: FoundProblem): FoundProblem | undefined {
    const { state } = this.#scene;
    const guid = taskOf(one);
    const task = guid && state.tasks.get(guid)?.value;
    if (task === undefined) return undefined;
    const update = this.#all('update.failed').find(
      ({ subject }) => state.rollouts.get(subject as ProcessGuid)?.value.change?.before?.task === guid,
    );
    return this.#byTask.get(guid)?.[0] ?? update ?? this.#ofTaskHost(task);
  }

  /** Finds the host problem that blocked a task's placement or caused its loss. */
  #ofTaskHost({ placementError, cause, cellId, failed }: Task): FoundProblem | undefined {
    if (cause?.code === 'task-lost' || cause?.code === 'task-cell-lost')
      return this.#find(['cell.lost'], cellId);
    if (failed && cause?.code !== 'task-expired') return undefined;
    return (
      this.#find(hostBroken, placementError?.cause?.cellId) ?? this.#ofNoCell(placementError?.cause?.code)
    );
  }

  #ofSchedule({ subject }: FoundProblem): FoundProblem | undefined {
    const { state } = this.#scene;
    const schedule = state.schedules.get(subject)?.value;
    const run = schedule && lastBadRun(schedule);
    if (schedule === undefined || run === undefined) return undefined;
    const { blockedBy } = run;
    if (blockedBy?.service !== undefined) return this.#find(['lrp.unhealthy'], blockedBy.service);
    const earlier = blockedBy && schedule.runs.find(({ task }) => task === blockedBy.task);
    const task = taskOfRun(state, schedule, earlier ?? run);
    return task && this.#ofTaskHost(task);
  }

  #ofRoute(one: FoundProblem): FoundProblem | undefined {
    const { state } = this.#scene;
    if (one.code === 'route.login')
      return this.#find(['lrp.unhealthy'], state.edge.routes.get(one.subject)?.value.forwardAuth?.guid);
    const targets = targetsOf(state, one);
    const hadTarget = ({ subject }: FoundProblem) =>
      targets.some((guid) => this.#scene.ranOn(subject).has(guid));
    // One missing instance does not explain errors: the others take its requests.
    const isDown = (lrp: FoundProblem | undefined) =>
      lrp !== undefined &&
      (lrp.severity === 'error' || this.#scene.failing.get(lrp)?.some(({ isLooping }) => isLooping));
    return (
      targets.map((guid) => this.#find(['lrp.unhealthy'], guid)).find(isDown) ??
      this.#all('cell.lost').find((loss) => this.#recent(loss) && hadTarget(loss)) ??
      targets
        .filter((guid) => activeRollout(state, guid) !== undefined)
        .map((guid) => this.#find(['update.failed'], guid))
        .find(Boolean)
    );
  }

  #ofVolume(one: FoundProblem): FoundProblem | undefined {
    const { state } = this.#scene;
    const volume = volumeIn(state, one);
    if (volume === undefined) return undefined;
    const { code, subject } = one;
    if (code === 'volume.takeover') return this.#find(['volume.home'], subject);

    const engine = this.#find(['engine.down'], volume.home);
    const needsEngine = ['volume.home', 'volume.standby', 'volume.unprotected'].includes(code);
    if (needsEngine && engine?.outage !== undefined) return engine;

    if (code === 'volume.home')
      return this.#find(['cell.lost', 'pool.unmounted', ...diskBroken], volume.home);
    if (code === 'volume.backup' || code === 'volume.backup-late') return this.#find(hostBroken, volume.home);
    if (code === 'volume.unprotected') {
      const needed = [
        standbyCopyOf(volume)?.cellId,
        ...(lossesSurvived(state.servers.size) <= 1 ? state.servers.keys() : []),
      ];
      return this.#all('cell.lost').find((loss) => needed.includes(loss.subject));
    }
    if (code === 'volume.standby')
      return this.#find(['cell.lost', 'pool.unmounted', ...diskBroken], standbyCopyOf(volume)?.cellId);
    if (code !== 'volume.changed') return undefined;
    return volume.writers
      ?.map(({ lrp }) => this.#find(['update.failed', 'update.waiting'], lrp))
      .find(Boolean);
  }
}
