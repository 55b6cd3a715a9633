/** Uninstalls Skep over SSH, for `skep host rm`. */
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Reached } from './reach.ts';

const uninstallDeadlineMs = 15 * 60_000;

/** Also removes the release signing key, which must not stay on a removed host. */
const uninstall = `
root=\${SKEP_INSTALL_ROOT:-}
rm -f "$root/etc/skep/release-key.pem"
for script in "$root/opt/skep/current/install.sh" "$root/var/lib/skep-install/install.sh"; do
  if [ -f "$script" ]; then exec sh "$script" --uninstall --no-drain --yes </dev/null; fi
done
echo 'this host was not set up with install.sh, so uninstall Skep manually' >&2
exit 1`;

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
