/**
 * Scenarios 110 and 111: the two emergency procedures in docs/guides/disaster-recovery.md, on hosts set up with `skep host
 * add`.
 */
import { testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { loadTestImage } from '../hosts/images.ts';
import { attempt, laptop, type } from '../hosts/laptop.ts';
import { must, rig, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { joinAgain } from '../rows/restore.ts';
import { checkShop, containers, hosts, installShop, json, makeHosts } from './world.ts';

export const recovered: Playable = {
  id: 110,
  name: 'recover',
  fault: 'Two of three servers are lost, and `skep server recover` runs on the third',
  outcome: 'Its containers keep running, it accepts changes, and the others rejoin with empty state',
  headline: /a change is acknowledged/,
  async play(notes) {
    await makeHosts(hosts.length);
    await installShop(notes);
    const { home: last } = await json<{ home: string }>('skep volume show shop/data');
    const lost = hosts.filter((host) => host !== last);
    const before = (await containers([last])).split('\n');
    // Their old stores must never start again.
    for (const host of lost) await must(host, 'systemctl disable skep');
    await Promise.all(lost.map((host) => rig('kill', host)));
    await attempt(notes, 'skep status', last);
    const from = Date.now();
    await type(notes, 'systemctl stop skep', last);
    // The agent waits for its store calls and for etcd, and systemd kills it after 60 s.
    notes.time('the agent stops without a majority', Date.now() - from, 25_000);
    await type(notes, 'skep server recover --yes && systemctl start skep', last);
    await eventually('a change', () => must(last, `skep cell label ${last} recovered=yes`));
    notes.time('the first command → a change is acknowledged', Date.now() - from, 60_000);
    const after = await containers([last]);
    notes.count('its containers that have stopped', before.filter((one) => !after.includes(one)).length, 0);
    for (const host of lost) {
      await rig('start', host);
      await joinAgain(host, last);
    }
    await checkShop(notes, 'after the recovery');
  },
};

const restore = 'skep backup restore saved --passphrase-file phrase --yes';
const secret = 'kept-in-the-backup';

export const restoredElsewhere: Playable = {
  id: 111,
  name: 'restore-on-new-host',
  fault:
    'A single-host mesh is lost. A restore is attempted on a client machine, then on a new host with a failing etcd, then again',
  outcome:
    "The first attempt is rejected, the second changes nothing, and the third recovers a container's secret",
  async play(notes) {
    await makeHosts(2);
    await type(notes, 'skep host add root@h1 --mesh --yes');
    await type(notes, 'skep host add root@h2 --new --name spare --mesh --yes && skep ctx use default');
    await loadTestImage(['h2']);
    await type(notes, `printf ${secret} | skep secret set word`);
    await type(
      notes,
      'echo a long phrase for this row >phrase; skep backup passphrase --passphrase-file phrase',
    );
    await type(notes, 'skep backup save saved && scp -q saved phrase h2:');
    await rig('kill', 'h1');

    const { code, output } = await attempt(notes, restore);
    notes.holds('the laptop refuses, and names the steps', code === 2 && output.includes('skep host add'));
    notes.holds('it keeps no data', (await shell(laptop, 'test -e /var/lib/skep')).code === 1);
    await failToRestore(notes);
    await type(notes, `systemctl stop skep && ${restore} --force && systemctl start skep`, 'h2');
    await untilReady();
    await type(notes, `skep run reader ${testImage} --secret word -- sleep 1000`, 'h2');
    const read = await type(notes, 'skep exec reader -- cat /run/secrets/word', 'h2');
    notes.holds('a container gets the secret', read === secret, read);
  },
};

const untilReady = (): Promise<string> =>
  eventually('the cell of h2 is ready', () => must('h2', "skep cells | grep -E '^h2 +ready'"));

async function failToRestore(notes: Notes): Promise<void> {
  const state =
    'cd /var/lib/skep; ls; find pki mesh cluster.json -type f | sort | xargs cksum; ip -br addr show skepwg';
  await must(
    'h2',
    "systemctl stop skep; (cat /etc/skep/agent.yaml; echo 'etcdBinary: /missing/etcd') >broken.yaml",
  );
  const before = await must('h2', state);
  const { code, output } = await attempt(notes, `${restore} --force --config broken.yaml`, 'h2');
  notes.holds('a restore without etcd fails', code !== 0 && output.includes('cannot run etcd'));
  const after = await must('h2', state);
  notes.holds('keys, certificates and the mesh are as before', after === before, `${before} → ${after}`);
  await must('h2', 'systemctl start skep');
  await untilReady();
}
