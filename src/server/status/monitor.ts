/**
 * Detects problems that the records alone do not show: filling disks, route errors, lost images and expiring cluster
 * certificates. Runs on every server, so a new leader already has the history.
 */

import type { Survives } from '../../api/status/plan-shapes.ts';
import type { FoundProblem } from '../../api/status/problem.ts';
import { pause } from '../../base/clock.ts';
import type { Millis } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type ExpiryOptions, ExpiryWatch } from '../auth/expiry-watch.ts';
import type { Dispatcher } from '../context.ts';
import { diskSampleMs } from '../hosts/core/disk-trend.ts';
import { DiskTrends } from '../hosts/disk-trends.ts';
import { ImageCensus } from '../images/census.ts';
import { SecondCopies, type SpreadContext } from '../images/second-copies.ts';
import type { LiveMetrics } from '../live-metrics.ts';
import { BackendWatch } from '../routes/backend-watch.ts';
import { RouteErrors } from './route-errors.ts';

export interface MonitorOptions extends SpreadContext, Pick<ExpiryOptions, 'authorities'> {
  readonly dispatcher: SpreadContext['dispatcher'] & Pick<Dispatcher, 'edge'>;
  readonly figures: Pick<LiveMetrics, 'ofHost'>;
}

export class Monitor {
  readonly #options: MonitorOptions;
  readonly #disks = new DiskTrends();
  readonly #routes = new RouteErrors();
  readonly #backends: BackendWatch;
  readonly #images: ImageCensus;
  readonly #secondCopies: SecondCopies;
  readonly #expiry: ExpiryWatch;

  constructor(options: MonitorOptions) {
    this.#options = options;
    this.#backends = new BackendWatch(options);
    this.#images = new ImageCensus(options);
    this.#secondCopies = new SecondCopies(options);
    this.#expiry = new ExpiryWatch(options);
  }

  problems(state: ClusterState, now: Millis): FoundProblem[] {
    return [
      ...this.#disks.problems(state),
      ...this.#backends.problems(state),
      ...this.#routes.problems(state, now),
      ...this.#images.problems,
      ...this.#expiry.problems(state, now),
    ];
  }

  withImageRisks(survives: Survives): Survives {
    return this.#secondCopies.correct(survives);
  }

  isBuiltOnHosts(image: string): boolean {
    return this.#secondCopies.isBuiltOnHosts(image);
  }

  whyUnreachable(state: ClusterState, route: string): string | undefined {
    return this.#backends.whyUnreachable(state, route);
  }

  /** Runs until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { replica, dispatcher, figures, clock } = this.#options;
    const { edge } = dispatcher;
    const stop = edge.onReport(() =>
      this.#routes.count(replica.state, () => edge.reports().values(), clock.now()),
    );
    const others = Promise.all([
      this.#backends.run(signal),
      this.#images.run(signal),
      this.#secondCopies.run(signal),
      this.#expiry.run(signal),
    ]);
    do {
      this.#disks.sample(replica.state, figures, clock.now());
    } while (await pause(clock, diskSampleMs, signal));
    stop();
    await others;
  }
}
