/** Scenario 100: runs the README's two setup commands from a checkout, followed by failures. */

import { writeFileSync } from 'node:fs';
import { checkout } from '../../kit/install/install.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { laptop, useNextVersion } from '../hosts/laptop.ts';
import { nextVersion } from '../hosts/releases.ts';
import { fileOn, bareRig as rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { followUnderSystemd } from './follow.ts';
import { threeHosts } from './page.ts';
import { checkCluster, loadImages, makeWorld, type, usePebble } from './world.ts';

export const hostAddRow: Playable = {
  id: 100,
  name: 'host-add',
  fault:
    "The README's setup, then a fourth host behind a jump host disconnects twice and the admin's machine is lost",
  outcome:
    'Every host serves HTTPS, no token appears in `ps`, another admin can upgrade, and Git deployments work under systemd',
  packages: ['pebble', 'git'],
  play: playHostAdd,
};

const all = ['h1', 'h2', 'h3', 'h4'];

async function playHostAdd(notes: Notes): Promise<void> {
  await makeWorld();
  await rig.must(laptop, `ln -sf ${checkout}/bin/skep /usr/local/bin/; echo DB_PASSWORD=sesame >shop/.env`);
  const watch = `while :; do grep -lsa 'SKEP1-[a-z2-7]\\{52\\}' /proc/[0-9]*/cmdline; sleep 0.2; done`;
  for (const host of [laptop, 'h2']) await rig.run(['spawn', host, 'tokens', 'sh', '-c', watch]);
  const [add = '', up = ''] = threeHosts;
  const from = Date.now();
  await answerYes(notes, add);
  notes.time('three bare hosts are a cluster', Date.now() - from, 600_000);
  for (const host of [laptop, 'h2']) {
    const seen = await rig.must(host, 'kill $(cat /run/tokens.pid); cat /var/log/tokens.log');
    notes.holds(`no command line on ${host} had a token`, seen === '', seen);
  }
  await loadImages();
  await type(notes, usePebble);
  await answerYes(notes, up);
  await checkCluster(notes);
  await addOverBadLine(notes);
  await loseLaptop(notes);
  await removeLastKeeper(notes);
  await followUnderSystemd(notes);
}

/** Runs a command in a terminal and confirms its prompt, as a user would. */
const answerYes = (notes: Notes, line: string): Promise<string> =>
  type(
    notes,
    `echo y | NO_COLOR=1 script -qec '${line}' /dev/null >typed; status=$?; tail -n 12 typed; exit $status`,
  );

const onAll = async (command: string): Promise<Set<string>> =>
  new Set(await Promise.all(all.map((host) => rig.must(host, command))));

async function addOverBadLine(notes: Notes): Promise<void> {
  const user = 'useradd -m -p "*" ann && cp -r /root/.ssh ~ann/ && chown -R ann ~ann';
  await rig.must('h4', `${user} && echo 'ann ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ann`);
  writeFileSync(
    fileOn(laptop, 'root/.ssh/config'),
    'Host far\nHostName h4\nUser ann\nProxyJump root@host-b\n',
  );
  // On Debian 13, each connection runs as sshd-session.
  const cut = (when: string): Promise<string> =>
    eventually(when, () => rig.must('h4', `${when} && kill $(pgrep -u ann -x 'sshd(-session)?')`));
  await rig.run(['rate', 'h2', '40mbit']);
  // The first run is interrupted with Ctrl-C while install.sh is running.
  const first = type(notes, 'echo $$ >/run/add.pid; exec skep host add far --yes', 130);
  first.catch(() => undefined);
  await cut('find /var/cache/skep-host-add -size +5M | grep -q .');
  await cut("grep -q 'container engine' /var/cache/skep-host-add/log");
  await rig.must(laptop, 'kill -s INT $(cat /run/add.pid)');
  notes.holds('a cut upload continues', (await first).includes('resuming the upload'));
  await rig.run(['rate', 'h2', 'none']);
  await type(notes, 'skep host add far --yes');
  notes.holds('the fourth host is a cell', (await type(notes, 'skep cells -o name')).includes('h4'));
  const releases = await onAll(
    'readlink /opt/skep/current; grep "^PINNED_KEY=...." /opt/skep/current/install.sh',
  );
  notes.count('releases and pinned keys on four hosts', releases.size, 1);
  const kept = await rig.shell('h4', 'test -e /etc/skep/release-key.pem');
  notes.holds('the cell has no private key', kept.code === 1);
}

/** Another admin has only root on the hosts, and a newer checkout. */
async function loseLaptop(notes: Notes): Promise<void> {
  const pinned = 'grep ^PINNED_KEY= /opt/skep/current/install.sh';
  const before = await rig.must('h1', pinned);
  await rig.must(laptop, 'rm -r .config/skep');
  await useNextVersion();
  await type(notes, 'skep host add root@host-c');
  await type(notes, 'skep upgrade --yes');
  const after = await onAll(`skep --version; ${pinned}`);
  const isSame = after.size === 1 && after.has(`${nextVersion}\n${before}`);
  notes.holds(
    'another admin has upgraded all hosts, and the pinned key is the same',
    isSame,
    [...after].join(),
  );
}

async function removeLastKeeper(notes: Notes): Promise<void> {
  const key = '/etc/skep/release-key.pem';
  for (const host of ['h1', 'h2']) await rig.must(host, `rm ${key}`);
  // The fourth host has no images, so instances could not move there.
  await type(notes, 'skep down shop --yes');
  await type(notes, 'skep host rm h3 --yes');
  const copies = await onAll(`if [ -s ${key} ]; then uname -n; fi`);
  notes.holds(
    'host rm has handed the last copy of the key to another server',
    copies.size === 2 && !copies.has('h3\n'),
  );
}
