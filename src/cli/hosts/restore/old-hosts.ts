/** A firewall usually hides a live cluster's API port, but not SSH or HTTPS. */
import { SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';
import { isLoopback, splitPort, withPort } from '../../../model/address.ts';
import type { Visited } from '../members.ts';
import type { Backups } from './ports.ts';

const ports = [22, 443];

/**
 * Probes the old hosts from a new one, which may have no tools installed but may reach networks that this machine
 * cannot.
 */
const probeScript = (hosts: readonly string[]): string =>
  `for host in ${hosts.map(shellWord).join(' ')}; do for port in ${ports.join(' ')}; do
timeout 3 bash -c 'true <"/dev/tcp/$1/$2" && echo "$1"' probe "$host" "$port" 2>/dev/null &
done; done; wait`;

/** A new host with an old address was reinstalled: the restore has checked that it is in no cluster. */
export async function refuseRunningHosts(
  backups: Pick<Backups, 'listening'>,
  servers: readonly string[],
  hosts: readonly Visited[],
): Promise<void> {
  const own = hosts.flatMap(({ destination, facts }) => [
    ...facts.addresses,
    destination.replace(/^.*@/, ''),
  ]);
  const old = [...new Set(servers.flatMap((server) => splitPort(server)?.host ?? []))].filter(
    (host) => !own.includes(host) && !isLoopback(host),
  );
  if (old.length === 0) return;

  const [fromHere, fromHost] = await Promise.all([
    backups.listening(old.flatMap((host) => ports.map((port) => withPort(host, port)))),
    hosts[0]?.remote.run(probeScript(old)),
  ]);
  const running = old.filter(
    (host) =>
      fromHere.some((address) => splitPort(address)?.host === host) ||
      fromHost?.stdout.split('\n').includes(host),
  );
  if (running.length === 0) return;

  throw new SkepError(
    'ResourceConflict',
    `the old cluster may still be running behind a firewall: SSH or HTTPS is responding at ${running.join(', ')}, so nothing was restored`,
    {
      hint: 'to test a restore while the cluster is running, add --drill. Otherwise, power off the old hosts. If they were reinstalled or their addresses were reassigned, add --old-hosts-gone',
    },
  );
}
