/** The checks and the backup that precede an etcd upgrade. */
import type { ServerRow } from '../../api/auth/server-shapes.ts';
import { invalidState, messageOf } from '../../base/core/errors.ts';
import { isTestedUpgrade, minorOf, testedUpgrades } from '../../model/etcd-version.ts';
import { uncheckedText } from '../../model/quorum.ts';
import { backupScript } from '../hosts/core/scripts.ts';
import type { Visited } from '../hosts/members.ts';
import type { Cli } from '../session/cli.ts';

const backupTimeoutMs = 10 * 60_000;

/**
 * The servers that do not run the minor version `target` yet.
 * @param cells the hosts that can receive a release
 * @throws unless the cluster is healthy and each of them is one tested step away
 */
export function pendingServers(
  rows: readonly ServerRow[],
  cells: readonly string[],
  target: string,
): string[] {
  const unhealthy = rows.find(
    ({ role, isReachable, isBehind, unreachablePeers }) =>
      role !== 'voter' || !isReachable || isBehind === true || unreachablePeers !== undefined,
  );
  if (unhealthy !== undefined)
    throw invalidState(
      `server ${unhealthy.server} is not healthy`,
      'fix the server before upgrading etcd. For details: skep status',
    );

  const unchecked = uncheckedText(rows);
  if (unchecked !== undefined)
    throw invalidState(
      unchecked,
      'make sure that the agent is running and up to date on every server, then try again',
    );

  return rows.flatMap(({ server, etcdVersion }) => {
    if (etcdVersion === undefined)
      throw invalidState(
        `the etcd version of server ${server} is unknown`,
        'check that it is up: skep server ls',
      );
    if (minorOf(etcdVersion) === target) return [];

    if (!isTestedUpgrade(etcdVersion, target)) {
      throw invalidState(
        `server ${server} runs etcd ${etcdVersion}, which Skep cannot upgrade to ${target}`,
        `supported upgrades: ${[...testedUpgrades].map((step) => step.join(' to ')).join(', ')}`,
      );
    }
    if (!cells.includes(server)) {
      throw invalidState(
        `server ${server} cannot receive the release: its agent is down or has cell.enabled set to false`,
        'check /etc/skep/agent.yaml on that host, then run: systemctl restart skep',
      );
    }
    return [server];
  });
}

/** Rejects hosts whose `etcdBinary` has another version, since they ignore the etcd in the release. */
export function refuseOverrides(hosts: readonly Visited[], versions: readonly string[]): void {
  const host = hosts.find(({ facts }) => facts.etcdBinary !== '' && !versions.includes(facts.etcd));
  if (host === undefined) return;

  throw invalidState(
    `${host.destination} sets etcdBinary to ${host.facts.etcdBinary}, which overrides --etcd`,
    'remove etcdBinary from its /etc/skep/agent.yaml, then run this command again',
  );
}

/** Saves a verified backup on each server, outside the directory that retention prunes. */
export async function backUpServers(cli: Cli, servers: readonly Visited[], target: string): Promise<void> {
  if (servers.length === 0)
    throw invalidState(
      'no server is reachable over SSH to take the backup',
      'specify a server with --via USER@HOST',
    );

  const timestamp = new Date(cli.io.clock.now()).toISOString().slice(0, 19).replaceAll(':', '');
  const script = backupScript(`before-etcd-${target}-${timestamp}Z.skep-backup`);
  for (const { destination, remote } of servers) {
    const path = await remote.must(script, { deadlineMs: backupTimeoutMs }).catch((error: unknown) => {
      cli.signal.throwIfAborted();
      throw invalidState(
        `the backup on ${destination} failed, so etcd was not upgraded: ${messageOf(error)}`,
        'fix the cause, then run this command again',
      );
    });
    cli.note(`Saved a backup on ${destination}: ${path.trim()}`);
  }
}
