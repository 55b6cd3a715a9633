/** Scenario 162: disturbances that must cause neither a failover nor fencing, and the one case that does fence. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Playable } from '../definition.ts';
import { attempt, type } from '../hosts/laptop.ts';
import { must, rig, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { containers, hosts } from '../upkeep/world.ts';
import {
  auditWrites,
  deployShop,
  installCluster,
  isolate,
  listVolumes,
  poll,
  stores,
  waitForWrite,
  waitUntilProtected,
} from './shop.ts';

const durationMs = 30 * 60_000;
/** Longer than a failover takes. */
const outageSeconds = 100;

export const falseAlarms: Playable = {
  id: 162,
  name: 'failover-false-alarms',
  fault:
    'Thirty minutes of overload, stopped and restarted agents, short partitions and quorum loss. Then a slow reboot, and the loss of both the quorum and the standby host',
  outcome:
    'Nothing fails over and no write is lost. Only the last fault fences the service, and root can lift that fence',
  async play(notes) {
    await installCluster(notes, 'ufw');
    await deployShop(notes);
    await disturb(notes);
    await rebootSlowly(notes);
    await loseBothPeers(notes);
  },
};

const othersThan = (host: string): string[] => hosts.filter((other) => other !== host);
const freeze = (host: string, pid: string) =>
  must(host, `pid=${pid}; kill -STOP $pid; sleep ${outageSeconds}; kill -CONT $pid`);

const disturbances: Record<string, (host: string) => Promise<unknown>> = {
  overload: (host) =>
    must(host, "for n in $(seq 40); do timeout 45 sh -c 'while :; do :; done' & done; wait"),
  'agent restart': (host) => must(host, 'systemctl restart skep'),
  'agent crash': (host) => must(host, 'systemctl kill --kill-who=main -s KILL skep'),
  'stopped agent': (host) => must(host, `systemctl stop skep; sleep ${outageSeconds}; systemctl start skep`),
  'stalled agent': (host) => freeze(host, '$(systemctl show --value -p MainPID skep)'),
  'quorum loss': (host) => Promise.all(othersThan(host).map((other) => freeze(other, '$(pgrep -x etcd)'))),
  async 'short partition'(host) {
    await isolate(host);
    await sleep(14_000);
    await rig('heal');
  },
};

const epochs = async (): Promise<string> => (await listVolumes()).map(({ epoch }) => epoch).join();

export async function disturb(notes: Notes): Promise<void> {
  const [since, before, running] = [Date.now(), await epochs(), await containers(hosts)];
  const all = Object.entries(disturbances);

  for (let turn = 0; Date.now() - since < durationMs; turn++) {
    const [name, cause] = all[turn % all.length] ?? [];
    const host = hosts[turn % hosts.length] ?? '';
    notes.say(`${name} on ${host}`);
    await cause?.(host);
    await sleep(15_000);
    await waitUntilProtected();
  }

  for (const host of hosts) {
    const journal = `journalctl -u skep --since @${Math.floor(since / 1_000)}`;
    notes.count(
      `fences on ${host}`,
      Number((await shell(host, `${journal} | grep -c failover.fenced`)).stdout),
      0,
    );
  }
  notes.holds('no volume fails over', (await epochs()) === before);
  const after = await containers(hosts);
  notes.holds('no container restarts', after === running, `${running} → ${after}`);
  await checkNothingLost(notes, since);
}

async function checkNothingLost(notes: Notes, since: number): Promise<void> {
  for (const store of stores) {
    const { kept, lost } = await auditWrites(store, since);
    notes.holds(
      `${store} keeps all ${kept.length + lost.length} writes`,
      kept.length > 0 && lost.length === 0,
    );
  }
}

const sqliteHome = async (): Promise<string> =>
  (await waitUntilProtected()).find(({ name }) => name === 'sqlite')?.home ?? '';

export async function rebootSlowly(notes: Notes): Promise<void> {
  const [since, home, before] = [Date.now(), await sqliteHome(), await epochs()];

  await rig('shutdown', home);
  await sleep(outageSeconds * 1_000);
  await attempt(notes, 'skep status');
  await rig('start', home);

  await waitUntilProtected();
  notes.holds('a slow reboot causes no failover', (await epochs()) === before);
  await checkNothingLost(notes, since);
}

export async function loseBothPeers(notes: Notes): Promise<void> {
  const home = await sqliteHome();
  for (const other of othersThan(home)) await rig('kill', other);

  await poll('the host fences itself', () => must(home, 'nft list table bridge skep-fence'));
  await must(home, 'journalctl -u skep | grep -q failover.fenced && systemctl restart skep');
  const fencedAt = Date.now();
  const { output } = await attempt(notes, 'sleep 15; skep doctor', home);
  notes.holds('the doctor names the fix', output.includes('skep unfence'));

  const liftedAt = Date.now();
  await type(notes, 'skep unfence --yes', home);
  notes.holds(
    'writes resume only when root lifts the fence',
    (await waitForWrite('sqlite', fencedAt)) > liftedAt,
  );
  await waitForWrite('sqlite', Date.now() + 30_000);

  for (const other of othersThan(home)) await rig('start', other);
  await waitUntilProtected();
}
