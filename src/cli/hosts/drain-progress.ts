/** Formats drain progress: what remains on the cell, and what changed since the last poll. */
import type { DrainRow, DrainView } from '../../api/cells/cell-shapes.ts';
import { plural } from '../../base/core/text.ts';
import { instanceName } from '../../model/instance-name.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatDuration } from '../core/format.ts';

const nameOf = ({ guid, index }: DrainRow): string => instanceName(guid, index);

/** Formats one instance's status. */
export function rowLine(row: DrainRow): string {
  const name = nameOf(row);
  const why = row.why === undefined ? '' : `: ${row.why}`;
  const to = row.to === undefined ? '' : ` on ${row.to}`;
  switch (row.state) {
    case 'queued':
      return row.isLast === true ? `${name} will stop last` : `${name} is queued`;
    case 'waiting':
      return `${name} is waiting for its replacement to be scheduled${why}`;
    case 'starting':
      return `${name} is starting${to}`;
    case 'not ready':
      return `${name} is running${to}, but is not ready yet${why}`;
    case 'crashed':
      return `the replacement for ${name} crashed${why}`;
    case 'healthy':
      return `${name} is healthy${to}`;
    case 'stopping':
      return `${name} is stopping${why}`;
  }
}

export const moveLine = ({ volumes, to, text }: NonNullable<DrainView['moves']>[number]): string =>
  `${volumes.join(', ')} to ${to}: ${text}`;

const barWidth = 20;

/** `[######--------------] 6 of 20 drained`, counted from the start of the drain. */
function barOf(instances: number | undefined, left: number): string[] {
  if (instances === undefined || instances < 2 || left > instances) return [];
  const gone = instances - left;
  const filled = Math.round((gone / instances) * barWidth);
  return [`[${'#'.repeat(filled)}${'-'.repeat(barWidth - filled)}] ${gone} of ${instances} drained`];
}

/** `host-4: [#####-----] 5 of 10 drained, 5 instances and 1 task left, 2 starting, about 40s to go, 59m58s until the deadline`. */
export function drainSummary(view: DrainView, now: number): string {
  const { cellId, left, rows, spec, present, remainingMs } = view;
  if (view.moves !== undefined) return `${cellId}: moving volumes before the drain`;
  const instances = left.ordinary + left.evacuating + left.suspect;
  const parts = [
    ...barOf(view.instances, instances),
    `${plural(instances, 'instance')} and ${plural(left.tasks, 'task')} left`,
  ];
  for (const state of ['queued', 'waiting', 'starting', 'not ready', 'crashed', 'stopping'] as const) {
    const count = rows.filter((row) => row.state === state).length;
    if (count > 0) parts.push(`${count} ${state}`);
  }
  if (remainingMs !== undefined) parts.push(`about ${formatDuration(remainingMs)} to go`);
  const deadlineAt = spec?.drain?.deadlineAt;
  if (deadlineAt !== undefined && deadlineAt > now) {
    parts.push(`${formatDuration(deadlineAt - now)} until the deadline`);
  }
  if (!present) parts.push('the host is not connected');
  return `${cellId}: ${parts.join(', ')}`;
}

export interface DrainOutcome {
  readonly text: string;
  readonly exit: number;
}

/** Tracks one cell's drain and reports only changes. */
export class DrainReporter {
  readonly cellId: string;
  readonly #rows = new Map<string, DrainRow>();
  #told = new Map<string, string>();
  #moveSteps: readonly string[] = [];
  #tasks: number | undefined;
  #moved = 0;
  readonly #cut: string[] = [];

  constructor(cellId: string) {
    this.cellId = cellId;
  }

  /** A line for each instance that changed since the last call, and for each that has left. */
  lines({ rows, left, moves }: DrainView): string[] {
    if (moves !== undefined) return this.#changedMoves(moves.map(moveLine));

    const lines: string[] = [];
    const told = new Map<string, string>();
    for (const row of rows) {
      const name = nameOf(row);
      const line = rowLine(row);
      told.set(name, line);
      if (this.#told.get(name) !== line) lines.push(line);
      this.#rows.set(name, row);
    }
    for (const name of this.#told.keys()) if (!told.has(name)) lines.push(this.#gone(name));
    this.#told = told;
    if (this.#tasks !== undefined && this.#tasks !== left.tasks) {
      lines.push(`${this.cellId} is still running ${plural(left.tasks, 'task')}`);
    }
    this.#tasks = left.tasks;
    return lines;
  }

  /** Ignores figures in brackets, which change with every poll. */
  #changedMoves(lines: readonly string[]): string[] {
    const steps = lines.map((line) => line.replace(/ \(.* so far\)$/, ''));
    const changed = steps.filter((step) => !this.#moveSteps.includes(step));
    this.#moveSteps = steps;
    return changed;
  }

  #gone(name: string): string {
    const last = this.#rows.get(name);
    this.#rows.delete(name);
    if (last?.to !== undefined) {
      this.#moved += 1;
      return `${name} has moved to ${last.to}`;
    }
    // Only the deadline or --force stops an instance without a replacement.
    if (last?.state === 'stopping' && last.isLast !== true) this.#cut.push(name);
    return `${name} has stopped`;
  }

  /** How the drain ended. */
  verdict({ done, spec }: DrainView): DrainOutcome {
    const failure = spec?.pendingDrain?.failure;
    if (failure !== undefined) {
      const text = `${this.cellId} was not drained: ${failure}\nFix the cause, then try again: skep host drain ${this.cellId} --move-volumes`;
      return { text, exit: exitCodes.failed };
    }
    if (!done) {
      const text = `The drain of ${this.cellId} was cancelled. Remaining workloads stay on the host.`;
      return { text, exit: exitCodes.failed };
    }
    if (this.#cut.length > 0 && spec?.drain?.force !== true) {
      const text = `${this.cellId} is drained. These instances stopped before their replacements were running: ${this.#cut.join(', ')}`;
      return { text, exit: exitCodes.partial };
    }
    const moved = this.#moved === 0 ? '' : `: ${plural(this.#moved, 'instance')} moved`;
    return { text: `${this.cellId} is drained${moved}.`, exit: exitCodes.done };
  }
}
