/**
 * Scenario 120: a cell rejoins a mesh after a long outage, and `skep host add` repairs a revoked cell and an expired
 * context.
 */

import { writeFileSync } from 'node:fs';
import { testImage } from '../../kit/e2e-cluster.ts';
import { checkout } from '../../kit/install/install.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { attempt, laptop, type, useCheckout } from '../hosts/laptop.ts';
import { fileOn, bareRig as rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

export const longAbsence: Playable = {
  id: 120,
  name: 'absence',
  fault:
    "A host's certificate expires during a mesh key rotation. The host is then revoked, and the user's context expires",
  outcome:
    'The host rejoins automatically, one `skep host add` fixes the rest, and the volume keeps its data',
  play: playAbsence,
};

const word = 'kept-in-a-volume';
const hostFile = '/var/lib/skep/pki/host.json';

async function playAbsence(notes: Notes): Promise<void> {
  await rig.run(['up', '2'], 1_200_000);
  await useCheckout();
  await type(notes, 'skep host add root@h1 root@h2 --mesh --yes');
  const isLive = await rig.must('h2', 'docker info -f {{.LiveRestoreEnabled}}');
  notes.holds('the Docker of the installer has live-restore', isLive.trim() === 'true', isLive);
  await type(notes, 'skep user add brief --role admin --ttl 1m --file brief.json');
  await rig.must('h2', `sh ${checkout}/scripts/test-image.sh ${testImage}`);
  await type(notes, 'skep volume create data --host h2');
  await type(notes, `skep run db ${testImage} -v data:/data --stop-grace 0s -- sleep 9999`);
  await type(notes, `skep exec db/0 -- sh -c 'echo ${word} >/data/word'`);

  await returnByItself(notes);
  await addLockedOut(notes);
}

async function hasData(notes: Notes, when: string): Promise<void> {
  const read = await eventually('db answers', () => rig.must(laptop, 'skep exec db/0 -- cat /data/word'));
  notes.holds(`${when}, the volume has its data`, read.trim() === word, read);
}

/** h1's new key breaks the tunnel, so h2 must reconnect from outside the mesh. */
async function returnByItself(notes: Notes): Promise<void> {
  await rig.must('h2', 'systemctl stop skep');
  const code = `import { signedInPast } from '${checkout}/test/kit/past-certificates.ts';
    import { PkiDirectory } from '${checkout}/src/daemon/pki-files.ts';
    const server = { pki: new PkiDirectory('/var/lib/skep'), etcd: '198.18.0.1:7401' };
    const held = ${await rig.must('h2', `cat ${hostFile}`)};
    console.log(JSON.stringify(await signedInPast(server, { name: 'h2', address: '198.18.0.2', held })));`;
  writeFileSync(fileOn('h1', 'root/age.mjs'), code);
  writeFileSync(fileOn('h2', hostFile), await rig.must('h1', '/opt/skep/current/node /root/age.mjs'));
  await type(notes, 'skep mesh rekey h1 --yes');
  await rig.must('h2', 'systemctl start skep');
  await eventually('h2 returns', () =>
    rig.must(laptop, "skep events | grep 'h2 rejoined as a regular host'"),
  );
  await hasData(notes, 'after the return');
}

async function addLockedOut(notes: Notes): Promise<void> {
  const containers = () => rig.must('h2', 'docker ps -q --filter label=skep.guid=db');
  const before = await containers();
  await type(notes, 'skep cert revoke h2');
  await eventually('h2 is down', () => rig.must(laptop, "skep status | grep -E 'h2 (is )?down'"));
  await type(notes, 'skep ctx rm default && skep ctx add brief.json --name brief');
  await eventually('the context expires', () => rig.must(laptop, '! skep ps'));
  const { output } = await attempt(notes, 'skep ps');
  notes.holds(
    'the refusal names the user and the command',
    /for brief expired[^]*skep host add/.test(output),
  );

  await type(notes, 'skep host add root@h2 --yes');
  await hasData(notes, 'after skep host add');
  notes.holds('its container has run on', before !== '' && before === (await containers()));
  const log = await rig.must('h2', 'journalctl -u skep -o cat');
  notes.holds('it has one link to its server', !log.includes('a newer connection from this host'));
  const again = await type(notes, 'skep host add root@h2 --yes');
  notes.holds('a second run changes nothing', again.includes('nothing (already in the cluster)'), again);
  await type(notes, 'skep status');
}
