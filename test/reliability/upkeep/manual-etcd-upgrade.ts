/** Scenario 115: the doctor's etcd advice on a cluster that was installed by hand, whose servers have no signing key. */
import type { Examination } from '../../../src/cli/run/examine.ts';
import { checkout } from '../../kit/install/install.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { attempt, laptop, type } from '../hosts/laptop.ts';
import { addressOf, mixedRig, must, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { containers, makeHosts } from './world.ts';

const hosts = ['h1', 'h2'];
const archive = 'etcd.tar.gz';

export const manualEtcdUpgrade: Playable = {
  id: 115,
  name: 'manual-etcd-upgrade',
  fault:
    'A Debian 12 server installed from a signed release file, and a host installed from a checkout, move to etcd 3.5 from an archive without the signing key',
  outcome:
    "The doctor's command works and restarts no containers. Hosts keep their pinned keys, and agents still reject unsigned releases",
  headline: /runs etcd/,
  async play(notes) {
    await installServer(notes);
    await packEtcd();
    const upgrade = `${(await readAdvice()).replace('apt', archive)} --yes`;

    // With the key, the server needs no SSH, and its agent verifies the signature.
    await must(laptop, `scp -q key.pem ${archive} h1:`);
    const signed = await type(notes, `SKEP_RELEASE_KEY=key.pem ${upgrade} --plan`, 'h1');
    notes.holds("the operator's key signs the release", !signed.includes('unsigned'));

    await joinFromCheckout(notes);
    const refused = await attempt(notes, upgrade, 'h1');
    notes.holds('a host without SSH access is reported', refused.output.includes('cannot log in to h2'));
    await type(notes, `${upgrade} --plan`);
    await checkEtcd(notes, '3.4');

    const [pins, running] = [await readPins(), await containers(hosts)];
    await type(notes, upgrade);
    await checkEtcd(notes, '3.5');
    await must('h1', 'ls /var/lib/skep/before-etcd-3.5-*');
    await must('h2', "/opt/skep/current/etcd --version | grep 'Version: 3.5'");
    notes.holds('each host keeps its pinned key', (await readPins()) === pins, pins);
    notes.holds('no container restarts', (await containers(hosts)) === running);

    await must(laptop, "sed '3s/.*/#version 99.0.0/; 11s/.*/#signature none/' out/*.run >unsigned.run");
    const unsigned = await attempt(notes, 'skep upgrade unsigned.run --yes');
    notes.holds('an unsigned release is rejected', unsigned.output.includes('is not signed'));
  },
};

async function installServer(notes: Notes): Promise<void> {
  await makeHosts(hosts.length, mixedRig);
  await type(
    notes,
    `set -e; openssl genpkey -algorithm ed25519 -out key.pem
    scp -q 'h1:/var/cache/apt/archives/etcd-server_*.deb' old.deb; dpkg-deb -x old.deb old; cp -r old/usr /
    mkdir offline; ln -s /bin/false offline/apt-get; PATH=~/offline:$PATH
    (cd ${checkout}; SKEP_RELEASE_KEY=~/key.pem sh scripts/node.sh scripts/release.ts --fast --out ~/out)
    scp -q out/*.run h1:skep.run`,
  );
  await type(notes, `sh skep.run --install-docker --yes --advertise-addr ${addressOf('h1')}`, 'h1');

  await must('h1', 'skep user add admin --role admin --console --file admin.json');
  await must(
    laptop,
    'scp -q h1:admin.json . && skep ctx add admin.json --name manual && skep ctx use manual',
  );
}

/** Debian 13's binary, in the layout of etcd's own release archives. */
async function packEtcd(): Promise<void> {
  await must(
    laptop,
    `set -e; scp -q 'h2:/var/cache/apt/archives/etcd-server_*.deb' new.deb; dpkg-deb -x new.deb new
    name=etcd-v$(dpkg-deb -f new.deb Version | cut -d - -f 1)-linux-$(dpkg --print-architecture)
    mv new/usr/bin $name; tar -czf ${archive} $name`,
  );
}

async function joinFromCheckout(notes: Notes): Promise<void> {
  const token = (await must('h1', 'skep token add --role cell')).trim();
  await must('h2', `umask 077; echo ${token} >token`);
  const join = `--join ${addressOf('h1')}:7400 --token-file token --advertise-addr ${addressOf('h2')}`;
  await type(notes, `sh ${checkout}/install.sh cell --install-docker --yes ${join}`, 'h2');

  await loadImage('nginx', hosts);
  await type(notes, `skep run web ${imageOf('nginx')} -n 2`, 'h1');
  await eventually('each host runs a container', () => containers(hosts));
}

/** The command that the doctor prints, without its comment. */
async function readAdvice(): Promise<string> {
  const { groups } = JSON.parse((await shell('h1', 'skep doctor -o json')).stdout) as Examination;
  const check = groups.flatMap(({ checks }) => checks).find(({ id }) => id === 'etcd.version');
  if (!check?.remedy) throw new Error(`the doctor has no advice: ${JSON.stringify(check)}`);
  return check.remedy.replace(/ *#.*/, '');
}

const readPins = async (): Promise<string> =>
  (await Promise.all(hosts.map((host) => must(host, 'grep ^PINNED_KEY= /opt/skep/current/install.sh')))).join(
    '',
  );

async function checkEtcd(notes: Notes, minor: string): Promise<void> {
  const version = await must('h1', '/proc/$(pgrep -x etcd)/exe --version');
  notes.holds(`the server runs etcd ${minor}`, version.includes(`etcd Version: ${minor}.`), version);
}
