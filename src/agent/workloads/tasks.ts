/**
 * All task attempts on this cell, structured like instances.ts. This process starts an attempt when it receives a
 * PENDING task. Attempts from a previous process are only watched until they end, so a task never runs twice.
 */

import { unreachable } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { keepsLog, type Task } from '../../model/task.ts';
import type { CellContext } from '../cell-context.ts';
import type { HeldContainer } from '../cell-network.ts';
import { type Assigned, nothingKnown } from '../core/assignments.ts';
import type { Container } from '../core/container.ts';
import { dueTaskReport, nextTaskStep, type TaskReport, type TaskStep } from '../core/task-step.ts';
import { type Hosts, InsideTasks } from './inside-tasks.ts';
import { newAttempt, sawTaskContainer, TaskActions, type TaskAttempt } from './task-actions.ts';
import { TaskClient } from './task-client.ts';
import { type ListMark, type PassiveStep, Units } from './units.ts';

type ReportName = TaskReport['method'];
type ActiveStep = Exclude<TaskStep, PassiveStep>;

export class Tasks {
  readonly inside: InsideTasks;
  readonly #cell: CellContext;
  readonly #actions: TaskActions;
  readonly units: Units<TaskAttempt, ReportName, ActiveStep>;
  #assigned: Assigned = nothingKnown;

  constructor(cell: CellContext, instances: Hosts) {
    this.inside = new InsideTasks(cell, instances);
    this.#cell = cell;
    this.#actions = new TaskActions(cell);
    this.units = new Units<TaskAttempt, ReportName, ActiveStep>(cell, {
      isReady: () => true,
      nextStep: (attempt) => nextTaskStep(attempt, cell.clock.now()),
      act: (attempt, step) => this.#act(attempt, step),
      saw: sawTaskContainer,
      retire: (attempt) => attempt.launch?.abort(),
      forgotten: (attempt) => attempt.client?.close(),
      dueReport: dueTaskReport,
      answered: record,
      refused(attempt, due) {
        if (due.method === 'startTask') attempt.refused = true;
        else attempt.recorded = true;
        return true;
      },
    });
  }

  assign(assigned: Assigned): void {
    this.#assigned = assigned;
    this.inside.assign(assigned.tasks);
    const current = new Map<TaskAttempt, Task>();
    for (const task of assigned.tasks.values()) {
      const attempt = this.#attemptFor(task);
      if (attempt !== undefined) current.set(attempt, task);
    }
    for (const attempt of this.units.all) this.#assignOne(attempt, current.get(attempt));
    this.#keepLogs();
  }

  /** Keeps all logs until the servers report which they need, unless the disk is full. */
  #keepLogs(): void {
    const { revision, tasks } = this.#assigned;
    const kept = new Set<string | undefined>();
    for (const task of tasks.values()) if (keepsLog(task)) kept.add(task.attempt);
    const isFull = this.#cell.isDiskFull();
    for (const attempt of this.units.all) {
      const isKept = !isFull && (revision < 0 || kept.has(attempt.attempt));
      if (attempt.isKept === isKept) continue;
      attempt.isKept = isKept;
      this.units.changed(attempt);
    }
  }

  /**
   * Reconciles state with the full container list.
   * @param mark the result of `beginList`, taken before the list was requested
   */
  observe(containers: readonly Container[], mark: ListMark): void {
    const listed = new Map(containers.map((container) => [container.identity.instanceGuid, container]));
    for (const [name, container] of listed) {
      if (this.units.get(name) !== undefined) continue;
      const found = this.units.add(newAttempt({ guid: container.identity.guid, attempt: name, own: false }));
      sawTaskContainer(found, container);
    }
    for (const attempt of this.units.all) this.#compare(attempt, listed.get(attempt.key), mark);
    // A task reassigned to this cell before its last attempt was rejected needs a new attempt.
    this.assign(this.#assigned);
  }

  has(name: string): boolean {
    return this.units.get(name) !== undefined;
  }

  find(name: string): Container | undefined {
    return this.units.get(name)?.container;
  }

  clientOf(name: string): TaskClient | undefined {
    return this.units.get(name)?.client;
  }

  /** All containers, and the tasks that they run. */
  held(): HeldContainer[] {
    return this.units.all.flatMap(
      ({ container, definition: work }) => (container && { container, work }) || [],
    );
  }

  running(): Container[] {
    return this.units.running();
  }

  /** Stops watching. All containers keep running. */
  close(): void {
    this.units.close();
  }

  /** The attempt for an assigned task. Undefined when this cell has nothing to do. */
  #attemptFor(task: Task): TaskAttempt | undefined {
    if (task.inside !== undefined) return undefined;
    if (task.state === 'RUNNING' && task.attempt !== undefined) {
      const names = { guid: task.guid, attempt: task.attempt, own: false };
      return this.units.get(task.attempt) ?? this.units.add(newAttempt(names, task));
    }
    if (task.state !== 'PENDING') return undefined;
    const names = { guid: task.guid, attempt: randomName(this.#cell.rng), own: true };
    const mine = this.units.all.find(
      (attempt) => attempt.own && !attempt.refused && isSamePlacement(attempt, task),
    );
    return mine ?? this.units.add(this.#withClient(newAttempt(names, task)));
  }

  #withClient(attempt: TaskAttempt): TaskAttempt {
    if (attempt.definition?.interactive !== true) return attempt;
    attempt.client = new TaskClient(() => {
      attempt.isLeft = true;
      attempt.launch?.abort();
      this.units.changed(attempt);
    });
    return attempt;
  }

  #assignOne(attempt: TaskAttempt, task: Task | undefined): void {
    if (sameRecord(attempt.assigned, task)) return;
    attempt.assigned = task;
    if (task === undefined) attempt.launch?.abort();
    else attempt.definition = task;
    // A rejection can arrive before the response that grants a duplicate of the same request.
    if (task?.state === 'RUNNING' && attempt.own) Object.assign(attempt, { granted: true, refused: false });
    this.units.changed(attempt);
  }

  #compare(attempt: TaskAttempt, listed: Container | undefined, mark: ListMark): void {
    const isStale = attempt.busy || attempt.changedAt > mark.sequence;
    if (listed !== undefined && !isStale) sawTaskContainer(attempt, listed);
    if (mark.known.has(attempt.key) && !isStale) attempt.looked = true;
    this.units.compared(attempt, listed !== undefined);
  }

  #act(attempt: TaskAttempt, step: ActiveStep): Promise<void> {
    switch (step.kind) {
      case 'launch':
        return this.#actions.launch(attempt);
      case 'fail':
        return this.#actions.fail(attempt, step.reason);
      case 'reject':
        return this.#actions.reject(attempt, step.reason);
      case 'follow':
        return this.#actions.follow(attempt, step);
      case 'finish':
        return this.#actions.finish(attempt, step.container);
      case 'stop':
        return this.#actions.stop(attempt, step);
      case 'remove':
        return this.#actions.remove(attempt, step.container);
      default:
        return unreachable(step);
    }
  }
}

/** Compares more than the name, which may be reused by another task or by the same task after a rejection. */
function isSamePlacement({ definition }: TaskAttempt, task: Task): boolean {
  return (
    definition?.guid === task.guid &&
    definition.createdAt === task.createdAt &&
    definition.rejectionCount === task.rejectionCount
  );
}

function sameRecord(a: Task | undefined, b: Task | undefined): boolean {
  return (
    a === b || (a !== undefined && b !== undefined && a.state === b.state && a.updatedAt === b.updatedAt)
  );
}

function record(attempt: TaskAttempt, due: TaskReport): void {
  if (due.method === 'startTask') attempt.granted = true;
  else attempt.recorded = true;
}
