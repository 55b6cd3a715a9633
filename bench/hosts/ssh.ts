/** A real sshd for the peers of benchmarks, with keys of its own and the default ciphers. */
import type { Rig } from '../../test/kit/rig.ts';
import { eventually } from '../../test/kit/wait.ts';

/** A shell command. It writes the keys into the folder, and a `config` with which the client trusts only them. */
export const makeSshKeys = (folder: string): string => `mkdir -p ${folder} && cd ${folder} &&
for key in host user; do ssh-keygen -q -t ed25519 -N '' -f $key; done &&
echo "* $(cat host.pub)" >known &&
printf '%s\\n' 'IdentityFile ${folder}/user' 'IdentitiesOnly yes' 'UserKnownHostsFile ${folder}/known' 'BatchMode yes' >config`;

/** A shell command that becomes the sshd. */
export const runSshd = (folder: string, address: string): string =>
  `mkdir -p /run/sshd && exec /usr/sbin/sshd -D -e -f /dev/null -oListenAddress=${address} -oHostKey=${folder}/host ` +
  `-oAuthorizedKeysFile=${folder}/user.pub -oStrictModes=no -oPasswordAuthentication=no -oPidFile=none`;

/** Afterwards root of `from` can type `ssh HOST` for each of `to`. The daemons end with their hosts. */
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
