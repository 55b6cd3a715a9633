/** Polling helpers for `skep host reboot` and `skep host rm`. */

import { SkepError } from '../../base/core/errors.ts';
import { someLines, someOf } from '../../base/core/text.ts';
import { formatDuration } from '../core/format.ts';
import { parseDurationMs } from '../core/quantity.ts';
import { Option } from '../parsing/command.ts';
import type { WaitFlags } from '../parsing/flags.ts';
import { follow, whenChanged } from '../progress/follow.ts';
import type { Cli } from '../session/cli.ts';

const pollMs = 1_000;

export const timeoutOption = (): Option =>
  new Option('--timeout <duration>', 'how long to wait for each step, such as 90s or 3h').argParser((text) =>
    parseDurationMs('--timeout', text),
  );

interface Wait {
  readonly host: string;
  /** Follows the host's name in the timeout message, such as `is still draining`. */
  readonly late: string;
  /** Overridden by `--timeout`. */
  readonly limitMs: number;
  readonly hint: string;
}

/** Polls until nothing is left to wait for. Servers may restart in the meantime, so transient errors are retried. */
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
  // Suppress the generic Ctrl-C message, since the caller prints a more specific one.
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

/** Lists server health problems. */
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
