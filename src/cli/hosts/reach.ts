/** Opens a root shell on a host of the cluster, and checks that it is the intended one. */
import { X509Certificate } from 'node:crypto';
import type { Status } from '../../api/status/status-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import { readText } from '../../base/read-text.ts';
import { allHosts } from '../../client/pages.ts';
import type { Cli } from '../session/cli.ts';
import { openLocal, openRemote, type Remote } from '../ssh/ssh.ts';
import { type ExpectedHost, wrongHost } from './core/wrong-host.ts';
import { loginsOf } from './logins.ts';
import { unless } from './remove-steps.ts';

const configPath = '/etc/skep/agent.yaml';

/** Identifies the host. It also works after an uninstall, which keeps settings and data. */
const whoIsThis = `
root=\${SKEP_INSTALL_ROOT:-}
setting() { sed -n "s/^$1:[[:space:]]*[\\"']\\{0,1\\}\\([^\\"'#[:space:]]*\\).*/\\1/p" "$root/etc/skep/agent.yaml" 2>/dev/null | head -n 1; }
data=$(setting dataDir)
data=\${data:-$root/var/lib/skep}
echo "$(setting name)"
echo "$(sed -n 's/.*"clusterId": *"\\([^"]*\\)".*/\\1/p' "$data/cluster.json" "$data/pki/host.json" 2>/dev/null | head -n 1)"
sed -n 's/.*"cluster":{[^}]*"certificate":"\\([^"]*\\)".*/\\1/p' "$data/pki/host.json" 2>/dev/null || true`;

export interface Reached {
  /** The host's name in the cluster. */
  readonly name: string;
  readonly remote: Remote;
}

/** Throws unless the login reaches the intended host of this cluster. */
export function reachHost(cli: Cli, given: string, known: ExpectedHost, hint: string): Promise<Reached> {
  const { names } = known;
  const isTypo = !names.includes(given) && !given.includes('@') && didYouMean(given, names) !== undefined;
  return logIn(cli, given, known, hint).catch((error: unknown) => {
    throw isTypo ? noSuchHost(given, names) : error;
  });
}

async function logIn(cli: Cli, given: string, known: ExpectedHost, other: string): Promise<Reached> {
  const destination = loginsOf(cli.io, known.clusterId).get(given) ?? given;
  const remote = await openRemote(cli, destination).catch((error: unknown) => {
    if (!(error instanceof SkepError) || cli.signal.aborted) throw error;
    const hint = error.hint === undefined ? other : `${error.hint}. ${other}`;
    throw new SkepError(error.code, `ssh ${destination}: ${error.message}; nothing was changed`, { hint });
  });
  try {
    const [name = '', cluster = '', pem = ''] = (await remote.must(whoIsThis)).split('\n');
    const serial = pem === '' ? undefined : new X509Certificate(pem.replaceAll('\\n', '\n')).serialNumber;
    const wrong = wrongHost({ name, cluster, serial }, given, known);
    if (wrong === undefined) return { name, remote };
    throw new SkepError(
      'InvalidStateTransition',
      `ssh ${destination} connects to ${wrong}; nothing was changed`,
      { hint: other },
    );
  } catch (error) {
    remote.close();
    throw error;
  }
}

/** Returns undefined unless the command runs on that host, against its own agent. */
export async function reachLocalHost(cli: Cli, name: string): Promise<Reached | undefined> {
  if (!('socketPath' in cli.address) || !cli.io.exists(configPath)) return undefined;

  const own = /^name:\s*["']?([\w.-]+)/m.exec(readText(configPath, cli.io.readBytes))?.[1];
  return own === name ? { name, remote: await openLocal(cli) } : undefined;
}

export async function expectedHosts(cli: Cli, status: Status): Promise<ExpectedHost> {
  const { client, signal } = cli;

  // This also rejects viewers before any SSH prompt. A cluster without TLS has no certificates.
  const certificates = await client.call('listCertificates', {}, { signal }).catch(unless('InvalidRequest'));
  const trusted = (certificates?.rows ?? []).filter(
    ({ roles, revokedAt }) => (roles.includes('cell') || roles.includes('server')) && revokedAt === undefined,
  );
  return { clusterId: status.clusterId, names: await hostNames(cli, status, trusted), trusted };
}

async function hostNames(
  { client, signal }: Cli,
  { servers }: Status,
  trusted: ExpectedHost['trusted'],
): Promise<string[]> {
  const cells = await allHosts({ client, signal });
  const { lost = [] } = await client.call('listCells', { query: { limit: 1 } }, { signal });
  const cellIds = [...cells.map(({ presence }) => presence), ...lost].map(({ cellId }) => cellId);
  return [
    ...new Set([...cellIds, ...servers.map(({ server }) => server), ...trusted.map(({ name }) => name)]),
  ].sort();
}

export const noSuchHost = (given: string, names: readonly string[]): SkepError =>
  new SkepError('ResourceNotFound', `host ${JSON.stringify(given)} not found`, {
    hint: didYouMean(given, names) ?? "list hosts with 'skep hosts' and 'skep server ls'",
  });
