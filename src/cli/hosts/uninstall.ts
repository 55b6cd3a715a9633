/** The part of `skep host rm` that needs SSH: finds out which host a login leads to, and uninstalls Skep there. */
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Cli } from '../cli.ts';
import { loginsOf } from './logins.ts';
import { openRemote, type Remote } from './ssh.ts';

const uninstallDeadlineMs = 15 * 60_000;

/** Settings and data outlast an uninstall, so this also works afterwards. */
const whoIsThis = `
root=\${SKEP_INSTALL_ROOT:-}
setting() { sed -n "s/^$1:[[:space:]]*[\\"']\\{0,1\\}\\([^\\"'#[:space:]]*\\).*/\\1/p" "$root/etc/skep/agent.yaml" 2>/dev/null | head -n 1; }
data=$(setting dataDir)
data=\${data:-$root/var/lib/skep}
echo "$(setting name)"
sed -n 's/.*"clusterId": *"\\([^"]*\\)".*/\\1/p' "$data/cluster.json" "$data/pki/host.json" 2>/dev/null | head -n 1`;

/** The key that signs upgrades must not stay on a host that has left. */
const uninstall = `
root=\${SKEP_INSTALL_ROOT:-}
rm -f "$root/etc/skep/release-key.pem"
for script in "$root/opt/skep/current/install.sh" "$root/var/lib/skep-install/install.sh"; do
  if [ -f "$script" ]; then exec sh "$script" --uninstall --no-drain --yes </dev/null; fi
done
echo 'install.sh has not set up this host, so remove Skep there yourself' >&2
exit 1`;

export interface Reached {
  /** Its name in the cluster. */
  readonly name: string;
  readonly remote: Remote;
}

/**
 * Throws unless the login leads to a host of this cluster, and to the one that was meant.
 * @param names of the cluster's hosts
 */
export async function reachHost(
  cli: Cli,
  given: string,
  clusterId: string,
  names: readonly string[],
): Promise<Reached> {
  const destination = loginsOf(cli.io, clusterId).get(given) ?? given;
  const remote = await openRemote(cli, destination).catch((error: unknown) => {
    if (!(error instanceof SkepError) || cli.signal.aborted) throw error;
    const other = `Name another login with skep host rm USER@ADDRESS. If the host is gone for good: skep host rm NAME --no-uninstall`;
    const hint = error.hint === undefined ? other : `${error.hint}. ${other}`;
    throw new SkepError(error.code, `ssh ${destination}: ${error.message}; nothing was changed`, { hint });
  });
  try {
    const [name = '', cluster = ''] = (await remote.must(whoIsThis)).split('\n');
    const wrong = wrongHost({ name, cluster }, names.includes(given) ? given : name, clusterId);
    if (wrong === undefined) return { name, remote };
    throw new SkepError(
      'InvalidStateTransition',
      `ssh ${destination} reaches ${wrong}; nothing was changed`,
      {
        hint: 'name the right login with skep host rm USER@ADDRESS, or leave Skep on the host with skep host rm NAME --no-uninstall',
      },
    );
  } catch (error) {
    remote.close();
    throw error;
  }
}

function wrongHost(
  found: { name: string; cluster: string },
  meant: string,
  clusterId: string,
): string | undefined {
  if (found.name === '' || found.cluster === '') return 'a host that is in no cluster';
  if (found.cluster !== clusterId) return `${found.name} of another cluster`;
  return found.name === meant ? undefined : `${found.name}, and not ${meant}`;
}

export async function uninstallFrom({ name, remote }: Reached): Promise<void> {
  await remote.must(uninstall, { deadlineMs: uninstallDeadlineMs }).catch((error: unknown) => {
    const code =
      error instanceof SkepError && error.code !== 'Internal' ? error.code : 'InvalidStateTransition';
    throw new SkepError(
      code,
      `${name} has left the cluster, but Skep is still installed there: ${messageOf(error)}`,
      {
        cause: error,
      },
    );
  });
}
