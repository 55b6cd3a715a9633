/** The fence and its state file, which the agent shares with `skep unfence` and `skep doctor`. */

import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { namesOf } from '../agent/failover/fence.ts';
import { fencedInstances, type SavedFailover, savedFailoverSchema } from '../agent/failover/ports.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { writeDurably, writeDurablySync } from '../base/durable.ts';
import { readJsonFile } from '../base/json-file.ts';
import { type Log, silentLog } from '../base/log.ts';
import { type FenceTable, fenceText } from '../router/core/fence.ts';
import { applyFilters } from '../router/kernel/fence-filters.ts';
import { runTool } from '../router/kernel/program.ts';

const toolTimeoutMs = 10_000;
/** packaging/network.sh reloads fences from here. A tmpfs works while the data disk is full, and is empty after a reboot. */
const savedFences = '/run/skep/fences';

const statePath = (dataDir: string): string => join(dataDir, 'failover.json');
const liftPath = (dataDir: string): string => join(dataDir, 'unfence');

/** Without a readable file, the agent creates new keys, and the leader pairs its volumes again. */
function readState(dataDir: string): SavedFailover | undefined {
  return readJsonFile(savedFailoverSchema, statePath(dataDir));
}

export const failoverFiles = (dataDir: string) => ({
  load: () => readState(dataDir),
  save: (state: SavedFailover) => writeDurably(statePath(dataDir), JSON.stringify(state)),
  takeLiftRequest(): boolean {
    if (!existsSync(liftPath(dataDir))) return false;
    try {
      rmSync(liftPath(dataDir));
      return true;
    } catch {
      // Ignores a request that cannot be deleted, since it would lift every later fence.
      return false;
    }
  },
});

/** Saves the rules of a closed fence, or deletes those of an open one. */
function saveFence(addresses: readonly string[], table: string): void {
  const path = join(savedFences, `${table}.nft`);
  if (addresses.length === 0) return rmSync(path, { force: true });

  try {
    mkdirSync(savedFences, { recursive: true });
    writeDurablySync(path, fenceText(addresses, table), { draft: `${path}.${process.pid}` });
  } catch {
    // The fence must close regardless. The agent reapplies it every few seconds, which retries the save.
  }
}

/** A closed fence is reapplied constantly, so each distinct failure is logged once. */
let lastFilterFailure = '';

/** Applies the fence even while the agent shuts down, so that it is never left half applied. */
export async function applyFence(
  addresses: readonly string[],
  table: FenceTable = 'skep-fence',
  log: Log = silentLog,
): Promise<void> {
  saveFence(addresses, table);

  const run = { signal: new AbortController().signal, deadlineMs: toolTimeoutMs };
  await runTool('nft', ['-f', '-'], { ...run, input: fenceText(addresses, table) });

  await applyFilters(addresses, table, join(savedFences, `${table}.tc`), run).catch((error: unknown) => {
    // nftables is enough to close a fence, but it is open only once the filters are gone too.
    if (addresses.length === 0) throw error;

    const reason = messageOf(error);
    if (reason !== lastFilterFailure) log.warn('failover.filters_failed', { reason });
    lastFilterFailure = reason;
  });
}

/** The names of the services that are fenced on this host, or an empty string. */
export function fencedServices(dataDir: string): string {
  const state = readState(dataDir);
  return state === undefined ? '' : namesOf(fencedInstances(state));
}

/** Lifts the fence, with or without a running agent. Returns the names of the services that were fenced. */
export async function liftFence(
  dataDir: string,
  confirm: (services: string) => Promise<void>,
): Promise<string> {
  if (process.getuid?.() !== 0)
    throw new SkepError('InvalidRequest', 'only root can lift a fence', {
      hint: 'run the command with sudo',
    });

  const { homes = [], instances = [] } = readState(dataDir) ?? {};
  const replaced = fencedInstances({
    homes: homes.filter(({ isReplaced, isBlocked }) => isReplaced || isBlocked),
    instances,
  });
  const liftable = fencedInstances({ homes, instances }).filter((one) => !replaced.includes(one));
  if (liftable.length === 0 && replaced.length > 0)
    throw new SkepError(
      'InvalidStateTransition',
      `${namesOf(replaced)} already failed over to another host, or is about to`,
      {
        hint: 'to see where the data is now: skep volumes',
      },
    );
  if (liftable.length === 0) return '';

  await confirm(namesOf(liftable));
  await writeDurably(liftPath(dataDir), '');
  await applyFence(replaced.flatMap(({ address }) => address || []));
  return namesOf(liftable);
}
