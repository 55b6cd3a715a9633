/**
 * Runs one simulation on a virtual clock. The cluster, workload and fault script all derive from one seed, so a run is
 * reproducible line by line. Safety is checked after every step. Once the faults stop, the cluster must converge within
 * a time limit and stay stable.
 */
import { intBetween, seededRng } from '../../src/base/core/rng.ts';
import { longOutage } from './alerts.ts';
import { ApplicationWorkload } from './application-workload.ts';
import { type CallStats, Client } from './client.ts';
import { type Fault, type FaultKind, faultKinds, faultScript, strike, tellFault } from './faults.ts';
import type { DumpedCluster } from './from-dump.ts';
import { situation } from './liveness.ts';
import { ScheduleWorkload, startOfSchedules } from './schedule-workload.ts';
import { SafetyError, Stage } from './stage.ts';
import { strikeVolumes } from './volume-faults.ts';
import { VolumeWorkload } from './volume-workload.ts';
import { Workload } from './workload.ts';

/** From this seed up to the next range, most LRPs have sidecars. */
export const firstSidecarSeed = 500_000;
/** The first of a million seeds that use volumes. */
export const firstVolumeSeed = 1_000_000;
/** Seeds from here on use an application, routes, a secret, autoscaling and schedules. */
export const firstApplicationSeed = 2_000_000;

export interface SimulationOptions {
  readonly seed: number;
  /** Virtual minutes of faults, excluding the recovery period. */
  readonly minutes: number;
  /** Derived from the seed by default. */
  readonly cells?: number | undefined;
  readonly servers?: number | undefined;
  /** The fault kinds to choose from. Defaults to all. */
  readonly faults?: readonly FaultKind[] | undefined;
  /** The initial cluster. Its cells are used, and its server count unless `servers` is set. */
  readonly dump?: DumpedCluster | undefined;
  /** Receives each log line immediately. */
  readonly print?: ((line: string) => void) | undefined;
}

export interface SimulationResult {
  readonly seed: number;
  /** Undefined if the run passed. */
  readonly failure: { readonly phase: 'safety' | 'liveness'; readonly message: string } | undefined;
  readonly script: readonly Fault[];
  readonly lines: readonly string[];
  /** The hash of all log lines. */
  readonly digest: string;
  readonly stats: CallStats & {
    readonly steps: number;
    readonly revisions: number;
    readonly virtualMs: number;
  };
}

/** The time allowed for convergence after the last fault, excluding restart backoffs. */
const healMaxMs = 240_000;
/** The longest the brain and a cell may take to schedule a waiting instance after a task frees capacity. */
const reactMs = 3_000;
/** How long the cluster must stay in its desired state. */
const calmMs = 65_000;
/** An instance counts as unhealthy for a few minutes after a crash, and a flapping alert needs up to 15 more. */
const alertsMaxMs = 30 * 60_000;
const lookEveryMs = 1_000;
const onItsWayMs = 50;

export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  const run = new Run(options);
  return await run.result();
}

class Run {
  readonly #options: SimulationOptions;
  readonly #stage: Stage;
  readonly #script: readonly Fault[];
  readonly #client: Client;
  readonly #workload: Workload | VolumeWorkload | ApplicationWorkload;
  readonly #schedules: ScheduleWorkload | undefined;
  readonly #meanMs: number;
  readonly #faultMs: number;

  constructor(options: SimulationOptions) {
    const rng = seededRng(options.seed);
    this.#options = options;
    this.#faultMs = Math.round(options.minutes * 60_000);
    const script = faultScript({ rng, untilMs: this.#faultMs, kinds: options.faults ?? faultKinds });
    this.#meanMs = intBetween(rng, 500, 6_000);
    const [servers, cells] = [intBetween(rng, 1, 3), intBetween(rng, 2, 5)];
    const sometimes = (value: number): number => (rng.next() < 0.5 ? value : 0);
    const hasApplications = options.seed >= firstApplicationSeed && options.dump === undefined;
    const long =
      hasApplications && options.faults === undefined ? longOutage(options.seed, this.#faultMs) : [];
    this.#script = [...script, ...long].sort((a, b) => a.atMs - b.atMs);
    const hasVolumes = options.seed >= firstVolumeSeed && options.dump === undefined && !hasApplications;
    this.#stage = new Stage({
      rng: seededRng(intBetween(rng, 1, 2 ** 31)),
      servers: options.servers ?? options.dump?.servers ?? Math.max(servers, hasApplications ? 2 : 1),
      cells: options.cells ?? cells,
      hasVolumes,
      hasApplications,
      startMs: hasApplications ? startOfSchedules(options.seed, options.minutes) : undefined,
      duplicates: sometimes(0.05),
      lostAnswers: sometimes(0.02),
      dump: options.dump,
      print: options.print,
    });
    this.#client = new Client(this.#stage.cluster, seededRng(intBetween(rng, 1, 2 ** 31)));
    const { ledger } = this.#stage.cluster;
    if (ledger) this.#workload = new VolumeWorkload(this.#client, ledger);
    else if (hasApplications) this.#workload = new ApplicationWorkload(this.#client);
    else
      this.#workload = new Workload(
        this.#client,
        options.dump?.guids,
        options.seed >= firstSidecarSeed && options.seed < firstVolumeSeed,
      );
    this.#schedules = hasApplications ? new ScheduleWorkload(this.#client) : undefined;
  }

  async result(): Promise<SimulationResult> {
    let failure: SimulationResult['failure'];
    try {
      await this.#withFaults();
      const message = (await this.#withoutFaults()) ?? (await this.#untilAlertsEnd());
      if (message !== undefined) failure = { phase: 'liveness', message };
    } catch (error) {
      if (!(error instanceof SafetyError)) throw error;
      failure = { phase: 'safety', message: error.message };
    }
    if (failure !== undefined) this.#stage.log.add('FAILURE', `${failure.phase}: ${failure.message}`);
    return {
      seed: this.#options.seed,
      failure,
      script: this.#script,
      lines: this.#stage.log.lines,
      digest: this.#stage.log.digest(),
      stats: {
        ...this.#client.stats,
        steps: this.#stage.steps,
        revisions: this.#stage.cluster.store.revision,
        virtualMs: this.#stage.now,
      },
    };
  }

  async #withFaults(): Promise<void> {
    const quiet = new AbortController();
    for (const fault of this.#script) this.#stage.after(fault.atMs, () => this.#strike(fault));
    await this.#stage.cluster.preload();
    this.#stage.cluster.start();
    const { cluster } = this.#stage;
    cluster.alerts?.start(new Client(cluster, seededRng(this.#options.seed)));
    if (cluster.ledger) strikeVolumes(cluster, cluster.ledger, this.#faultMs);
    const working = Promise.all([
      this.#workload.run(this.#meanMs, quiet.signal),
      this.#schedules?.run(quiet.signal),
    ]);
    await this.#stage.advance(this.#faultMs);
    quiet.abort();
    await working;
    this.#stage.log.add('fault', 'no more faults, no more work');
    this.#stage.cluster.calm();
  }

  #strike(fault: Fault): void {
    const struck = strike(this.#stage.cluster, fault);
    if (struck === undefined) return;
    this.#stage.log.add('fault', `${fault.kind}: ${struck.target}`);
    this.#stage.after(fault.forMs, () => {
      this.#stage.log.add('fault', `${fault.kind} ends: ${struck.target}`);
      struck.end();
    });
  }

  /** Waits for the cluster to converge and stay stable. Returns the remaining problems, if any. */
  async #withoutFaults(): Promise<string | undefined> {
    let until = this.#stage.now + healMaxMs;
    for (;;) {
      await this.#stage.advance(lookEveryMs);
      this.#workload.mend();
      this.#schedules?.mend();
      const { problems, waitsUntil } = situation(this.#stage.cluster);
      // A plan that is answered late is still applied.
      const mayChange = this.#stage.cluster.hasApplications && this.#client.open.size > 0;
      if (problems.length === 0 && waitsUntil === undefined && !mayChange) break;
      if (waitsUntil !== undefined) until = Math.max(until, waitsUntil + healMaxMs);
      if (this.#stage.now > until) return problems.join('; ');
    }
    this.#stage.log.add('fault', 'everything is as wanted');
    const asWantedAt = this.#stage.now;
    await this.#stage.advance(calmMs);
    // A write from the last moment may not have reached the replicas yet.
    if (situation(this.#stage.cluster).problems.length > 0) await this.#stage.advance(onItsWayMs);
    const { problems } = situation(this.#stage.cluster);
    return problems.length === 0 ? this.#unrest(asWantedAt) : `not any more: ${problems.join('; ')}`;
  }

  /** Waits for all outstanding alert messages. Returns those that are still missing at the timeout. */
  async #untilAlertsEnd(): Promise<string | undefined> {
    const until = this.#stage.now + alertsMaxMs;
    for (;;) {
      const missing = this.#stage.cluster.alerts?.missing ?? [];
      if (missing.length === 0) return undefined;
      if (this.#stage.now > until) return missing.join('; ');
      await this.#stage.advance(5 * lookEveryMs);
    }
  }

  /**
   * After convergence, once any freed capacity is filled, the only expected change is the deletion of finished tasks.
   */
  #unrest(sinceMs: number): string | undefined {
    const { lastInstanceChangeAt } = this.#stage.cluster.checker;
    if (lastInstanceChangeAt <= sinceMs + reactMs) return undefined;
    return `instances still changed ${lastInstanceChangeAt - sinceMs} ms after everything was as wanted`;
  }
}

/** Formats a readable report: the seed, the failure, the faults and the end of the log. */
export function report(result: SimulationResult, lastLines: number): string {
  const { seed, failure, script, lines, stats } = result;
  const told = lines.slice(-lastLines);
  return [
    `seed ${seed}: ${failure === undefined ? 'all is well' : `${failure.phase} broken: ${failure.message}`}`,
    '',
    `faults (${script.length}):`,
    ...script.map(tellFault),
    '',
    `log (${told.length} of ${lines.length} lines):`,
    ...told,
    '',
    `${stats.steps} steps, ${stats.revisions} revisions, ${stats.calls} calls: ${stats.acknowledged} done, ${stats.refused} refused, ${stats.unanswered} unanswered`,
  ].join('\n');
}
