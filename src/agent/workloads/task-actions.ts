/** Executes the steps of a task attempt: creates, starts, finishes, stops and removes its container. */

import { isNoAnswer, messageOf, SkepError } from '../../base/core/errors.ts';
import { defaults } from '../../model/defaults.ts';
import { rootNeedsOf } from '../../model/rootless.ts';
import { startFailure } from '../../model/start-failure.ts';
import type { Task } from '../../model/task.ts';
import type { CellContext } from '../cell-context.ts';
import type { Container } from '../core/container.ts';
import { taskSpec } from '../core/container-spec.ts';
import { withDockerRights } from '../core/docker-rights.ts';
import { exitReason } from '../core/exit-reason.ts';
import { isGvisor, refuseRemappedGvisor, refuseRootNeeds, rootlessOf } from '../core/isolation.ts';
import { hiddenError } from '../core/start-error.ts';
import { hasLostClient, leftReason, type TaskStep, type TaskView } from '../core/task-step.ts';
import { admitWriter } from '../mirror/writers.ts';
import { endCause, readLastLines } from './last-lines.ts';
import { allowedOn, requireRights } from './rights.ts';
import type { TaskClient } from './task-client.ts';
import { freshUnit, type Unit } from './unit-workers.ts';

/**
 * After this wait, the task is returned to the servers with the reason, so `skep why` shows it and a hold does not wait
 * for it.
 */
const mountPatienceMs = 15_000;

// A cell's state for one attempt, and the input to core/task-step.ts.

type Changeable<T> = { -readonly [K in keyof T]: T[K] };

export interface TaskAttempt extends Changeable<TaskView>, Unit {
  /** The latest task record. Undefined for a container discovered without one. */
  definition: Task | undefined;
  /** Aborts a launch that is no longer needed. */
  launch: AbortController | undefined;
  /** Set only for interactive tasks. */
  client?: TaskClient;
}

export function newAttempt(
  names: Pick<TaskView, 'guid' | 'attempt' | 'own'>,
  definition?: Task,
): TaskAttempt {
  return {
    ...freshUnit(names.attempt, names.guid),
    ...names,
    definition,
    assigned: undefined,
    granted: false,
    refused: false,
    container: undefined,
    looked: false,
    launched: false,
    started: false,
    outcome: undefined,
    rejection: undefined,
    recorded: false,
    foreign: false,
    isKept: true,
    launch: undefined,
  };
}

export function sawTaskContainer(attempt: TaskAttempt, container: Container | undefined): void {
  attempt.container = container;
  attempt.looked = true;
}

/** Under gVisor, files written outside mounts are invisible to the engine. */
function whyUnread(error: unknown, path: string, runtime: string | undefined): string {
  if (!(error instanceof SkepError) || error.code !== 'ResourceNotFound') return messageOf(error);
  return isGvisor(runtime)
    ? 'under gVisor, the host can only read files that are in a volume. Write the result file to a volume, or use --upload'
    : `${path} does not exist`;
}

export class TaskActions {
  readonly #cell: CellContext;

  constructor(cell: CellContext) {
    this.#cell = cell;
  }

  /**
   * Creates and starts the container, at most once. After a failure before the start, another cell may try. A failed
   * start fails the task, because it may have had side effects.
   */
  async launch(attempt: TaskAttempt): Promise<void> {
    const task = attempt.definition;
    if (task === undefined) return;
    const { runtime, signal, engine, log } = this.#cell;
    attempt.launch = new AbortController();
    const unwanted = AbortSignal.any([signal, attempt.launch.signal]);
    try {
      await this.#prepare(attempt, task, unwanted, async (id) => {
        const start = async (): Promise<void> => {
          attempt.started = true;
          await runtime.start(id, { signal });
          sawTaskContainer(attempt, await runtime.inspect(id, { signal }));
        };
        await (attempt.client?.attach(runtime, id, signal, start) ?? start());
      });
    } catch (error) {
      const hidden = hiddenError(error, this.#cell.secrets.errorHider(attempt.key, task));
      attempt.startError = hidden.message;
      if (unwanted.aborted || (await engine.isAwayAfter(error))) return;
      if (isNoAnswer(hidden)) throw hidden;
      const { message: reason, crashCause } = hidden;
      attempt.outcome = { failed: true, failureReason: startFailure('run', reason), crashCause };
      log.warn('task.run_failed', { task: task.guid, reason });
    } finally {
      attempt.launch = undefined;
      attempt.client?.refuse(attempt.rejection ?? attempt.outcome?.failureReason);
      this.#cell.devices.release(attempt.key);
    }
  }

  async follow(
    attempt: TaskAttempt,
    { container, task }: Extract<TaskStep, { kind: 'follow' }>,
  ): Promise<void> {
    attempt.followed = container;
    this.#cell.steps.follow(container, task);
  }

  async fail(attempt: TaskAttempt, reason: string): Promise<void> {
    attempt.outcome = { failed: true, failureReason: reason };
  }

  async reject(attempt: TaskAttempt, reason: string): Promise<void> {
    attempt.rejection = reason;
  }

  /** Derives the outcome from the exit status. An unreadable result file also fails the task. */
  async finish(attempt: TaskAttempt, container: Container): Promise<void> {
    if (hasLostClient(attempt)) return await this.fail(attempt, leftReason);
    const { result, unread } = await this.#readResult(attempt, container);
    const failed = container.exitCode !== 0 || container.oomKilled;
    if (!failed && unread !== undefined) {
      // Clients match on Diego's exact wording, so the details go in the cause.
      const crashCause = { code: 'no-result', said: unread };
      attempt.outcome = { failed: true, failureReason: 'failed to fetch result', crashCause, exitCode: 0 };
      return;
    }
    const failureReason = failed ? exitReason(container) : undefined;
    const lines = failed ? await readLastLines(this.#cell, container, attempt.definition) : undefined;
    const crashCause = lines && (await endCause(this.#cell, attempt.definition?.image, container, lines));
    const ofSteps =
      crashCause && (await this.#cell.steps.failureOf(container, attempt.definition, crashCause));
    const why = ofSteps
      ? { failureReason: ofSteps.reason, crashCause: ofSteps.cause }
      : { failureReason, crashCause };
    attempt.outcome = { failed, ...why, exitCode: container.exitCode, result };
  }

  async stop(attempt: TaskAttempt, step: Extract<TaskStep, { kind: 'stop' }>): Promise<void> {
    const { runtime, signal, log } = this.#cell;
    log.info('task.stopping', { task: attempt.label, because: step.because });
    this.#cell.steps.leave(step.containerId);
    await runtime.stop(step.containerId, { graceMs: step.graceMs, signal });
    if (attempt.isLeft) attempt.client?.close();
    sawTaskContainer(attempt, await runtime.inspect(step.containerId, { signal }));
  }

  async remove(attempt: TaskAttempt, container: Container): Promise<void> {
    await this.#cell.imageVolumes.removeContainer(container.id);
    sawTaskContainer(attempt, undefined);
  }

  /**
   * Creates the container and calls `start`. An earlier failure rejects the task, unless its outcome is still unknown.
   */
  async #prepare(
    attempt: TaskAttempt,
    task: Task,
    unwanted: AbortSignal,
    start: (id: string) => Promise<void>,
  ): Promise<void> {
    const { config, images, mounts, engine, log } = this.#cell;
    try {
      requireRights(this.#cell, task);
      refuseRootNeeds(config.cellId, rootlessOf(config, engine.status), rootNeedsOf(task));
      refuseRemappedGvisor(config.cellId, engine.status.remappedTo, task.placement.runtime);
      await this.#cell.secrets.ensure(attempt.key, task, unwanted);
      await images.ensure(task.image, { signal: unwanted, pull: task.pull });
      await attempt.client?.arrival(this.#cell.clock, unwanted);
      await this.#cell.devices.reserve(attempt.key, task, unwanted);
      const user = { kind: 'task', guid: task.guid } as const;
      const starting = {
        user,
        instanceGuid: attempt.key,
        work: task,
        image: task.image,
        patienceMs: mountPatienceMs,
      };
      await mounts.run({ ...starting, signal: unwanted, onWait: () => undefined }, async () => {
        const id = await this.#create(attempt, task, unwanted);
        if (!unwanted.aborted) await start(id);
      });
    } catch (error) {
      if (attempt.started) throw error;
      if (unwanted.aborted || (await engine.isAwayAfter(error))) return;
      const hidden = hiddenError(error, this.#cell.secrets.errorHider(attempt.key, task));
      attempt.rejection = startFailure('create', hidden.message);
      attempt.crashCause = hidden.crashCause;
      log.warn('task.rejected', { task: task.guid, reason: hidden.message });
    }
  }

  /** Once the create request is sent, only a later container list can show whether it succeeded. */
  async #create(attempt: TaskAttempt, task: Task, unwanted: AbortSignal): Promise<string> {
    unwanted.throwIfAborted();
    const { network, runtime, secrets, devices, mounts, mirrors } = this.#cell;
    const plain = taskSpec(this.#cell.owner(), task, attempt.attempt);
    const spec = await admitWriter(
      mirrors,
      secrets.addTo(devices.addTo(mounts.addTo(plain)), task),
      unwanted,
    );
    return await network.create(
      await this.#cell.steps.addTo(spec, task, unwanted),
      task,
      unwanted,
      (placed) => {
        attempt.launched = true;
        attempt.looked = false;
        return runtime.create(withDockerRights(placed, allowedOn(this.#cell)), { signal: unwanted });
      },
    );
  }

  async #readResult(
    { key, definition: task }: TaskAttempt,
    container: Container,
  ): Promise<{ readonly result?: string; readonly unread?: string }> {
    if (task?.resultFile === undefined) return {};
    const { runtime, secrets, signal, engine, log } = this.#cell;
    // The result may contain a secret, and after a reboot the secrets must be fetched again.
    await secrets.ensure(key, task, signal);
    const hide = secrets.hider(container.identity.instanceGuid);
    try {
      const maxBytes = defaults.taskResultMaxBytes;
      const content = await runtime.readFile(container.id, task.resultFile, { maxBytes, signal });
      return { result: hide(new TextDecoder().decode(content)) };
    } catch (error) {
      if (await engine.isAwayAfter(error)) throw error;
      log.warn('task.result_unread', { task: task.guid, reason: messageOf(error) });
      return { unread: hide(whyUnread(error, task.resultFile, task.placement.runtime)) };
    }
  }
}
