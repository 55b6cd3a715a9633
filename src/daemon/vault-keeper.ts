/** Distributes the secrets encryption keys to new servers, and re-encrypts all values after a key rotation. */
import type { Clock } from '../base/clock.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import { idOfKey, keyIdIn, openValue, sealValue } from '../base/node/sealing.ts';
import type { Bbs } from '../store/bbs.ts';
import { sealedPrefix } from '../store/core/keys.ts';
import type { Replica } from '../store/replica.ts';
import type { ServerVault } from './vault.ts';

interface Keeping {
  readonly vault: ServerVault;
  readonly bbs: Bbs;
  readonly replica: Replica;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
}

const pace = { everyMs: 60_000, debounceMs: 0, maxDelayMs: 0 };

export async function keepVault(keeping: Keeping, signal: AbortSignal): Promise<void> {
  const { vault, replica, clock } = keeping;
  /** The values are read only while there may be work: after a start, and after the keys have changed. */
  let work = { keys: '', until: 0, isDone: false };
  const pass = async (): Promise<void> => {
    const { key, keys } = await vault.settle({ signal });
    if (key === undefined || keys.size === 1) return;
    const now = clock.monotonic();
    const ids = [idOfKey(key), ...keys.keys()].join();
    // A request that began before the change can still write with the old key.
    if (ids !== work.keys) work = { keys: ids, until: now + pace.everyMs, isDone: false };
    if (!work.isDone) work.isDone = (await sealAgain(keeping, key, keys, signal)) && now >= work.until;
  };
  const loop = startLoop({ ...keeping, ...pace, name: 'vault', signal, pass });
  const unsubscribe = replica.subscribe((touched) => {
    if (touched.all || touched.servers || touched.trust) loop.wake();
  });
  await loop.done;
  unsubscribe();
}

/**
 * Re-encrypts values with the newest key, and returns false if any write conflicted. Never overwrites a newer value or
 * revives a deleted one.
 */
async function sealAgain(
  { bbs, log }: Keeping,
  newest: string,
  keys: ReadonlyMap<string, string>,
  signal: AbortSignal,
): Promise<boolean> {
  let isWhole = true;
  let values = 0;
  for (const { key, value, revision } of (await bbs.list(sealedPrefix, { signal })).records) {
    const old = keys.get(keyIdIn(value) ?? '');
    const opened = old === undefined || old === newest ? undefined : openValue(old, key, value);
    if (opened === undefined) continue;
    const puts = [{ key, value: sealValue(newest, key, opened) }];
    const [outcome] = await bbs.commit([{ compare: [{ key, revision }], puts }], { signal });
    if (outcome?.committed) values += 1;
    else isWhole = false;
  }
  if (values > 0) log.info('vault.encrypted_again', { values });
  return isWhole;
}
