/** The last step of `skep host add`: saves the SSH logins and the context, then tests the context. */
import { shellWord } from '../../base/core/text.ts';
import type { Cli } from '../session/cli.ts';
import type { Remote } from '../ssh/ssh.ts';
import type { HostPlan } from './core/plan.ts';
import { patiently } from './install.ts';
import { rememberLogins } from './logins.ts';
import { statusOf } from './members.ts';
import { saveAndTestContext, saveContext } from './save-context.ts';

/** Returns whether this machine can reach the cluster. */
export async function finish(
  cli: Cli,
  server: Remote,
  done: readonly HostPlan[],
  contextName: string | undefined,
): Promise<boolean> {
  const status = await patiently(cli, cli.note, () => statusOf(server));
  rememberLogins(
    cli.io,
    status.clusterId,
    done.map(({ name, destination }) => [name, destination] as const),
  );
  const local =
    'socketPath' in cli.address
      ? await cli.client.call('status', {}, { signal: cli.signal }).catch(() => undefined)
      : undefined;
  if (local?.clusterId === status.clusterId) return true;
  const saved = await patiently(cli, cli.note, () => saveContext(cli, server, status, contextName, done));
  const why = await saveAndTestContext(cli, saved, server, status);
  if (why === undefined) return true;
  cli.warn(
    `skep: the cluster is running, but context ${saved.name} cannot connect from this machine: ${why}`,
  );
  cli.warn(
    `  hint: allow this machine to reach port 7400 on a server, or run commands there: ssh -t ${shellWord(server.destination)} skep`,
  );
  return false;
}
