/** Logic shared by instances and task attempts: lookup by key, workers, and reconciliation with the container list. */

import type { CellRequestName } from '../../api/cells/cell-protocol.ts';
import type { CellContext } from '../cell-context.ts';
import type { Container } from '../core/container.ts';
import { type Unit, type UnitRules, UnitWorkers } from './unit-workers.ts';

/** Taken before the engine lists its containers, because later changes are not in the list. */
export interface ListMark {
  readonly sequence: number;
  readonly known: ReadonlySet<string>;
}

/** A unit that may have a container and an assignment. */
interface HeldUnit extends Unit {
  readonly assigned: object | undefined;
  container: Container | undefined;
  /** True once a quorum has confirmed that the unit does not belong to this cell. */
  foreign: boolean;
}

/** Steps that do not touch a container. */
export type PassiveStep =
  | { readonly kind: 'none'; readonly waitMs?: number | undefined }
  | { readonly kind: 'discover' }
  | { readonly kind: 'confirm' }
  | { readonly kind: 'forget' };

/** The rules for one kind of unit. `A` is the type of its container actions. */
interface KindRules<U extends HeldUnit, N extends CellRequestName, A extends { readonly kind: string }>
  extends Pick<UnitRules<U, N>, 'dueReport' | 'answered' | 'refused'> {
  /** Whether steps are possible yet. */
  isReady(): boolean;
  nextStep(unit: U): PassiveStep | A;
  act(unit: U, step: A): Promise<void>;
  /** Records the container just inspected, or undefined if there is none. */
  saw(unit: U, container: Container | undefined): void;
  /** Refreshes the state of the unit's other containers. */
  rereadOthers?(unit: U): Promise<void>;
  /** Stops everything that could still act for the unit. */
  retire(unit: U): void;
  /** Called after the unit has been removed. */
  forgotten(unit: U): void;
}

export class Units<U extends HeldUnit, N extends CellRequestName, A extends { readonly kind: string }> {
  readonly #cell: CellContext;
  readonly #rules: KindRules<U, N, A>;
  readonly #byKey = new Map<string, U>();
  readonly workers: UnitWorkers<U, N>;

  constructor(cell: CellContext, rules: KindRules<U, N, A>) {
    this.#cell = cell;
    this.#rules = rules;
    this.workers = new UnitWorkers<U, N>(cell, {
      has: (unit) => this.#byKey.get(unit.key) === unit,
      hasStep: (unit) => rules.nextStep(unit).kind !== 'none',
      reread: (unit) => this.#reread(unit),
      takeStep: (unit) => this.#takeStep(unit),
      dueReport: rules.dueReport,
      answered: rules.answered,
      refused: rules.refused,
    });
  }

  get count(): number {
    return this.#byKey.size;
  }

  get all(): U[] {
    return [...this.#byKey.values()];
  }

  get(key: string): U | undefined {
    return this.#byKey.get(key);
  }

  add(unit: U): U {
    this.#byKey.set(unit.key, unit);
    return unit;
  }

  /** Queues the unit's worker and sends its next report. */
  changed(unit: U): void {
    this.workers.consider(unit);
    this.workers.report(unit);
  }

  beginList(): ListMark {
    return { sequence: this.workers.mark(), known: new Set(this.#byKey.keys()) };
  }

  /** Call after reconciling with the container list. Runs the worker if the container is gone or a step is due. */
  compared(unit: U, isListed: boolean): void {
    const isGone = !isListed && unit.container !== undefined;
    if (isGone || this.#rules.nextStep(unit).kind !== 'none') this.workers.push(unit);
    this.workers.report(unit);
  }

  /** Schedules an immediate inspection of the unit's container. */
  touch(key: string): void {
    const unit = this.#byKey.get(key);
    if (unit !== undefined) this.workers.push(unit);
  }

  /** Sends failed reports again. */
  retryReports(): void {
    for (const unit of this.#byKey.values()) this.workers.report(unit);
  }

  /** Returns units that have a container but no assignment, until that container exits. */
  unclaimed(): U[] {
    return this.all.filter(
      (unit) =>
        this.#rules.nextStep(unit).kind === 'confirm' ||
        (isForeign(unit) && unit.container?.state === 'running'),
    );
  }

  /** Called when a quorum has confirmed that these units do not belong to this cell. */
  disown(units: readonly U[]): void {
    for (const unit of units) {
      if (unit.assigned !== undefined) continue;
      unit.foreign = true;
      this.workers.push(unit);
    }
  }

  running(): Container[] {
    return this.all.flatMap(({ container }) => (container?.state === 'running' ? [container] : []));
  }

  /** Stops watching. All containers keep running. */
  close(): void {
    for (const unit of this.#byKey.values()) this.#drop(unit);
  }

  #drop(unit: U): void {
    this.#rules.retire(unit);
    this.workers.drop(unit);
  }

  async #reread(unit: U): Promise<void> {
    await this.#rules.rereadOthers?.(unit);
    if (unit.container === undefined) return;
    const { runtime, signal } = this.#cell;
    this.#rules.saw(unit, await runtime.inspect(unit.container.id, { signal }));
  }

  /** Takes no step while the engine is down, because container state is unknown. */
  async #takeStep(unit: U): Promise<boolean> {
    const { signal, engine } = this.#cell;
    if (signal.aborted || !engine.status.ok || !this.#rules.isReady()) return false;
    const step = this.#rules.nextStep(unit);
    if (isPassive(step)) {
      this.#heed(unit, step);
      return false;
    }
    await this.#rules.act(unit, step);
    return true;
  }

  #heed(unit: U, step: PassiveStep): void {
    switch (step.kind) {
      case 'none':
        if (step.waitMs !== undefined) this.workers.pushAfter(unit, step.waitMs);
        return;
      case 'discover':
        return this.#cell.wakePass();
      case 'confirm':
        return this.#cell.wakeConfirm();
      case 'forget':
        this.#drop(unit);
        this.#byKey.delete(unit.key);
        // After a restore, the servers wait until unknown containers have ended.
        if (isForeign(unit)) this.#cell.wakeConfirm();
        return this.#rules.forgotten(unit);
    }
  }
}

const isForeign = ({ foreign, assigned }: HeldUnit): boolean => foreign && assigned === undefined;

const passive: ReadonlySet<string> = new Set<PassiveStep['kind']>(['none', 'discover', 'confirm', 'forget']);

function isPassive(step: { readonly kind: string }): step is PassiveStep {
  return passive.has(step.kind);
}
