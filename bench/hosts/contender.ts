/**
 * A common interface to Skep and the other cluster managers, so that all are measured the same way. `at` is the live
 * host to send a request to.
 */
import { systemClock } from '../../src/base/node/system-clock.ts';
import type { Served } from '../../test/kit/routes/http-load.ts';

/** An active instance: its placement, and whether it is reported as running. */
export interface Slot {
  readonly index: number;
  readonly host: string;
  readonly running: boolean;
  /** Its port on the host. */
  readonly port: number | undefined;
}

export interface Contender {
  readonly name: 'skep' | 'swarm' | 'nomad';
  /** The voting members. */
  readonly servers: readonly string[];
  /**
   * Requests `instances` web servers, and resolves when that is acknowledged. Idempotent.
   * @param lost a failed leader. Only Nomad is told to avoid it, because its new leader trusts every host for 5 minutes
   */
  desire(service: string, instances: number, at: string, lost?: string): Promise<void>;
  /** Idempotent. */
  remove(service: string, at: string): Promise<void>;
  slots(service: string, at: string): Promise<readonly Slot[]>;
  /** Whether the cluster has detected the loss of `host`. */
  isLost(host: string, at: string): Promise<boolean>;
  leader(at: string): Promise<string>;
  /** Kills or signals the cluster manager's processes on a host, without waiting. Containers keep running. */
  stopProcesses(host: string, how: 'KILL' | 'TERM'): Promise<void>;
  startProcesses(host: string): Promise<void>;
  /** Returns the indexes of the service's running containers, according to the host's Docker. */
  containers(service: string, host: string): Promise<readonly number[]>;
  /** Throws while a voter, a host or the leader is missing. */
  checkWhole(): Promise<void>;
}

export interface Updater extends Contender {
  /** The instances that a proxy would currently route requests to. */
  served(service: string, at: string): Promise<readonly Served[]>;
  /** Starts a rolling update to a new environment: one instance at a time, start-first, a second apart. */
  update(service: string, at: string): Promise<void>;
  /** Counts the updated instances that are serving. */
  renewed(service: string, at: string): Promise<number>;
}

/** The delay from a new instance serving to the next replacement, for all contenders. */
export const updateDelayMs = 1_000;
/** The timeout before a create request is retried, for all contenders. */
export const desireMs = 2_000;
export const newEnvironment = { name: 'COLOUR', value: 'blue' } as const;

const pollMs = 50;
const deadlineMs = 120_000;

/**
 * Polls every 50 ms until `isSo` is true, and returns `performance.now()`. Errors count as false. Throws after two
 * minutes with the last error.
 */
export async function when(what: string, isSo: () => Promise<boolean>): Promise<number> {
  const giveUpAt = performance.now() + deadlineMs;
  let reason: unknown = 'no';
  while (performance.now() < giveUpAt) {
    try {
      if (await isSo()) return performance.now();
    } catch (error) {
      reason = error;
    }
    await systemClock.sleep(pollMs, new AbortController().signal);
  }
  throw new Error(`not within ${deadlineMs / 1_000} s: ${what}: ${String(reason)}`, { cause: reason });
}

/** Like `when`, but retries `act` until it succeeds. */
export const insist = (what: string, act: () => Promise<void>): Promise<number> =>
  when(what, async () => {
    await act();
    return true;
  });

export const whenWhole = (contenders: readonly Contender[]): Promise<unknown> =>
  Promise.all(
    contenders.map((contender) => insist(`${contender.name} is whole`, () => contender.checkWhole())),
  );

/** Whether a web server responds successfully at this address and port. */
export async function answers(address: string, port: number): Promise<boolean> {
  try {
    const response = await fetch(`http://${address}:${port}/`, { signal: AbortSignal.timeout(1_000) });
    await response.arrayBuffer();
    return response.ok;
  } catch {
    return false;
  }
}
