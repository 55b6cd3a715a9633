/** The SSH part of `skep host rm`: identifies the host behind a login and uninstalls Skep there. */
import { X509Certificate } from 'node:crypto';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Cli } from '../cli.ts';
import { type ExpectedHost, wrongHost } from './core/wrong-host.ts';
import { loginsOf } from './logins.ts';
import { openRemote, type Remote } from './ssh.ts';

const uninstallDeadlineMs = 15 * 60_000;

/** Identifies the host. It also works after an uninstall, which keeps settings and data. */
const whoIsThis = `
root=\${SKEP_INSTALL_ROOT:-}
setting() { sed -n "s/^$1:[[:space:]]*[\\"']\\{0,1\\}\\([^\\"'#[:space:]]*\\).*/\\1/p" "$root/etc/skep/agent.yaml" 2>/dev/null | head -n 1; }
data=$(setting dataDir)
data=\${data:-$root/var/lib/skep}
echo "$(setting name)"
echo "$(sed -n 's/.*"clusterId": *"\\([^"]*\\)".*/\\1/p' "$data/cluster.json" "$data/pki/host.json" 2>/dev/null | head -n 1)"
sed -n 's/.*"cluster":{[^}]*"certificate":"\\([^"]*\\)".*/\\1/p' "$data/pki/host.json" 2>/dev/null || true`;

/** Also removes the release signing key, which must not stay on a removed host. */
const uninstall = `
root=\${SKEP_INSTALL_ROOT:-}
rm -f "$root/etc/skep/release-key.pem"
for script in "$root/opt/skep/current/install.sh" "$root/var/lib/skep-install/install.sh"; do
  if [ -f "$script" ]; then exec sh "$script" --uninstall --no-drain --yes </dev/null; fi
done
echo 'this host was not set up with install.sh, so uninstall Skep manually' >&2
exit 1`;

export interface Reached {
  /** The host's name in the cluster. */
  readonly name: string;
  readonly remote: Remote;
}

/** Throws unless the login reaches the intended host of this cluster. */
export async function reachHost(cli: Cli, given: string, known: ExpectedHost): Promise<Reached> {
  const destination = loginsOf(cli.io, known.clusterId).get(given) ?? given;
  const remote = await openRemote(cli, destination).catch((error: unknown) => {
    if (!(error instanceof SkepError) || cli.signal.aborted) throw error;
    const other =
      "Specify another SSH destination with 'skep host rm USER@ADDRESS'. If the host is permanently gone, run: skep host rm NAME --no-uninstall";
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
      {
        hint: "specify the correct SSH destination with 'skep host rm USER@ADDRESS', or skip uninstalling with 'skep host rm NAME --no-uninstall'",
      },
    );
  } catch (error) {
    remote.close();
    throw error;
  }
}

export async function uninstallFrom({ name, remote }: Reached): Promise<void> {
  await remote.must(uninstall, { deadlineMs: uninstallDeadlineMs }).catch((error: unknown) => {
    const code =
      error instanceof SkepError && error.code !== 'Internal' ? error.code : 'InvalidStateTransition';
    throw new SkepError(
      code,
      `${name} was removed from the cluster, but Skep could not be uninstalled: ${messageOf(error)}`,
      {
        cause: error,
      },
    );
  });
}
