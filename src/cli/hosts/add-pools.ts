/** Creates storage pools on the hosts that `skep host add` has installed. */
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { formatBytes, shellWord } from '../../base/core/text.ts';
import { loopFileCost, type PoolRequest } from '../../model/storage-pool.ts';
import type { Cli } from '../session/cli.ts';
import type { Remote } from '../ssh/ssh.ts';
import { type HostPlan, isNew } from './core/plan.ts';
import type { Visits } from './members.ts';
import { awaitArrival } from './set-up.ts';
import { flagsOf } from './storage-flags.ts';
import { applyStorage } from './storage-step.ts';

const commandFor = ({ name }: HostPlan, request: PoolRequest): string =>
  ['skep', 'host', 'storage', name, ...flagsOf(request)].map(shellWord).join(' ');

/** Existing hosts are skipped, because moving their volumes causes downtime that needs its own plan. */
export function poolLines(hosts: readonly HostPlan[], request: PoolRequest): string[] {
  const pool =
    'device' in request
      ? `On each new host, ${request.device} will be formatted as an XFS pool for volumes, if it is empty and unused.`
      : `Each new host gets an XFS pool of ${formatBytes(request.bytes)} for volumes, ${loopFileCost}.`;
  const skipped = hosts
    .filter((host) => !isNew(host))
    .map(
      (host) =>
        `${host.name} is already installed, so its storage is unchanged. To change it: ${commandFor(host, request)}`,
    );
  return hosts.some(isNew) ? [pool, ...skipped] : skipped;
}

/** Handles one host at a time, since each restarts its agent. Returns whether all pools were created. */
export async function addPools(
  cli: Cli,
  visits: Visits,
  server: Remote,
  hosts: readonly HostPlan[],
  request: PoolRequest,
): Promise<boolean> {
  let isComplete = true;

  for (const host of hosts.filter(isNew)) {
    try {
      const { remote } = await visits.visit(host.destination);
      await applyStorage(cli, { name: host.name, remote }, request);
      await awaitArrival(cli, { server: host.role === 'both' ? remote : server }, host, () => undefined);
    } catch (error) {
      cli.signal.throwIfAborted();
      isComplete = false;
      cli.warn(`skep: ${messageOf(error)}`);
      if (error instanceof SkepError && error.hint !== undefined) cli.warn(`  hint: ${error.hint}`);
      cli.warn(
        `${host.name} is in the cluster, but its pool is not ready. To retry: ${commandFor(host, request)}`,
      );
    }
  }
  return isComplete;
}
