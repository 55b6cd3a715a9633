/**
 * Finds the problems that one look at the records does not show: disks that fill up, errors of routes, lost images, and
 * the cluster's own certificates. Every server runs it, so a new leader has the history too.
 */

import type { FoundProblem } from '../../api/status/problem.ts';
import { pause, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { certificateSchema } from '../../model/auth.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { hostPrefix } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { caProblems, hostCertificateProblems } from '../auth/problems.ts';
import { listRecords } from '../auth/records.ts';
import { diskSampleMs } from '../cells/core/disk-trend.ts';
import { DiskTrends } from '../cells/disk-trends.ts';
import type { Dispatcher } from '../context.ts';
import { type CensusContext, ImageCensus } from '../images/census.ts';
import type { LiveMetrics } from '../live-metrics.ts';
import { RouteErrors } from '../routes/route-errors.ts';

export interface MonitorOptions extends CensusContext {
  readonly dispatcher: CensusContext['dispatcher'] & Pick<Dispatcher, 'edge'>;
  readonly figures: Pick<LiveMetrics, 'ofHost'>;
  /** When the cluster's CA expires. Undefined without TLS. */
  authorityEndsAt(): Millis | undefined;
}

const readDeadlineMs = 10_000;

export class Monitor {
  readonly #options: MonitorOptions;
  readonly #disks = new DiskTrends();
  readonly #routes = new RouteErrors();
  readonly #images: ImageCensus;
  #authorityEndsAt: Millis | undefined;
  #hostEnds: ReadonlyMap<CellId, Millis> = new Map();

  constructor(options: MonitorOptions) {
    this.#options = options;
    this.#images = new ImageCensus(options);
  }

  problems(state: ClusterState, now: Millis): FoundProblem[] {
    return [
      ...this.#disks.problems(state),
      ...this.#routes.problems(state, now),
      ...this.#images.problems,
      ...caProblems(this.#authorityEndsAt, now),
      ...hostCertificateProblems(state, this.#hostEnds, now),
    ];
  }

  /** Runs until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { replica, dispatcher, figures, clock } = this.#options;
    const { edge } = dispatcher;
    const stop = edge?.onReport(() =>
      this.#routes.count(replica.state, () => edge.reports().values(), clock.now()),
    );
    const census = this.#images.run(signal);
    do {
      this.#disks.sample(replica.state, figures, clock.now());
      await this.#readCertificates(signal);
    } while (await pause(clock, diskSampleMs, signal));
    stop?.();
    await census;
  }

  /** Without a majority the last answer stays. */
  async #readCertificates(signal: AbortSignal): Promise<void> {
    const { clock, log, authorityEndsAt } = this.#options;
    const late = () => new SkepError('Timeout', 'the store did not answer in time');
    try {
      this.#authorityEndsAt = authorityEndsAt();
      if (this.#authorityEndsAt === undefined) return;
      const hosts = await withDeadline(clock, readDeadlineMs, signal, late, (within) =>
        listRecords(this.#options, hostPrefix, certificateSchema, within),
      );
      this.#hostEnds = new Map(hosts.map(({ name, notAfter }) => [name, notAfter]));
    } catch (error) {
      log.debug('monitor.certificates_unread', { reason: messageOf(error) });
    }
  }
}
