/**
 * Tasks whose command runs inside an instance on this cell. As with any task, the command runs at most once: it starts
 * only after the servers have stored its attempt, and only in the agent process that generated that attempt.
 */

import type { CellRequestParams } from '../../api/cells/cell-protocol.ts';
import { pause } from '../../base/clock.ts';
import { backoffMs } from '../../base/core/backoff.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { defaults } from '../../model/defaults.ts';
import { moveText } from '../../model/move-cause.ts';
import { instanceGoneReason, isOpenTask, type Task, type TaskOutcome } from '../../model/task.ts';
import type { CellContext } from '../cell-context.ts';
import { whyItEnded } from '../console/program.ts';
import { exitCause, exitReason } from '../core/exit-reason.ts';
import { ownCommandHider } from '../core/hide-options.ts';
import { isDefinite } from '../links/links.ts';
import type { LogWriter } from '../logs/log-store.ts';
import type { Container, ExecOptions, ProcessStream } from '../runtime.ts';
import { KeptOutput } from './kept-output.ts';

/** Holds the attempt ID, so a restarted agent can find an orphaned command. */
const attemptVariable = 'SKEP_TASK_ATTEMPT';
/** An unrelated process with no environment stays unidentified forever, and must not block the task's completion. */
const leftLooksMax = 10;
const retry = { firstMs: 100, maxMs: 5_000 } as const;

export interface Hosts {
  readonly hasListed: boolean;
  find(target: { readonly instanceGuid: string }, previous: false): Container | undefined;
}

interface Attempt {
  readonly name: string;
  /** Aborts when the task is no longer open. */
  readonly unwanted: AbortController;
  output?: KeptOutput;
  writer?: LogWriter | undefined;
  isRefused?: boolean;
}

/** The host cannot signal a process in gVisor, and does not kill one if that might harm the service. */
const leftText = (error: unknown): string =>
  error instanceof SkepError && error.code === 'Unavailable'
    ? `, but Skep could not stop the command, so it may still be running: ${error.message}`
    : '';

const keyOf = ({ guid, createdAt }: Task): string => `${guid} ${createdAt}`;

export class InsideTasks {
  readonly #cell: CellContext;
  readonly #instances: Hosts;
  readonly #attempts = new Map<string, Attempt>();
  #tasks: readonly Task[] = [];

  constructor(cell: CellContext, instances: Hosts) {
    this.#cell = cell;
    this.#instances = instances;
  }

  assign(tasks: ReadonlyMap<string, Task>): void {
    this.#tasks = [...tasks.values()].filter(({ inside }) => inside !== undefined);
    this.#look();
  }

  outputOf(attempt: string): KeptOutput | undefined {
    const task = this.#tasks.find((one) => one.attempt === attempt);
    if (task === undefined) return undefined;
    const own = this.#attempts.get(keyOf(task))?.output;
    return own ?? KeptOutput.of(task.result ?? '', task.firstCompletedAt ?? task.updatedAt);
  }

  #look(): void {
    const { rng, log, signal } = this.#cell;
    if (!this.#instances.hasListed || signal.aborted) return;
    const tasks = new Map(this.#tasks.map((task) => [keyOf(task), task]));
    for (const [key, { unwanted }] of this.#attempts) {
      const task = tasks.get(key);
      if (task === undefined || !isOpenTask(task)) unwanted.abort();
      if (task === undefined) this.#attempts.delete(key);
    }
    for (const [key, task] of tasks) {
      const known = this.#attempts.get(key);
      if (known !== undefined && !(known.isRefused === true && task.attempt !== undefined)) continue;
      const attempt = { name: task.attempt ?? randomName(rng), unwanted: new AbortController() };
      this.#attempts.set(key, attempt);
      (task.state === 'PENDING' ? this.#run(task, attempt) : this.#endLeft(task, attempt)).catch(
        (error: unknown) => log.warn('task.step_failed', { task: task.guid, reason: messageOf(error) }),
      );
    }
  }

  async #run(task: Task, attempt: Attempt): Promise<void> {
    const { secrets, clock, signal } = this.#cell;
    const { guid } = task;
    const instanceGuid = task.inside?.instanceGuid ?? '';
    const [hide, hideOwn] = [secrets.hider(instanceGuid), ownCommandHider(task)];
    const output = new KeptOutput((text) => hideOwn(hide(text)));
    attempt.output = output;
    if (!(await this.#report(attempt, 'startTask', { guid, attempt: attempt.name }))) {
      output.end(clock.now());
      attempt.isRefused = true;
      return this.#look();
    }
    const source = {
      kind: 'task',
      guid,
      index: 0,
      instanceGuid: attempt.name,
      application: task.domain,
    } as const;
    const writer = this.#cell.logs?.writer(source, (text) => hideOwn(hide(text)));
    attempt.writer = writer;
    const outcome = await this.#execute(task, attempt, output).catch((error: unknown) => ({
      failed: true,
      failureReason: hideOwn(secrets.errorHider(instanceGuid)(messageOf(error))),
    }));
    output.end(clock.now());
    if (writer !== undefined) await writer.end();
    if (!signal.aborted)
      await this.#report(attempt, 'completeTask', { guid, ...outcome, result: output.text });
  }

  async #execute(task: Task, { name, unwanted, writer }: Attempt, output: KeptOutput): Promise<TaskOutcome> {
    const { clock, signal } = this.#cell;
    const container = this.#containerOf(task);
    if (container === undefined || unwanted.signal.aborted)
      throw new SkepError('NotRunning', instanceGoneReason(task));
    const kill = new AbortController();
    const late = new AbortController();
    const limit =
      task.timeLimitMs === undefined ? undefined : clock.after(task.timeLimitMs, () => late.abort());
    try {
      const stop = AbortSignal.any([late.signal, unwanted.signal]);
      const process = await this.#begin(container, stop, {
        args: task.action.args,
        user: task.action.user,
        env: [{ name: attemptVariable, value: name }],
        tty: false,
        stdin: false,
        signal: AbortSignal.any([signal, kill.signal]),
      });
      this.#stopAt(stop, process, kill);
      for await (const { stream, data } of process.output) {
        output.add(stream, data, clock.now());
        writer?.write(stream, data);
      }
      const exitCode = await process.exitCode;
      if (!late.signal.aborted && !unwanted.signal.aborted)
        return await this.#outcomeOf(task, container, exitCode, output);
      // The command's children may still be running.
      const left = await process.kill('SIGKILL').then(() => '', leftText);
      return { failed: true, failureReason: moveText({ code: 'task-limit' }) + left };
    } finally {
      limit?.cancel();
      kill.abort();
    }
  }

  /** Waits if a backup has paused the instance, since both are often scheduled for the same time. */
  #begin({ id }: Container, stop: AbortSignal, options: ExecOptions): Promise<ProcessStream> {
    const { runtime, volumes } = this.#cell;
    const signal = AbortSignal.any([stop, options.signal]);
    return volumes.pauses.startWhenResumed(id, signal, () => runtime.exec(id, options));
  }

  /** When `stop` aborts, sends SIGTERM, then kills all of the command's processes after the default grace period. */
  #stopAt(stop: AbortSignal, process: ProcessStream, kill: AbortController): void {
    const { clock, log } = this.#cell;
    const end = (): void => {
      process
        .kill('SIGTERM')
        .catch((error: unknown) => log.warn('task.unsignalled', { reason: messageOf(error) }));
      void pause(clock, defaults.stopGraceMs, kill.signal).then(() => kill.abort());
    };
    if (stop.aborted) end();
    else stop.addEventListener('abort', end, { signal: kill.signal });
  }

  async #outcomeOf(
    { inside }: Task,
    { id: containerId }: Container,
    exitCode: number | undefined,
    output: KeptOutput,
  ): Promise<TaskOutcome> {
    if (exitCode === 0) return { failed: false, exitCode };
    const { runtime, clock } = this.#cell;
    const why = await whyItEnded({ runtime, clock, containerId, code: exitCode });
    if (why !== undefined)
      return {
        failed: true,
        exitCode,
        failureReason: `${inside?.instance} stopped before the command finished: ${why}`,
      };
    const end = { exitCode, oomKilled: false };
    return {
      failed: true,
      exitCode,
      failureReason: exitReason(end),
      crashCause: exitCause(end, output.lines),
    };
  }

  /** Ends a command started by a previous agent, whose output and exit status can no longer be read. */
  async #endLeft(task: Task, attempt: Attempt): Promise<void> {
    const { runtime, signal } = this.#cell;
    // The task never started, or the cell already reported its result.
    if (task.attempt === undefined || (!isOpenTask(task) && task.cause === undefined)) return;
    const container = this.#containerOf(task);
    const left = { variable: attemptVariable, matches: (value: string) => value === attempt.name, signal };
    try {
      for (let look = 0; container !== undefined && look < leftLooksMax; look++) {
        if ((await runtime.endExecs(container.id, left)).unknown === 0) break;
      }
    } finally {
      const failureReason = 'the agent restarted while the command was running, so its result is unknown';
      if (isOpenTask(task))
        await this.#report(attempt, 'completeTask', { guid: task.guid, failed: true, failureReason });
    }
  }

  #containerOf({ inside }: Task): Container | undefined {
    const container = inside && this.#instances.find(inside, false);
    return container?.state === 'running' ? container : undefined;
  }

  /** Retries until a server responds. Returns false if the report is rejected or the task is no longer open. */
  async #report<N extends 'startTask' | 'completeTask'>(
    { unwanted }: Attempt,
    method: N,
    params: CellRequestParams<N>,
  ): Promise<boolean> {
    const { links, clock, rng } = this.#cell;
    const signal = AbortSignal.any([this.#cell.signal, unwanted.signal]);
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        await links.request(method, params, { signal });
        return true;
      } catch (error) {
        if (isDefinite(error)) return false;
      }
      await pause(clock, backoffMs(retry, failures, rng), signal);
    }
    return false;
  }
}
