/** Scenarios 55 to 59, on one host with Debian's own kernel: power cuts that lose the page cache, cgroup v2 and networkd. */

import { readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pack } from 'tar-stream';
import type { Status } from '../../../src/api/status/status-shapes.ts';
import { imageOf, oldLayout, tarOf } from '../../kit/images/image-files.ts';
import type { Playable } from '../definition.ts';
import { nextVersion, releaseFile } from '../hosts/releases.ts';
import type { Notes } from '../notes.ts';
import { address, must, outputOf, put, until, vm } from './host.ts';

/** Cuts the power and waits for the agent to restart automatically. A canary file proves that unsynced data is lost. */
async function cutPower(notes: Notes): Promise<Status> {
  await must('echo unsynced >/var/tmp/canary.$$');
  await vm('kill');
  notes.say('the power is cut');
  await vm('start');
  const canary = await must('find /var/tmp -maxdepth 1 -name "canary.*" -size +0');
  notes.holds('a file that nobody synced is lost', canary === '', canary);
  await must(until(90, '[ -S /run/skep/skep.sock ]'));
  // Check the output, because a launcher truncated to nothing also exits with 0.
  const hasCell = `skep status -o json >/run/status; tr -d ' \\n' </run/status | grep -q '"present":1'`;
  const status = JSON.parse(await must(`${until(90, `{ ${hasCell}; }`)}; cat /run/status`)) as Status;
  notes.holds('the agent comes back by itself, and leads', status.leader !== undefined);
  return status;
}

/**
 * Lists the files written by the installer and the agent's first start, with link targets, sizes and checksums of small
 * files.
 */
const listFiles = `set -- /etc/skep /usr/local/bin/skep /opt/skep /var/lib/skep-install /var/lib/skep/releases \
    /var/lib/skep/pki /var/lib/skep/cluster.json /etc/systemd/system
  find "$@" -name cache -prune -o -type l -printf '%p %l\\n' -o -type f -printf '%p %s %m\\n' -size -64k -exec cksum {} +
  grep ^skep: /etc/group`;

async function keepsFiles(notes: Notes, installer: string): Promise<Status> {
  await must(installer);
  notes.say('it has exited with status 0');
  const before = (await must(listFiles)).split('\n');
  const status = await cutPower(notes);
  const after = new Set((await outputOf(listFiles)).split('\n'));
  const changed = before.filter((line) => !after.has(line));
  notes.holds('every installed file is as it was', changed.length === 0, changed.join('; '));
  return status;
}

export const installed: Playable = {
  id: 55,
  name: 'power-after-install',
  fault: 'A host loses power just after installation',
  outcome: 'The agent restarts automatically with its address',
  async play(notes) {
    await vm('up');
    notes.say(await must('uname -sr'));
    await must(`mkfs.xfs -q /dev/vdb; mkdir -p /var/lib/skep/volumes
      echo '/dev/vdb /var/lib/skep/volumes xfs defaults 0 0' >>/etc/fstab; mount /var/lib/skep/volumes
      systemctl start docker; sync`);
    const status = await keepsFiles(notes, `sh ${await put(releaseFile())} --advertise-addr ${address}`);
    const servers = JSON.stringify(status.servers);
    notes.holds('it has the address that it was given', servers.includes(address), servers);
  },
};

export const upgraded: Playable = {
  id: 56,
  name: 'power-after-upgrade',
  fault: 'A host loses power just after a local upgrade that adds a systemd unit',
  outcome: 'The new release starts',
  async play(notes) {
    const file = await put(releaseFile(nextVersion));
    // Make the unit new in this release, because ext4 automatically flushes a file that replaces an old one.
    const unit = '/etc/systemd/system/skep-address.service';
    const upgrade = `rm ${unit}; sync; skep upgrade ${file} --local --yes; test -s ${unit}`;
    const { version } = await keepsFiles(notes, upgrade);
    notes.holds('it runs the new release', file.startsWith(`skep-${version}-`), version);
  },
};

/** Puts an image with busybox and the file /seed/name on the host, and returns the command that loads it. */
async function imageFile(name: string, folder: string): Promise<string> {
  const layer = pack();
  layer.entry({ name: 'bin/sh', mode: 0o755 }, readFileSync('/bin/busybox'));
  layer.entry({ name: 'seed/name' }, `${name}\n`);
  layer.finalize();
  const file = join(folder, `${name}.tar`);
  writeFileSync(file, await tarOf(oldLayout(imageOf([await buffer(layer)]), `skep-test/${name}:1`)));
  return `skep image load ${await put(file)}`;
}

export const acknowledged: Playable = {
  id: 57,
  name: 'power-after-writes',
  fault: 'A host loses power just after populating an XFS volume, loading an image and setting a secret',
  outcome: 'Containers can use all three afterwards',
  async play(notes) {
    const [loadFirst, loadSecond] = [await imageFile('first', tmpdir()), await imageFile('second', tmpdir())];
    // In this order, no step flushes an earlier one's writes. The second image stays unused, since running it would
    // flush it.
    await must(`${loadFirst}
      skep run writer skep-test/first:1 -v data:/seed -- /bin/sh -c 'echo row >>/seed/rows; sync /seed/rows; sleep 99999'
      ${until(30, 'grep -qs row /var/lib/skep/volumes/*/data/rows')}
      ${loadSecond}
      echo hunter2 | skep secret set word`);
    await cutPower(notes);
    const seed = await outputOf('cat /var/lib/skep/volumes/*/data/name');
    notes.holds('the volume has the file of its image', seed === 'first', seed);
    const read = await outputOf(
      `skep task run reader skep-test/second:1 --secret word -- /bin/sh -c 'cat /seed/name; wc -c /run/secrets/word'`,
    );
    notes.holds('the loaded image runs, and has its file', /^second$/m.test(read), read);
    notes.holds('a container gets the secret', /^8 \/run\/secrets\/word$/m.test(read), read);
    const rows = await outputOf(
      until(60, '[ "$(cat /var/lib/skep/volumes/*/data/rows | wc -l)" -ge 2 ]') + '; echo again',
    );
    notes.holds('the instance runs again, on its data', rows === 'again', rows);
  },
};

const hog = 'a=x; while :; do a=$a$a; done';

export const limits: Playable = {
  id: 58,
  name: 'cgroup-v2',
  fault: 'Three tasks run out of memory under cgroup v2',
  outcome:
    'Skep reports each kill, although Docker 20.10 does not. CPU weights are 2000 for the agent and etcd, and 1000 for DNS',
  async play(notes) {
    await must(await imageFile('hog', tmpdir()));
    const task = (name: string, script: string): Promise<string> =>
      outputOf(`skep task run ${name} skep-test/hog:1 -m 16 -- /bin/sh -c '${script}'`);
    const said = [await task('hog1', hog), await task('hog2', hog), await task('hog3', hog)];
    const unnamed = said.filter((text) => !text.includes('failed: out of memory'));
    notes.holds('three of three kills for memory are named', unnamed.length === 0, unnamed.join('; '));
    const events = await must('docker events --since 1 --until 0s --filter event=oom');
    notes.say(`Docker has noticed ${events.split('\n').filter(Boolean).length} of them`);
    const parent = await task('parent', `(${hog}); sleep 3; exit 3`);
    notes.holds(
      'the kill of a child does not hide the status',
      /out of memory, then exit 3/.test(parent),
      parent,
    );
    // The weight is relative to the other cgroups in system.slice, which include the containers.
    for (const name of ['skep.mjs agent', 'etcd --', 'dnsmasq']) {
      const weight =
        await must(`group=$(cut -d / -f 2,3 /proc/$(pgrep -of '[${name[0]}]${name.slice(1)}')/cgroup)
        cat "/sys/fs/cgroup/$group/cpu.weight"`);
      notes.count(
        `processor weight of ${name.split(/\W/)[0]}; a service has 100`,
        Number(weight),
        1_000,
        true,
      );
    }
  },
};

export const networkd: Playable = {
  id: 59,
  name: 'networkd',
  fault: 'systemd-networkd restarts while the agent is paused, then a routing rule is deleted',
  outcome: "networkd preserves Skep's rules, and the agent restores the deleted one",
  async play(notes) {
    const ours = 'ip rule show to 198.19.0.0/16';
    await must(until(60, `[ "$(${ours} | wc -l)" = 2 ]`));
    // Suspend the agent so that it cannot repair anything. Rule 95 disappears once networkd has removed foreign rules.
    const [before, after] = (
      await must(`agent=$(systemctl show -P MainPID skep); kill -s STOP $agent; trap 'kill -s CONT $agent' EXIT
        ${ours}; echo; ip rule add pref 95 to 192.0.2.0/24 lookup main; systemctl restart systemd-networkd
        ${until(30, '[ -z "$(ip rule show pref 95)" ]')}; ${ours}`)
    ).split('\n\n');
    notes.holds('networkd deletes a foreign rule, and spares both of ours', before === after, after);
    const back = await outputOf(`ip rule del pref 91; ${until(10, 'ip rule show pref 91 | grep blackhole')}`);
    notes.holds('the agent adds a deleted rule again within 10 s', back.startsWith('91:'), back);
  },
};

/** All of these scenarios require `installed` to run first. */
