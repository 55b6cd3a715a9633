/** Keeps the upgrade signing key in the cluster as its original hosts are replaced. */
import type { Cli } from '../session/cli.ts';
import type { Remote } from '../ssh/ssh.ts';
import { parseFacts } from './core/facts.ts';
import { factsScript } from './core/scripts.ts';
import { fromAny, pinnedKeyOn, serverLogins, withVisits, writeKey } from './members.ts';

/**
 * If this host stores the key, ensures that another server has a copy.
 * @throws Unavailable if the key cannot be copied to any server
 */
export async function handOverKey(cli: Cli, remote: Remote): Promise<void> {
  const { destination } = remote;
  const facts = parseFacts(await remote.must(factsScript));
  const key = await pinnedKeyOn({ destination, remote, facts });
  if (key === undefined) return;
  const user = /^(?:ssh:\/\/)?(.*@)/.exec(destination)?.[1] ?? '';
  const logins = await serverLogins(cli, facts.cluster, user);
  await withVisits(cli, (visits) =>
    fromAny(cli, visits, {
      clusterId: facts.cluster,
      destinations: logins.filter((other) => other !== destination),
      none: `${facts.name} stores the upgrade signing key, which could not be copied to another server over SSH`,
      hint: 'nothing was changed. First register the SSH destination of another server: skep host add USER@SERVER',
      async ask(other) {
        if (other.facts.name === facts.name) throw new Error('this is the host being removed');
        if ((await pinnedKeyOn(other)) !== undefined) return;
        await writeKey(other.remote, key);
        cli.note(`the upgrade signing key is now stored on ${other.facts.name}`);
      },
    }),
  );
}
