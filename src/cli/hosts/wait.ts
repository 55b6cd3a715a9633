/** The waits of `skep host reboot` and `skep host rm`. */

import { SkepError } from '../../base/core/errors.ts';
import { someLines, someOf } from '../../base/core/text.ts';
import type { Cli } from '../cli.ts';
import { Option } from '../command.ts';
import { formatDuration } from '../core/format.ts';
import { parseDurationMs } from '../core/quantity.ts';
import type { WaitFlags } from '../flags.ts';
import { follow, whenChanged } from '../follow.ts';

const pollMs = 1_000;

export const timeoutOption = (): Option =>
  new Option('--timeout <duration>', 'how long to wait for each step, such as 90s or 3h').argParser((text) =>
    parseDurationMs('--timeout', text),
  );

interface Wait {
  readonly host: string;
  /** Follows the host's name at the time-out: `is not empty`. */
  readonly late: string;
  /** `--timeout` replaces it. */
  readonly limitMs: number;
  readonly hint: string;
}

/** Asks until nothing is left to wait for. Servers come and go meanwhile, so their silence only means "not yet". */
export async function untilNothingLeft(
  cli: Cli,
  wait: Wait,
  look: () => Promise<readonly string[]>,
): Promise<void> {
  const { host, late, hint } = wait;
  const limitMs = (cli.flags as Partial<WaitFlags>).timeout ?? wait.limitMs;
  const ask = () =>
    look().catch((error: unknown) => {
      if (cli.signal.aborted || !(error instanceof SkepError)) throw error;
      if (error.retryable || error.code === 'Timeout') return [error.message];
      throw error;
    });
  // The caller knows better what goes on after Ctrl-C.
  await follow(
    { ...cli, warn: () => undefined },
    {
      what: `the operation on ${host}`,
      howToWatch: 'skep status',
      everyMs: pollMs,
      ask,
      isDone(left, waitedMs) {
        if (left.length === 0 || waitedMs < limitMs) return left.length === 0;
        const message = `${host} ${late} after ${formatDuration(limitMs)}: ${someOf(left, 5, ';')}`;
        throw new SkepError('Timeout', message, { hint });
      },
      lines: (left) => someLines(left, 8).map((text) => `${host}: ${text}`),
      news: whenChanged((left) => (left.length === 0 ? '' : `${host}: ${someOf(left, 3, ';')}`)),
    },
  );
}

/** What is not well with the servers. */
export async function serverLacks(
  { client, signal }: Cli,
  except: readonly string[] = [],
): Promise<string[]> {
  const { leader, servers, stale } = await client.call('status', {}, { signal });
  return [
    ...(stale === '' ? [] : [stale]),
    ...(leader === undefined ? ['the cluster has no leader'] : []),
    ...servers.flatMap(({ server, health, agentProblem }) => {
      if (except.includes(server)) return [];
      if (health === 'learner') return `server ${server} has not caught up with the cluster state`;
      if (health === 'unknown') return `server ${server} is not a voting member`;
      return agentProblem === undefined ? [] : `the agent on server ${server} is not responding`;
    }),
  ];
}
