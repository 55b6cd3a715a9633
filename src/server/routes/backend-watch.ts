/** Finds routes whose services look healthy but cannot accept their traffic, even when no requests arrive. */

import type { ListedInstance } from '../../api/networking/service-list.ts';
import { type FoundProblem, problem, withFewLines } from '../../api/status/problem.ts';
import { pause } from '../../base/clock.ts';
import { lookAt } from '../../base/core/advice.ts';
import type { Millis } from '../../model/ids.ts';
import { tcpMappingOf } from '../../model/port-alias.ts';
import { lostCellsOf } from '../../model/roster.ts';
import type { RouteSpec } from '../../model/route.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type Asking, askCells } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { portAliasesOf } from '../networking/core/client-ports.ts';
import { listedInstance } from '../networking/core/listed-service.ts';
import { listenStep } from '../networking/core/service-trace.ts';
import { isLiving, served } from './list.ts';
import { instancesOf } from './ports.ts';

type Target = RouteSpec['targets'][number];

type Backend = ListedInstance & { readonly since: Millis };

const backendCheckMs = 30_000;
/** New instances are checked this often until they listen, so that an outage ends on screen when it ends for clients. */
const startingCheckMs = 2_000;
const startingMs = 10 * 60_000;
/** An instance rarely stops listening, and each check costs a connection. */
const recheckMs = 10 * 60_000;
/** Only a few instances are checked, since those of one service nearly always listen on the same ports. */
const askedInstancesMax = 3;

export class BackendWatch {
  readonly #context: Asking & Pick<ApiContext, 'replica'>;
  /** By instance GUID. `listens` is undefined if the host cannot tell. */
  readonly #seen = new Map<
    string,
    { readonly listens: readonly string[] | undefined; readonly at: number }
  >();
  /** The number of consecutive failed checks of each route. */
  #failures = new Map<string, number>();
  /** A revision of the state in which no instance was starting. */
  #settledRevision = -1;

  constructor(context: Asking & Pick<ApiContext, 'replica'>) {
    this.#context = context;
  }

  problems(state: ClusterState): FoundProblem[] {
    const all = [...state.edge.routes].flatMap(([name, { value: route }]) => {
      // A program may take a moment to open its port, but after a host failure, that moment is part of the outage.
      const isOverdue =
        (this.#failures.get(name) ?? 0) > 1 || route.targets.some((one) => this.#isRecovering(state, one));
      const reason = isOverdue ? this.whyUnreachable(state, name) : undefined;
      if (reason === undefined) return [];
      const short = `${name} has no reachable backend`;
      return problem('route.unreachable', {
        subject: name,
        short,
        text: `route ${short}: ${reason}`,
        ...lookAt('why', name),
      });
    });
    return withFewLines(all, 3, (count) => `${count} more routes have no reachable backend: skep routes`);
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#context;
    let checkedAt = clock.monotonic();

    while (await pause(clock, startingCheckMs, signal)) {
      const isDue = clock.monotonic() - checkedAt >= backendCheckMs;
      if (isDue) checkedAt = clock.monotonic();

      await (isDue ? this.check(signal) : this.#checkStarting(signal)).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
    }
  }

  async check(signal: AbortSignal): Promise<void> {
    const { replica, clock } = this.#context;
    const { state } = replica;
    for (const [key, { at }] of this.#seen)
      if (Math.abs(clock.now() - at) > recheckMs) this.#seen.delete(key);

    await this.#askHosts(-Infinity, signal);

    const failing = [...state.edge.routes.keys()].filter((name) => this.whyUnreachable(state, name));
    this.#failures = new Map(failing.map((name) => [name, 1 + (this.#failures.get(name) ?? 0)]));
  }

  async #checkStarting(signal: AbortSignal): Promise<void> {
    const { replica, clock } = this.#context;
    const { revision } = replica.state;
    if (revision === this.#settledRevision) return;

    if ((await this.#askHosts(clock.now() - startingMs, signal)) === 0) this.#settledRevision = revision;
  }

  /** Asks about the instances that are not known to listen, and returns their number. */
  async #askHosts(startedAfter: Millis, signal: AbortSignal): Promise<number> {
    const { state } = this.#context.replica;
    const due = [...state.edge.routes.values()]
      .flatMap(({ value }) => value.targets)
      .filter((target) => isObservable(state, target))
      .flatMap((target) =>
        readyInstances(state, target).filter(
          (one) =>
            one.since > startedAfter && (!this.#seen.has(one.instanceGuid) || this.#whyClosed(target, one)),
        ),
      );
    const hosts = new Map(due.map(({ instanceGuid, cell }) => [instanceGuid, cell]));
    const questions = [...hosts].map(([instanceGuid, cellId]) => ({ cellId, params: { instanceGuid } }));
    const { answers } = await askCells(this.#context, 'listening', questions, signal);
    for (const { params, answer, at } of answers)
      this.#seen.set(params.instanceGuid, { listens: answer.listens, at });
    return questions.length;
  }

  /** Whether all of the target's instances have just started, after a host was lost. */
  #isRecovering(state: ClusterState, target: Target): boolean {
    const lostAt = Math.min(...lostCellsOf(state.roster?.value).map((host) => host.lostAt));
    if (lostAt === Infinity || !isObservable(state, target)) return false;

    const startedAfter = Math.max(lostAt, this.#context.clock.now() - startingMs);
    return readyInstances(state, target).every(({ since }) => since >= startedAfter);
  }

  #whyUnconfirmed(state: ClusterState, target: Target, { instanceGuid, cell }: Backend): string | undefined {
    if (this.#seen.has(instanceGuid) || !this.#isRecovering(state, target)) return undefined;
    return `${target.guid} is starting on ${cell}`;
  }

  /**
   * Explains why a route is unreachable. Services without ready instances are ignored: they are stopped or reported
   * separately.
   */
  whyUnreachable(state: ClusterState, name: string): string | undefined {
    const route = state.edge.routes.get(name)?.value;
    if (route === undefined || route.redirect !== undefined) return undefined;
    const reasons = served(state, route)
      .targets.filter(({ weight }) => weight > 0)
      .flatMap((target) =>
        isLiving(state, target.guid)
          ? readyInstances(state, target).map(
              (one) => this.#whyClosed(target, one) ?? this.#whyUnconfirmed(state, target, one),
            )
          : `service ${target.guid} was removed`,
      );
    return reasons.includes(undefined) ? undefined : reasons[0];
  }

  #whyClosed({ guid, port }: Target, instance: ListedInstance): string | undefined {
    const mapping = tcpMappingOf(instance.ports, port);
    if (mapping === undefined) return `${guid} does not expose port ${port}`;
    const { listens } = this.#seen.get(instance.instanceGuid) ?? {};
    const { ok, text } = listenStep(guid, instance, mapping.targetPort ?? port, listens);
    return ok ? undefined : text;
  }
}

/** The host cannot see the sockets in a sandbox such as gVisor. */
const isObservable = (state: ClusterState, { guid }: Target): boolean =>
  state.desired.get(guid)?.value.placement.runtime === undefined;

function readyInstances(state: ClusterState, { guid }: Target): Backend[] {
  const service = state.services.get(guid)?.value;
  if (service === undefined) return [];
  return instancesOf(state, guid)
    .flatMap((actual) => {
      const listed = listedInstance(actual, service, portAliasesOf(state, guid));
      return listed?.ready && actual.presence !== 'SUSPECT' ? { ...listed, since: actual.since } : [];
    })
    .slice(0, askedInstancesMax);
}
