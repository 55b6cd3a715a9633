/** A real sshd for benchmark baselines, with its own keys and the default ciphers. */
import type { Rig } from '../../test/kit/rig.ts';
import { eventually } from '../../test/kit/wait.ts';

/** Returns a shell command that writes the keys to `folder`, with a client `config` that trusts only them. */
export const makeSshKeys = (folder: string): string => `mkdir -p ${folder} && cd ${folder} &&
for key in host user; do ssh-keygen -q -t ed25519 -N '' -f $key; done &&
echo "* $(cat host.pub)" >known &&
printf '%s\\n' 'IdentityFile ${folder}/user' 'IdentitiesOnly yes' 'UserKnownHostsFile ${folder}/known' 'BatchMode yes' >config`;

/** Returns a shell command that execs sshd. */
export const runSshd = (folder: string, address: string): string =>
  `mkdir -p /run/sshd && exec /usr/sbin/sshd -D -e -f /dev/null -oListenAddress=${address} -oHostKey=${folder}/host ` +
  `-oAuthorizedKeysFile=${folder}/user.pub -oStrictModes=no -oPasswordAuthentication=no -oPidFile=none`;

/** Lets root on `from` run `ssh HOST` for each host in `to`. The daemons stop with their hosts. */
export async function sshBetween(rig: Rig, from: string, to: readonly string[]): Promise<void> {
  const folder = `/etc/bench-ssh-${from}`;
  await rig.must(from, `${makeSshKeys(folder)} && install -D -m 600 config /root/.ssh/config`);
  const keys = await rig.must(from, `tar -C ${folder} -cz host user.pub | base64 -w0`);
  for (const host of to) {
    await rig.must(host, `mkdir -p ${folder} && echo ${keys} | base64 -d | tar -C ${folder} -xz`);
    await rig.run(['spawn', host, 'sshd', 'sh', '-c', runSshd(folder, rig.addressOf(host))]);
    await eventually(`the sshd of ${host} answers`, () => rig.must(from, `ssh ${host} true`));
  }
}
