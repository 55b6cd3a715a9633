/**
 * Checks that updates follow their policy: a serving instance may be stopped only while few enough others are
 * unavailable. Very recent failures are ignored, because the brain decides from a replica.
 */
import type { ActualLrp } from '../../src/model/actual-lrp.ts';
import type { DesiredLrp } from '../../src/model/desired-lrp.ts';
import type { Rollout } from '../../src/model/rollout.ts';

interface Known {
  readonly desired: ReadonlyMap<string, DesiredLrp>;
  /** The instance records, by store key. */
  readonly actual: ReadonlyMap<string, ActualLrp>;
  readonly rollouts: ReadonlyMap<string, Rollout>;
}

/** The maximum age of a server's replica. */
const copyMaxMs = 10_000;

const serves = (lrp: ActualLrp | undefined): boolean =>
  lrp?.state === 'RUNNING' && lrp.routable && lrp.retire === undefined;

export class PolicyChecker {
  readonly #known: Known;
  readonly #now: () => number;
  /** When each index lost its last serving instance, by its ordinary key. */
  readonly #missingSince = new Map<string, number>();

  constructor(known: Known, now: () => number) {
    this.#known = known;
    this.#now = now;
  }

  /** Records a change that is already in `Known`. Returns the violation, if any. */
  changed(
    key: string,
    { before, after }: { readonly before: ActualLrp | undefined; readonly after: ActualLrp | undefined },
  ): string | undefined {
    const lrp = after ?? before;
    if (lrp === undefined) return undefined;
    const index = `/skep/v1/actual/${lrp.guid}/${lrp.index}`;
    const isServed = this.#isServed(index);
    if (isServed) this.#missingSince.delete(index);
    else if (!this.#missingSince.has(index)) this.#missingSince.set(index, this.#now());
    const isTaken = serves(before) && !isServed && this.#isRenewal(after);
    return isTaken ? this.#greed(lrp, key) : undefined;
  }

  #isServed(index: string): boolean {
    const { actual } = this.#known;
    return ['', '/suspect', '/evacuating'].some((slot) => serves(actual.get(index + slot)));
  }

  /** Whether a rollout has taken the instance out of routing or retired it. */
  #isRenewal(after: ActualLrp | undefined): boolean {
    if (after?.retire === undefined) return after?.turnedAwayAt === this.#now();
    return ['updated', 'returned', 'gives-way'].includes(after.retire.cause?.code ?? '');
  }

  #greed({ guid, index }: ActualLrp, key: string): string | undefined {
    const rollout = this.#known.rollouts.get(guid);
    const turn = rollout?.turns.find((one) => one.index === index);
    // Skip rollbacks, which ignore instances that failed before the update.
    if (turn === undefined || rollout?.change === undefined || rollout.change.back !== undefined)
      return undefined;
    const wanted = this.#known.desired.get(`/skep/v1/desired/${guid}`)?.instances ?? 0;
    const missing = Array.from({ length: wanted }, (_, other) => other).filter((other) => {
      const name = `/skep/v1/actual/${guid}/${other}`;
      // An unscheduled instance was either never placed or lost with its cell.
      if (other === index || this.#known.actual.get(name)?.state === 'UNCLAIMED') return false;
      return (this.#missingSince.get(name) ?? Infinity) < turn.since - copyMaxMs;
    });
    if (missing.length < rollout.atOnce) return undefined;
    return `${key} is taken away although ${missing.join(', ')} of ${guid} do not serve, with ${rollout.atOnce} at a time`;
  }
}
