/** Renews certificates before they expire, after two thirds of their life, and logs failures. */
import { type Clock, pause } from '../base/clock.ts';
import { exactBackoffMs } from '../base/core/backoff.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import type { AgentContext } from './context.ts';
import type { HostCertificates } from './host-certificates.ts';
import { confirmToServers, renewFromServers, returnToCluster } from './joining.ts';
import type { HostRole } from './role.ts';

const lookEveryMs = 10 * 60_000;
const firstRetryMs = 2_000;
/** An expired certificate cuts the host off from the cluster, so retry more often. */
const expiredRetryMs = 30_000;

interface Renewable {
  isDue(now: number): boolean;
  /** When the certificate expires, in ms since 1970. */
  readonly endsAt: number;
  /** Aborts when a certificate needs early renewal. Each read may return a new signal. */
  readonly woken?: AbortSignal | undefined;
}

/** Runs until the signal aborts, retrying failures with backoff. */
export async function keepRenewed(
  certificates: Renewable,
  renew: () => Promise<void>,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
  signal: AbortSignal,
): Promise<void> {
  let failures = 0;
  while (!signal.aborted) {
    const { woken } = certificates;
    if (certificates.isDue(clock.now())) {
      try {
        await renew();
        failures = 0;
        log.info('agent.certificate_renewed', { until: new Date(certificates.endsAt).toISOString() });
      } catch (error) {
        if (signal.aborted) return;
        failures += 1;
        const hoursLeft = Math.floor((certificates.endsAt - clock.now()) / 3_600_000);
        const hint = error instanceof SkepError ? error.hint : undefined;
        log.error('agent.certificate_not_renewed', { hoursLeft, reason: messageOf(error), hint });
      }
    }
    const maxMs = clock.now() < certificates.endsAt ? lookEveryMs : expiredRetryMs;
    const pauseMs = failures === 0 ? lookEveryMs : exactBackoffMs({ firstMs: firstRetryMs, maxMs }, failures);
    const until = woken === undefined ? signal : AbortSignal.any([signal, woken]);
    await pause(clock, pauseMs, until);
  }
}

/**
 * Renews the certificate of a cell until the signal aborts. While this host is a server it does nothing, because a
 * server renews its own.
 * @param connected addresses of the servers that this cell is connected to, including those that joined later
 */
export async function renewCell(
  context: AgentContext,
  held: HostCertificates,
  server: Pick<HostRole, 'isRunning'>,
  connected: () => readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { config, clock } = context;
  const addresses = (): string[] => [...new Set([...connected(), ...config.join])];
  const renewable = {
    isDue: (now: number) => !server.isRunning && (held.isDue(now) || !held.isConfirmed),
    get endsAt() {
      return held.endsAt;
    },
    get woken() {
      return held.woken;
    },
  };
  const work = async (): Promise<void> => {
    await held.requestInTurn(async () => {
      if (held.hasExpired(clock.now())) await returnToCluster(context, held, addresses(), signal);
      else if (held.isDue(clock.now())) await renewFromServers(context, held, addresses(), signal);
    });
    if (!held.isConfirmed) await confirmToServers(context, held, addresses(), signal);
  };
  await keepRenewed(renewable, work, context, signal);
}
