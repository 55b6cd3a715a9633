/** The loop that passes the keys of the secrets on to new servers, and encrypts all values again after a new key. */
import type { Clock } from '../base/clock.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import type { Replica } from '../store/replica.ts';
import type { ServerVault } from './vault.ts';

interface Keeping {
  readonly vault: ServerVault;
  readonly replica: Replica;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
}

export async function keepVault(keeping: Keeping, signal: AbortSignal): Promise<void> {
  const { vault, replica } = keeping;
  const pass = async (): Promise<void> => {
    await vault.settle({ signal });
  };
  const loop = startLoop({
    ...keeping,
    name: 'vault',
    signal,
    everyMs: 60_000,
    debounceMs: 0,
    maxDelayMs: 0,
    pass,
  });
  const unsubscribe = replica.subscribe((touched) => {
    if (touched.all || touched.servers || touched.trust) loop.wake();
  });
  await loop.done;
  unsubscribe();
}
