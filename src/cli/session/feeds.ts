/** Handles server outages during feeds and long-running calls. */

import { pause } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CallLimits } from '../../client/client.ts';
import type { Retry } from '../../client/retry.ts';
import { formatDuration } from '../core/format.ts';
import type { Cli } from './cli.ts';

export const retryOptionsOf = ({ client, signal, io, note }: Cli): Retry => ({
  client,
  signal,
  clock: io.clock,
  note,
});

// How often to ping the server during a call that may take minutes. This detects a hung server within seconds and shows
// the operator that work is in progress.

const askEveryMs = 5_000;
/** Grace period after the client switches servers, since the original server may only be busy. */
const slowServerMs = 15_000;

/**
 * Throws `Unavailable` if the server stops responding, in which case the outcome is unknown.
 * @param doing the progress message, such as `Making the backup`
 */
export async function whileServerResponds<T>(
  cli: Pick<Cli, 'client' | 'note' | 'signal'> & { readonly io: Pick<Cli['io'], 'clock'> },
  doing: string,
  work: (limits: Pick<CallLimits, 'signal'>) => Promise<T>,
): Promise<T> {
  const { client, signal, io, note } = cli;
  const ended = new AbortController();
  const since = io.clock.monotonic();
  const ask = async (): Promise<void> => {
    while (await pause(io.clock, askEveryMs, ended.signal)) {
      const { address } = client;
      await client.call('version', {}, { signal: ended.signal });
      // The client may have moved on to another server, but the first one does the work.
      if (client.address !== address) {
        await io.clock.sleep(slowServerMs, ended.signal);
        throw new SkepError('Unavailable', `${address} has stopped responding`);
      }
      note(`${doing}: ${formatDuration(io.clock.monotonic() - since)} so far.`);
    }
  };
  const asking = ask().catch((error: unknown) => ended.abort(error));
  try {
    return await work({ signal: AbortSignal.any([signal, ended.signal]) });
  } finally {
    ended.abort();
    await asking;
  }
}
