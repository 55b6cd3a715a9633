/** Manages this cell's containers that have steps. Most cells have none, so the step runner is loaded lazily. */
import { pause } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type CellPresence, stepsMax } from '../../model/cell.ts';
import type { KnownCause } from '../../model/crash-cause.ts';
import { hasSteps } from '../../model/step-tree.ts';
import type { Task } from '../../model/task.ts';
import type { CellParts } from '../cell-parts.ts';
import type { Container, ContainerSpec } from '../core/container.ts';
import type { Next } from './core/tree.ts';
import { type SendHttp, type StepHost, type StepTools, standInOwner } from './ports.ts';
import type { StepsFailure, Work } from './tree-run.ts';

const retryMs = 5_000;
const pruneEveryMs = 600_000;

interface Followed {
  readonly container: Container;
  readonly stop: AbortController;
  /** Names of the running steps, for display. */
  now?: string | undefined;
}

let code: Promise<typeof import('./tree-run.ts')> | undefined;

/**
 * Lazily loads the step runner. The simulation calls this before starting its clock, because an import takes real time.
 */
export const treeCode = () => (code ??= import('./tree-run.ts'));

export class CellSteps {
  readonly #host: StepHost | undefined;
  readonly #cell: () => CellParts;
  /** Keyed by container ID. */
  readonly #followed = new Map<string, Followed>();
  #prunedAt = -Infinity;
  #leftRemoved: Promise<void> | undefined;
  #hasSent = false;

  constructor(host: StepHost | undefined, cell: () => CellParts) {
    this.#host = host;
    this.#cell = cell;
  }

  get isUsable(): boolean {
    return this.#host?.isUsable() === true;
  }

  /** Returns the spec with the step runner added, if the workload has steps. */
  async addTo(spec: ContainerSpec, work: Work, signal: AbortSignal): Promise<ContainerSpec> {
    return hasSteps(work) ? await (await this.#tools()).withRunner(spec, signal) : spec;
  }

  /**
   * Begins or continues the steps of a running container.
   * @param onReady called once, when its health checks may begin
   */
  follow(container: Container, work: Work, onReady: () => void = () => undefined): void {
    if (this.#followed.has(container.id)) return;
    const followed: Followed = { container, stop: new AbortController() };
    this.#followed.set(container.id, followed);
    let wasReady = false;
    const onNext = ({ open, isReady }: Next): void => {
      // A ready instance's steps may run for months, so they are not reported.
      const isNews = open.length > 0 && !(isReady && container.identity.kind === 'lrp');
      followed.now = isNews ? open.map(({ name }) => name).join(', ') : undefined;
      if (isReady && !wasReady) onReady();
      wasReady ||= isReady;
    };
    void this.#run(followed, work, onNext).finally(() => this.#followed.delete(container.id));
  }

  /** Stops launching new steps. Running steps receive the container's stop signal. */
  leave(containerId: string): void {
    this.#followed.get(containerId)?.stop.abort();
  }

  /** @param waits what instances without a container are waiting for */
  forPresence(waits: CellPresence['steps'] = []): Pick<CellPresence, 'steps'> {
    const steps = [...this.#followed.values()].flatMap(({ container: { identity }, now }) =>
      now === undefined ? [] : { instanceGuid: identity.instanceGuid, step: now.slice(0, 200) },
    );
    steps.push(...waits);
    return steps.length === 0 ? {} : { steps: steps.slice(0, stepsMax) };
  }

  /**
   * Returns why an exited container's steps failed, or undefined if they did not.
   * @param cause the exit cause derived from the container itself
   */
  async failureOf(
    container: Container,
    work: Work | undefined,
    cause: KnownCause,
  ): Promise<StepsFailure | undefined> {
    this.leave(container.id);
    if (work === undefined || !hasSteps(work)) return undefined;
    try {
      return await (await treeCode()).failureOf(await this.#tools(), container, work, cause);
    } catch (error) {
      this.#cell().log.warn('steps.journal_unread', { reason: messageOf(error) });
      return undefined;
    }
  }

  /**
   * Sends requests with a task's network rules, even after its container has exited. `use` must finish within two
   * minutes.
   */
  async httpAs<T>(task: Task, signal: AbortSignal, use: (send: SendHttp) => Promise<T>): Promise<T> {
    const tools = await this.standInTools();
    const { runWithStandIn } = await import('./stand-in.ts');
    return await runWithStandIn({ cell: this.#cell(), tools, task, signal }, use);
  }

  /** Returns the tools for creating a stand-in container, after removing leftover ones. */
  async standInTools(): Promise<StepTools> {
    const removed = this.removeLeftStandIns();
    // From now on a running stand-in may belong to this agent, so no new cleanup may start.
    this.#hasSent = true;
    await Promise.all([removed, this.#leftRemoved]);
    return await this.#tools();
  }

  /** Removes stand-in containers left by a killed agent. Runs only once, unless it fails. */
  async removeLeftStandIns(): Promise<void> {
    if (this.#host === undefined || this.#hasSent) return;
    const cell = this.#cell();
    const { runtime, signal } = cell;
    const remove = async (): Promise<void> => {
      for (const { id } of await runtime.list({ ...standInOwner(cell.owner()), signal }))
        await runtime.remove(id, { signal });
    };
    this.#leftRemoved ??= remove().catch((error: unknown) => {
      this.#leftRemoved = undefined;
      cell.log.debug('steps.not_pruned', { reason: messageOf(error) });
    });
    await this.#leftRemoved;
  }

  async #tools(): Promise<StepTools> {
    if (this.#host === undefined)
      throw new SkepError('InvalidConfig', 'this host cannot run setup, download or upload steps');
    return await this.#host.tools();
  }

  async #run(followed: Followed, work: Work, onNext: (next: Next) => void): Promise<void> {
    const cell = this.#cell();
    const { container } = followed;
    const signal = AbortSignal.any([cell.signal, followed.stop.signal]);
    do {
      try {
        const [{ TreeRun }, tools] = await Promise.all([treeCode(), this.#tools()]);
        void this.#prune(tools);
        return await new TreeRun({ cell, tools, container, work, signal, onNext }).run();
      } catch (error) {
        const reason = cell.secrets.errorHider(container.identity.instanceGuid, work)(messageOf(error));
        followed.now = `no step, because ${reason}`;
        cell.log.warn('steps.stalled', { guid: work.guid, reason });
      }
      const now = await cell.runtime.inspect(container.id, { signal }).catch(() => container);
      if (now?.state !== 'running') return;
    } while (await pause(cell.clock, retryMs, signal));
  }

  /** Removes the saved progress of containers that are gone. */
  async #prune({ progress }: StepTools): Promise<void> {
    const cell = this.#cell();
    if (cell.clock.monotonic() - this.#prunedAt < pruneEveryMs) return;
    this.#prunedAt = cell.clock.monotonic();
    try {
      // Read the saved progress before listing containers, so a new container's progress is never pruned.
      const known = await progress.containers();
      const ids = new Set(
        (await cell.runtime.list({ ...cell.owner(), signal: cell.signal })).map(({ id }) => id),
      );
      for (const id of known) if (!ids.has(id)) await progress.remove(id);
    } catch (error) {
      cell.log.debug('steps.not_pruned', { reason: messageOf(error) });
    }
  }
}
