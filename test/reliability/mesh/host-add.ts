/** Scenario 106: `skep host add --mesh` on bare systemd hosts, followed by maintenance from a laptop outside the mesh. */

import { writeFileSync } from 'node:fs';
import type { MeshPath } from '../../../src/api/mesh/path-routes.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { checkout } from '../../kit/install/install.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { makeWorld, type } from '../getting-started/world.ts';
import { laptop, useNextVersion } from '../hosts/laptop.ts';
import { nextVersion } from '../hosts/releases.ts';
import { fileOn, bareRig as rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

export const meshUpkeepRow: Playable = {
  id: 106,
  name: 'mesh-upkeep',
  fault: 'A mesh cluster adds a host, moves a volume, is upgraded and removes a server',
  outcome:
    'Every host reaches the service, the upgrade preserves the interfaces, and the removed host is cleaned up',
  packages: ['pebble'],
  play: playMeshUpkeep,
};

const word = 'kept-in-a-volume';

const composeFile = `name: shop
services:
  db:
    image: ${testImage}
    init: true
    command: [httpd, -f, -p, "80", -h, /data]
    expose: ["80"]
    volumes: ["data:/data"]
volumes:
  data:
`;

async function playMeshUpkeep(notes: Notes): Promise<void> {
  await makeWorld();
  await rig.must(laptop, `ln -sf ${checkout}/bin/skep /usr/local/bin/`);
  await type(notes, 'skep host add root@host-a root@host-b root@host-c --mesh --yes');
  await rig.must(
    'h1',
    `sh ${checkout}/scripts/test-image.sh ${testImage} && skep image push ${testImage} --host h1`,
  );
  writeFileSync(fileOn(laptop, 'root/shop/compose.yaml'), composeFile);
  await type(notes, 'skep volume create shop/data --host h1 && skep up --yes');
  await type(notes, `skep exec shop_db/0 -- sh -c 'echo ${word} >/data/index.html'`);
  await served(notes, 'after the installation', ['h1', 'h2', 'h3']);

  await type(notes, 'skep host add root@host-d --yes');
  await type(notes, 'skep volume move shop/data h4 --yes');
  await served(notes, 'after the move to a new host', ['h1', 'h2', 'h3', 'h4']);
  await upgrade(notes);
  await type(notes, 'skep host reboot h4 --yes');
  await served(notes, 'after a reboot', ['h1', 'h2', 'h3', 'h4']);
  await remove(notes);
  await revokeOneOfTwo(notes);
}

async function served(notes: Notes, when: string, hosts: readonly string[]): Promise<void> {
  for (const host of hosts)
    await eventually(`${host} reaches db`, () =>
      rig.must(host, `curl -fsS -m 5 http://db.shop.skep.internal | grep -q ${word}`),
    );
  const direct = await eventually('all paths are direct', async () => {
    const { rows } = JSON.parse(await rig.must(laptop, 'skep mesh paths -o json')) as { rows: MeshPath[] };
    if (rows.some(({ state }) => state !== 'direct')) throw new Error(JSON.stringify(rows));
    return rows.length;
  });
  const pairs = (hosts.length * (hosts.length - 1)) / 2;
  notes.holds(`${when}, each host reaches db and has direct paths`, direct === pairs, `${direct} paths`);
}

async function upgrade(notes: Notes): Promise<void> {
  const onAll = async (command: string): Promise<string[]> =>
    await Promise.all(['h1', 'h2', 'h3', 'h4'].map((host) => rig.must(host, command)));
  const identity = 'cat /sys/class/net/skepwg/ifindex; pidof wireguard-go || true';
  const before = (await onAll(identity)).join();
  await useNextVersion();
  await type(notes, 'skep upgrade --yes');
  const versions = await onAll('skep --version');
  notes.count('hosts with the old release', versions.filter((one) => one.trim() !== nextVersion).length, 0);
  const after = (await onAll(identity)).join();
  notes.holds('the upgrade has left each interface and its process alone', before === after, after);
}

async function remove(notes: Notes): Promise<void> {
  const key = (await rig.must('h1', 'wg show skepwg public-key')).trim();
  await type(notes, 'skep host rm h1 --yes');
  const rest = ['h2', 'h3', 'h4'];
  await served(notes, 'without the first host', rest);
  const peers = await Promise.all(rest.map((host) => rig.must(host, 'wg show skepwg peers')));
  notes.count('hosts that still have its key', peers.filter((one) => one.includes(key)).length, 0);
  const traces = `{ ip -br link; ip route; nft list tables; iptables -S; ls /etc/systemd/system; ps -eo comm; } |
    grep -E 'skepwg|skep-mesh|wireguard|198[.]18[.]' || true`;
  const left = (await rig.must('h1', traces)).trim();
  notes.holds('nothing of the mesh is left on it', left === '', left);
  const contexts = await rig.must(laptop, 'cat .config/skep/contexts/*.json | grep :7400');
  const isOuter = !contexts.includes('198.18.') && !contexts.includes(`${rig.addressOf('h1')}:`);
  notes.holds('the context has only outer addresses of the other servers', isOuter, contexts);
}

/** Each removal restarts etcd on the other servers, so commands may need a retry. */
async function revokeOneOfTwo(notes: Notes): Promise<void> {
  const onLast = (words: string, status = 0): Promise<string> =>
    eventually(words, () => type(notes, `ssh root@host-d skep ${words} --yes`, status));
  await onLast('server remove h2 --force');
  const said = await onLast('cert revoke h3', 5);
  notes.holds('one of two servers must leave before it is revoked', said.includes('skep server rm h3'));
  await onLast('server remove h3');
  await onLast('cert revoke h3');

  // The cluster reports a revoked host as down, which the quiet check accepts only if it is off.
  await rig.run(['kill', 'h3']);
}
