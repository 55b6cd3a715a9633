/**
 * Decides what a step tree does next, following Diego's rules. All state is in `Progress`, so a restarted agent can
 * resume.
 */
import { z } from 'zod';
import { goDuration } from '../../../base/core/words.ts';
import {
  childrenOf,
  isLeaf,
  type Leaf,
  leafName,
  leavesOf,
  type ProgressStep,
  type Step,
  type WithSteps,
} from '../../../model/step-tree.ts';

const outcomeSchema = z.object({
  isFailed: z.boolean(),
  /** Why it failed. Absent for a step that was cancelled. */
  error: z.string().optional(),
  /** A transfer error with the cause first, because narrow tables truncate the end. */
  brief: z.string().optional(),
  /** The exit status of the process that failed. */
  status: z.number().optional(),
  /**
   * The name of the step that returned `status`, or else of the step that timed out or caused its siblings to be
   * cancelled.
   */
  step: z.string().optional(),
});
export type Outcome = z.infer<typeof outcomeSchema>;

/** The state of each started step, by step number. A parent has a lower number than its children. */
export const progressSchema = z.record(
  z.string(),
  z.object({ startedAt: z.number(), cancelledAt: z.number().optional(), outcome: outcomeSchema.optional() }),
);
export type Progress = z.infer<typeof progressSchema>;

/** A step that has started but not finished. */
export interface OpenStep {
  readonly number: number;
  readonly step: Leaf;
  /** A display name, such as `set-up step 2 (run pip)`. */
  readonly name: string;
  readonly isSetup: boolean;
  /** The signal that the step should have received by now. */
  readonly signal?: 'TERM' | 'KILL';
}

export interface Line {
  readonly stream: 'stdout' | 'stderr';
  readonly text: string;
  readonly isSetup?: boolean;
}

export interface Next {
  /** Persist this before acting on the other fields. */
  readonly progress: Progress;
  readonly open: readonly OpenStep[];
  /** New lines for the log. */
  readonly lines: readonly Line[];
  /** True once setup has finished and the last steps of `main` have started, so health checks can begin. */
  readonly isReady: boolean;
  /** Set once the tree has finished. Without `main`, the container's own command runs after a success. */
  readonly outcome: Outcome | undefined;
  /** When to reevaluate even if no step has finished. */
  readonly dueAt: number | undefined;
}

const succeeded: Outcome = { isFailed: false };
const cancelled: Outcome = { isFailed: true };

interface Node {
  readonly number: number;
  readonly step: Step;
  readonly name: string;
  readonly children: readonly Node[];
}

function nodesOf({ setup, main }: WithSteps): (Node | undefined)[] {
  let numbers = 0;
  const rootOf = (tree: Step, part: string): Node => {
    const isAlone = leavesOf(tree).length === 1;
    let leaves = 0;
    const nodeOf = (step: Step): Node => ({
      number: numbers++,
      step,
      name: isLeaf(step) ? `${part}step${isAlone ? '' : ` ${++leaves}`} (${leafName(step)})` : '',
      children: childrenOf(step).map(nodeOf),
    });
    return nodeOf(tree);
  };
  return [setup ? rootOf(setup, 'set-up ') : undefined, main ? rootOf(main, '') : undefined];
}

/** @param graceMs the time between SIGTERM and SIGKILL for a step that is cancelled */
export function nextSteps(work: WithSteps, progress: Progress, now: number, graceMs: number): Next {
  const walk = new Walk({ ...progress }, now, graceMs);
  const [setup, main] = nodesOf(work);
  const before = setup ? walk.visit(setup, false) : succeeded;
  const isSetUp = before?.isFailed === false;
  walk.isSetup = false;
  const outcome = isSetUp && main ? walk.visit(main, false) : before;
  const isReady = isSetUp && outcome?.isFailed !== true && (main === undefined || walk.isReady(main));
  const dueAt = walk.moments.length === 0 ? undefined : Math.min(...walk.moments);
  return { progress: walk.progress, open: walk.open, lines: walk.lines, isReady, outcome, dueAt };
}

/** Records a step's outcome. A cancelled step reports no error of its own. */
export function stepEnded(progress: Progress, { number, name }: OpenStep, outcome: Outcome): Progress {
  const record = progress[number];
  if (record === undefined || record.outcome !== undefined) return progress;
  const named = {
    ...outcome,
    ...(outcome.error !== undefined && { error: `${name}: ${outcome.error}` }),
    ...(outcome.brief !== undefined && { brief: `${outcome.brief}; in ${name}` }),
    ...(outcome.status !== undefined && { step: name }),
  };
  return {
    ...progress,
    [number]: { ...record, outcome: record.cancelledAt === undefined ? named : cancelled },
  };
}

function joined(outcomes: readonly Outcome[]): Outcome {
  if (!outcomes.some(({ isFailed }) => isFailed)) return succeeded;
  const error = outcomes.flatMap((one) => one.error ?? []).join('; ');
  const first = outcomes.find(({ status }) => status !== undefined) ?? outcomes.find(({ step }) => step);
  const { brief } = outcomes.find((one) => one.error === error) ?? {};
  return { ...first, isFailed: true, brief, ...(error !== '' && { error }) };
}

class Walk {
  readonly progress: Progress;
  readonly open: OpenStep[] = [];
  readonly lines: Line[] = [];
  readonly moments: number[] = [];
  /** The set-up is visited first. */
  isSetup = true;
  readonly #now: number;
  readonly #graceMs: number;

  constructor(progress: Progress, now: number, graceMs: number) {
    this.progress = progress;
    this.#now = now;
    this.#graceMs = graceMs;
  }

  /** Starts the step if it is due. Returns its outcome, or undefined while it runs. */
  visit(node: Node, isCancelled: boolean): Outcome | undefined {
    const { number, step } = node;
    const known = this.progress[number];
    if (known?.outcome !== undefined) return known.outcome;
    if (known === undefined && isCancelled) return cancelled;
    if (known === undefined && step.kind === 'emitProgress') this.#say('stdout', step.startMessage);
    const record = { startedAt: this.#now, ...known };
    this.progress[number] = record;
    const outcome = this.#outcomeOf(node, record, isCancelled);
    if (outcome !== undefined) record.outcome = outcome;
    return outcome;
  }

  isReady({ number, step, children }: Node): boolean {
    const record = this.progress[number];
    if (record === undefined || record.outcome !== undefined) return record !== undefined;
    return (step.kind === 'serial' ? children.slice(-1) : children).every((one) => this.isReady(one));
  }

  #outcomeOf(node: Node, record: Progress[string], isCancelled: boolean): Outcome | undefined {
    const { number, step, name, children } = node;
    switch (step.kind) {
      case 'run':
      case 'download':
      case 'upload':
        if (isCancelled) record.cancelledAt ??= this.#now;
        this.open.push({ number, step, name, isSetup: this.isSetup, ...this.#signalFor(record.cancelledAt) });
        return undefined;
      case 'serial':
        return this.#serial(children, isCancelled);
      case 'parallel':
        return this.#parallel(children, isCancelled);
      case 'codependent':
        return this.#codependent(children, isCancelled);
      case 'try':
        return this.#serial(children, isCancelled) && succeeded;
      case 'emitProgress':
        return this.#progress(step, this.#serial(children, isCancelled));
      case 'timeout':
        return this.#timeout(children, record, step.timeoutMs, isCancelled);
    }
  }

  #signalFor(cancelledAt: number | undefined): Pick<OpenStep, 'signal'> {
    if (cancelledAt === undefined) return {};
    return { signal: this.#isOver(cancelledAt + this.#graceMs) ? 'KILL' : 'TERM' };
  }

  #isOver(moment: number): boolean {
    if (moment > this.#now) this.moments.push(moment);
    return moment <= this.#now;
  }

  #serial(children: readonly Node[], isCancelled: boolean): Outcome | undefined {
    for (const child of children) {
      const outcome = this.visit(child, isCancelled);
      if (outcome?.isFailed !== false) return outcome;
    }
    return succeeded;
  }

  #parallel(children: readonly Node[], isCancelled: boolean): Outcome | undefined {
    const outcomes = children.map((child) => this.visit(child, isCancelled));
    return outcomes.every((one) => one !== undefined) ? joined(outcomes) : undefined;
  }

  #codependent(children: readonly Node[], isCancelled: boolean): Outcome | undefined {
    const hasEnded = (): boolean => children.some(({ number }) => this.progress[number]?.outcome);
    const wasOver = isCancelled || hasEnded();
    const opened = this.open.length;
    let outcome = this.#parallel(children, wasOver);
    if (!wasOver && hasEnded()) {
      // A child has ended during this visit, so the others must be visited again to be cancelled.
      this.open.length = opened;
      outcome = this.#parallel(children, true);
    }
    if (outcome === undefined || isCancelled || outcome.error !== undefined) return outcome;
    const ended = children.map((child) => this.#begun([child])).find((all) => !all.some(this.#wasCancelled));
    return { isFailed: true, error: 'Codependent step exited', step: ended?.at(-1)?.name };
  }

  /** Returns the run, download and upload steps that have started. */
  #begun(nodes: readonly Node[]): Node[] {
    const begun = nodes.filter(({ number }) => this.progress[number] !== undefined);
    return begun.flatMap((node) => (isLeaf(node.step) ? node : this.#begun(node.children)));
  }

  readonly #wasCancelled = ({ number }: Node): boolean => this.progress[number]?.cancelledAt !== undefined;

  #timeout(
    children: readonly Node[],
    record: Progress[string],
    timeoutMs: number,
    isCancelled: boolean,
  ): Outcome | undefined {
    const isLate = !isCancelled && this.#isOver(record.startedAt + timeoutMs);
    // A recorded outcome beats the timeout, even if the agent sees it late.
    const isDone = isLate && record.cancelledAt === undefined && this.#wouldEnd(children);
    if (isLate && !isDone) record.cancelledAt ??= this.#now;
    const outcome = this.#serial(children, isCancelled || record.cancelledAt !== undefined);
    if (outcome === undefined || record.cancelledAt === undefined) return outcome;
    const step = this.#begun(children).find(this.#wasCancelled)?.name;
    return joined([{ isFailed: true, error: `exceeded ${goDuration(timeoutMs)} timeout`, step }, outcome]);
  }

  #wouldEnd(children: readonly Node[]): boolean {
    return new Walk({ ...this.progress }, this.#now, this.#graceMs).#serial(children, false) !== undefined;
  }

  #progress(step: ProgressStep, outcome: Outcome | undefined): Outcome | undefined {
    if (outcome?.isFailed === false) this.#say('stdout', step.successMessage);
    else if (outcome !== undefined && step.failureMessagePrefix)
      this.#say('stderr', [step.failureMessagePrefix, outcome.error ?? []].flat().join(': '));
    return outcome;
  }

  #say(stream: Line['stream'], text: string | undefined): void {
    if (text) this.lines.push({ stream, text, isSetup: this.isSetup });
  }
}
