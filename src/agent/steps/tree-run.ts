/** Executes one container's step tree. Progress is saved before each action, so a restarted agent can resume. */

import { z } from 'zod';
import { cellRequests } from '../../api/cells/cell-protocol.ts';
import { pause, wakeableSleep } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { KnownCause } from '../../model/crash-cause.ts';
import { defaults } from '../../model/defaults.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { exitText } from '../../model/exit-status.ts';
import {
  childrenOf,
  type DownloadStep,
  type Leaf,
  leavesOf,
  type Step,
  type UploadStep,
} from '../../model/step-tree.ts';
import type { Task } from '../../model/task.ts';
import { clipReason } from '../../model/workload.ts';
import type { CellParts } from '../cell-parts.ts';
import type { Container } from '../core/container.ts';
import { exitReason } from '../core/exit-reason.ts';
import { restartedText, wasRestarted } from '../core/restarted.ts';
import { rightsOf } from '../network-rights.ts';
import { requestFailure, StepError } from './core/step-error.ts';
import {
  type Line,
  type Next,
  nextSteps,
  type OpenStep,
  type Outcome,
  progressSchema,
  stepEnded,
} from './core/tree.ts';
import type { StepPlace, StepTools } from './ports.ts';

export const savedProgressSchema = z.object({
  progress: progressSchema,
  /** True once the init process has received its final command. */
  isOver: z.boolean().optional(),
  /**
   * The container's start time. A restart kills its steps and deletes the markers that keep them from running twice.
   */
  startedAt: z.number().optional(),
});
type SavedProgress = z.infer<typeof savedProgressSchema>;

export type Work = DesiredLrp | Task;
type Cell = Pick<CellParts, 'runtime' | 'clock' | 'log' | 'secrets' | 'engine' | 'links'>;

const retryMs = 1_000;
/** How many times a call may fail while the engine is up and the container is running. */
const triesMax = 3;
const catchUpMs = 5_000;
const idleMs = 3_600_000;

async function readProgress({ progress }: StepTools, containerId: string): Promise<SavedProgress> {
  const text = await progress.read(containerId);
  return text === undefined ? { progress: {} } : savedProgressSchema.parse(JSON.parse(text));
}

export interface StepsFailure {
  readonly reason: string;
  readonly cause: KnownCause;
}

/** Returns why an exited container's steps failed, or undefined if they did not. */
export async function failureOf(
  tools: StepTools,
  container: Container,
  work: Work,
  cause: KnownCause,
): Promise<StepsFailure | undefined> {
  const saved = await readProgress(tools, container.id);
  if (wasRestarted(saved, container))
    return { reason: restartedText, cause: { code: 'step-failed', line: restartedText } };
  const { outcome, open } = nextSteps(work, saved.progress, 0, 0);
  if (outcome?.isFailed === false) return undefined;
  // Without an outcome, something ended the container during a step.
  const running = open.map(({ name }) => name).join(', ');
  const reason = outcome?.error ?? `${running}: ${exitReason({ ...container, oomKilled: false })}`;
  if (container.oomKilled) {
    const step = (outcome?.step ?? running).slice(0, 200);
    return { reason: `${reason} (out of memory)`, cause: { ...cause, ...(step !== '' && { step }) } };
  }
  const line = `${outcome?.brief ?? reason}${detailOf(work, outcome, reason, cause.line)}`.slice(0, 400);
  return { reason, cause: { ...cause, code: 'step-failed', said: reason, line } };
}

/** Adds the step name, which Diego's timeout and codependent errors omit, or a failed process's last line of output. */
function detailOf(work: Work, outcome: Outcome | undefined, reason: string, lastLine = ''): string {
  const { status, step } = outcome ?? {};
  if (step === undefined) return '';
  if (status === undefined) return reason.includes(step) ? '' : `: ${step}`;
  if (lastLine === '' || lastLine.includes(step)) return '';
  return `${[work.setup, work.main].some(hasNeighbours) ? '; last output' : ''}: ${lastLine}`;
}

const hasNeighbours = (step: Step | undefined): boolean =>
  step !== undefined &&
  (['parallel', 'codependent'].includes(step.kind) || childrenOf(step).some(hasNeighbours));

const sizeText = (bytes: number): string =>
  bytes < 2 ** 20 ? `${Math.ceil(bytes / 1_024)}K` : `${(bytes / 2 ** 20).toFixed(1)}M`;

/**
 * Rejects an unresolved `${NAME}`. In a shell command it could be a variable, but in a URL it can only be a secret
 * reference.
 */
function filledUrl(url: string, fill: (text: string) => string): string {
  for (const [whole, name] of url.matchAll(/\$\{([\w.-]+)\}/g))
    if (fill(whole) === whole)
      throw new StepError(
        `the step's URL contains ${whole}, but no secret is mapped to that variable: add --secret NAME,ref=${name}`,
      );
  return fill(url);
}

function filled(step: Leaf, fill: (text: string) => string): Leaf {
  if (step.kind === 'download') return { ...step, from: filledUrl(step.from, fill) };
  if (step.kind === 'upload') return { ...step, to: filledUrl(step.to, fill) };
  const env = step.env?.map(({ name, value }) => ({ name, value: fill(value) }));
  return { ...step, args: step.args?.map(fill), env };
}

/** Uses Diego's error wording. */
function failureText(step: Leaf, why: string): string {
  if (step.kind === 'run') return why;
  if (step.kind === 'download')
    return `Downloading${step.artifact ? ` ${step.artifact}` : ''} failed: ${why}`;
  return `Failed to upload payload${step.artifact ? ` for ${step.artifact}` : ''}: ${why}`;
}

const isCommand = (step: Leaf): boolean => step.kind === 'run' && step.path === undefined;

interface Worker {
  readonly cancel: AbortController;
  signal?: OpenStep['signal'];
}

interface Options {
  readonly cell: Cell;
  readonly tools: StepTools;
  readonly container: Container;
  readonly work: Work;
  /** Aborts this run. The steps' processes keep running. */
  readonly signal: AbortSignal;
  readonly onNext: (next: Next) => void;
}

export class TreeRun {
  readonly #options: Options;
  readonly #over = new AbortController();
  readonly #signal: AbortSignal;
  readonly #workers = new Map<number, Worker>();
  readonly #ended: (readonly [OpenStep, Outcome])[] = [];
  readonly #rest;
  #fill = (text: string): string => text;

  constructor(options: Options) {
    this.#options = options;
    this.#signal = AbortSignal.any([options.signal, this.#over.signal]);
    this.#rest = wakeableSleep(options.cell.clock, this.#signal);
  }

  /** Resolves when the tree finishes or the container exits. After an error, a new run can resume. */
  async run(): Promise<void> {
    try {
      await this.#loop();
    } catch (error) {
      if (!this.#signal.aborted) throw error;
    } finally {
      this.#over.abort();
    }
  }

  async #loop(): Promise<void> {
    const { cell, tools, container, work, onNext } = this.#options;
    const graceMs = 'stopGraceMs' in work ? work.stopGraceMs : defaults.stopGraceMs;
    const saved = await readProgress(tools, container.id);
    let { progress } = saved;
    const { startedAt } = container;
    if (wasRestarted(saved, container)) return await this.#stop();
    if (saved.isOver) return onNext(nextSteps(work, progress, cell.clock.now(), graceMs));
    this.#fill = await cell.secrets.filler(container.identity.instanceGuid, work, this.#signal);
    await this.#catchUp(progress, graceMs);
    for (let stored = JSON.stringify({ progress, startedAt }); !this.#signal.aborted; ) {
      for (const [open, outcome] of this.#ended.splice(0)) progress = stepEnded(progress, open, outcome);
      const next = nextSteps(work, progress, cell.clock.now(), graceMs);
      progress = next.progress;
      const text = JSON.stringify({ progress, startedAt });
      if (text !== stored) await tools.progress.write(container.id, text);
      stored = text;
      for (const line of next.lines) await this.#say(line);
      if (next.outcome !== undefined) {
        await this.#end(next.outcome);
        onNext(next);
        return await tools.progress.write(
          container.id,
          JSON.stringify({ progress, startedAt, isOver: true }),
        );
      }
      for (const open of next.open) this.#drive(open);
      onNext(next);
      const waitMs = Math.min(idleMs, (next.dueAt ?? Infinity) - cell.clock.now());
      if (this.#ended.length === 0) await this.#rest.take(Math.max(0, waitMs));
    }
  }

  /**
   * A step may have finished in time while the agent was down, so wait briefly for its result before applying its
   * timeout.
   */
  async #catchUp(progress: SavedProgress['progress'], graceMs: number): Promise<void> {
    const { cell, work } = this.#options;
    const { open, dueAt = Infinity } = nextSteps(work, progress, 0, graceMs);
    if (Object.keys(progress).length === 0 || dueAt > cell.clock.now()) return;
    const runs = open.filter(({ step }) => step.kind === 'run');
    for (const one of runs) this.#drive(one);
    const until = cell.clock.monotonic() + catchUpMs;
    while (this.#ended.length < runs.length && cell.clock.monotonic() < until && !this.#signal.aborted)
      await this.#rest.take(until - cell.clock.monotonic());
  }

  async #end({ isFailed, error, status }: Outcome): Promise<void> {
    const { tools, container, work } = this.#options;
    // Add nothing for a failed process: its own output explains the failure, and a task's output may be piped.
    if (error !== undefined && status === undefined) await this.#say({ stream: 'stderr', text: error });
    const how = isFailed ? (status ?? 1) : work.main ? 0 : 'command';
    if (how === 'command') await this.#untilConfirmed(this.#signal);
    await this.#insist(() => tools.end({ containerId: container.id, signal: this.#signal }, how)).catch(
      async (failure: unknown) => {
        // A step deleted the files that the init process reads its commands from.
        if (!(failure instanceof StepError)) throw failure;
        await this.#stop();
      },
    );
  }

  /**
   * Waits for the servers to confirm a task, which may have been cancelled or rerun elsewhere while this agent was
   * stalled or disconnected. If so, the cell stops the container, which ends the wait.
   */
  async #untilConfirmed(signal: AbortSignal): Promise<void> {
    const { cell, container } = this.#options;
    const { identity, startedAt } = container;
    if (identity.kind !== 'task') return;
    const tasks = [{ guid: identity.guid, attempt: identity.instanceGuid, startedAt }];
    const params = cellRequests.confirm.params.parse({ instances: [], tasks });
    for (;;) {
      const answer = await cell.links.request('confirm', params, { signal }).catch(() => undefined);
      if (answer !== undefined && answer.tasks.length > 0) return;
      await cell.clock.sleep(retryMs, signal);
    }
  }

  async #stop(): Promise<void> {
    const { cell, container } = this.#options;
    await cell.runtime.stop(container.id, { graceMs: retryMs, signal: this.#signal });
  }

  /** Writes a line to the container's log, ignoring failures. */
  async #say({ stream, text, isSetup = false }: Line): Promise<void> {
    const { tools, container } = this.#options;
    const line = { stream: this.#isAside(isSetup) ? 'stderr' : stream, text } as const;
    await this.#insist(() => tools.say({ containerId: container.id, signal: this.#signal }, line)).catch(() =>
      this.#signal.throwIfAborted(),
    );
  }

  /** A task's stdout may be a data dump, so setup output goes to stderr. */
  #isAside(isSetup: boolean): boolean {
    return isSetup && this.#options.container.identity.kind === 'task';
  }

  #drive(open: OpenStep): void {
    const { tools, cell } = this.#options;
    const known = this.#workers.get(open.number);
    const worker = known ?? { cancel: new AbortController() };
    this.#workers.set(open.number, worker);
    let signalled: Promise<unknown> = Promise.resolve();
    const { signal: name } = open;
    if (name !== undefined && name !== worker.signal) {
      worker.signal = name;
      if (open.step.kind !== 'run') worker.cancel.abort();
      else
        signalled = this.#insist(() => tools.signal(this.#placeOf(open, this.#signal), name)).catch(
          (error: unknown) =>
            this.#signal.aborted || cell.log.warn('steps.unsignalled', { reason: messageOf(error) }),
        );
    }
    // The signal comes first, so a step that was cancelled before it began never starts.
    if (known === undefined) void signalled.then(() => this.#work(open, worker));
  }

  async #work(open: OpenStep, { cancel }: Worker): Promise<void> {
    const { cell, container, work } = this.#options;
    const { step } = open;
    const place = this.#placeOf(open, AbortSignal.any([this.#signal, cancel.signal]));
    const outcome = await this.#outcomeOf(open, place).catch((error: unknown): Outcome => {
      const hide = cell.secrets.errorHider(container.identity.instanceGuid, work);
      const why = hide(requestFailure(error, rightsOf(work)));
      return {
        isFailed: true,
        error: clipReason(failureText(step, why)),
        ...(step.kind !== 'run' && { brief: clipReason(why) }),
      };
    });
    this.#ended.push([open, outcome]);
    this.#rest.end();
  }

  async #outcomeOf({ step: given, isSetup }: OpenStep, place: StepPlace): Promise<Outcome> {
    const step = filled(given, this.#fill);
    await this.#untilConfirmed(place.signal);
    if (step.kind !== 'run') return await this.#transfer(step, place, isSetup);
    // Only the main command gets reload signals, since SIGHUP would kill a worker running beside it.
    const reloads = !isSetup && (isCommand(step) || !leavesOf(this.#options.work.main).some(isCommand));
    const how = { isAside: this.#isAside(isSetup), reloads };
    const status = await this.#insist(() => this.#options.tools.run(place, step, how));
    return status === 0 ? { isFailed: false } : { isFailed: true, error: exitText(status), status };
  }

  async #transfer(step: DownloadStep | UploadStep, place: StepPlace, isSetup: boolean): Promise<Outcome> {
    const { tools } = this.#options;
    const verb = step.kind === 'download' ? 'Download' : 'Upload';
    place.signal.throwIfAborted();
    if (step.artifact) await this.#say({ stream: 'stdout', text: `${verb}ing ${step.artifact}...`, isSetup });
    const bytes = await this.#insist(
      () => (step.kind === 'download' ? tools.download(place, step) : tools.upload(place, step)),
      place.signal,
    );
    if (step.artifact)
      await this.#say({ stream: 'stdout', text: `${verb}ed ${step.artifact} (${sizeText(bytes)})`, isSetup });
    return { isFailed: false };
  }

  #placeOf({ number }: OpenStep, signal: AbortSignal): StepPlace {
    const { container, work } = this.#options;
    return { containerId: container.id, number, application: work.domain, diskMb: work.diskMb, signal };
  }

  /**
   * Retries a call while the engine is unavailable or the container is paused. Ends the run if the container exits or
   * restarts.
   */
  async #insist<T>(call: () => Promise<T>, signal = this.#signal): Promise<T> {
    for (let failures = 0; ; ) {
      signal.throwIfAborted();
      try {
        return await call();
      } catch (error) {
        const isReady = await this.#isReady(signal);
        if (isReady && (error instanceof StepError || ++failures === triesMax)) throw error;
      }
      // Check right before retrying, because the container can restart within the delay.
      do await pause(this.#options.cell.clock, retryMs, signal);
      while (!(await this.#isReady(signal)));
    }
  }

  /** Whether the container can take a call now. */
  async #isReady(signal: AbortSignal): Promise<boolean> {
    const { cell, container } = this.#options;
    signal.throwIfAborted();
    const now = await cell.runtime.inspect(container.id, { signal }).catch(() => 'away' as const);
    if (now === 'away' || now?.isPaused === true) return false;
    if (now?.state === 'running' && !wasRestarted(container, now)) return true;
    this.#over.abort();
    return false;
  }
}
