/** Scenarios 6 and 32: the store is lost on every server and restored on one, with all hosts up and with some down. */
import { hosts, servers, startAgent, stopAgent } from '../hosts/cluster.ts';
import { addressOf, must } from '../hosts/rig.ts';
import { watchStore } from '../hosts/store-watch.ts';
import type { Row, RowDefinition } from '../row.ts';
import { running } from './store.ts';

const file = '/root/run.skep-backup';

const save = (): Promise<string> => must('h1', `rm -f ${file}; skep backup save ${file}`);

/** Restores on h1 and waits until it leads with `cells` cells present. Returns the start time. */
async function restore(row: Row, cells: number): Promise<number> {
  const from = Date.now();
  await must('h1', `skep backup restore ${file} --yes`);
  await startAgent('h1');
  const one = await row.took('the restored server answers', from, 60_000, async () => {
    const { leader, cells: now } = await row.lab.cluster.status('h1');
    if (leader === undefined || now.present < cells) throw new Error('not yet');
  });
  row.time('restore started → the server leads again', one, 300_000);
  return from;
}

/** Follows the rejoin steps that the restore prints. The server's agent must be stopped. */
export async function joinAgain(server: string, first = 'h1'): Promise<void> {
  await must(server, 'rm -rf /var/lib/skep/etcd.old; mv /var/lib/skep/etcd /var/lib/skep/etcd.old');
  const join = `join: [${addressOf(first)}:7400]`;
  await must(server, `sed -i '/^join:/d' /etc/skep/agent.yaml; echo '${join}' >> /etc/skep/agent.yaml`);
  await startAgent(server);
}

/** Watches the new store, and clears the scenario's recorded revisions because they belong to the old one. */
function beginAnew(row: Row): void {
  row.lab.store = watchStore(row.lab.cluster.store, servers, 1);
  for (const write of row.writes) Object.assign(write, { revision: undefined });
}

export const restored: RowDefinition = {
  id: 6,
  name: 'store-restored',
  fault: 'All servers lose their etcd data',
  outcome: 'A backup is restored on one, and all containers keep running',
  headline: /three servers and five hosts/,
  hasLoad: false,
  async play(row) {
    const steady = await row.runs('steady', 15);
    await save();
    const kept = await running(row, steady);
    const from = Date.now();
    await row.lab.store.stop();
    for (const server of servers) await stopAgent(server);
    const restoredAt = await restore(row, 1);
    for (const server of servers.slice(1)) await joinAgain(server);
    const whole = await row.took('three servers, five cells', restoredAt, 180_000, () =>
      row.lab.cluster.whole(),
    );
    row.time('restore started → three servers and five hosts', whole, 300_000);
    beginAnew(row);
    await row.untilRunning(steady, 15, 60_000);
    row.holds('all adopted: the same containers', (await running(row, steady)).join() === kept.join());
    row.count('restarts of running containers', row.restarts(from), 0);
  },
};

const off = ['h3', 'h5'] as const;

export const restoredWithout: RowDefinition = {
  id: 32,
  name: 'restore-with-hosts-off',
  fault: 'A backup is restored while a server and another host are off',
  outcome: 'Their instances restart elsewhere, and unknown containers keep running',
  headline: /is replaced/,
  hasLoad: false,
  async play(row) {
    const steady = await row.runs('steady', 10);
    await save();
    const late = await row.runs('late', 5);
    const isOff = (host: string | undefined): boolean => off.some((one) => one === host);
    const unknown = (await row.instances(late)).filter(({ cellId }) => !isOff(cellId)).length;
    const from = Date.now();
    await row.lab.store.stop();
    // Stop the servers first. Otherwise they would replace the instances of the powered-off hosts, creating more
    // unknown containers.
    for (const server of ['h1', 'h2']) await stopAgent(server);
    const powerOn = await Promise.all(off.map((host) => row.cutPower(host)));
    await restore(row, 1);
    await joinAgain('h2');
    await row.took('three cells are there', Date.now(), 60_000, async () => {
      const { cells } = await row.lab.cluster.status('h1');
      if (cells.present < hosts.length - off.length) throw new Error(`${cells.present} are`);
    });
    const shown = await must('h1', 'skep status; skep cells');
    row.holds(
      'skep status says who was not heard of',
      off.every((host) =>
        new RegExp(`not connected since the restore or recovery: [^.]*${host}`).test(shown),
      ),
      shown,
    );
    row.holds('skep cells calls neither ready', !/^h[35] +ready/m.test(shown), shown);
    const placed = await row.runs('placed', 6);
    const there = (await row.instances(placed)).filter(({ cellId }) => isOff(cellId));
    row.count('instances placed on hosts that are off', there.length, 0);
    const named = new RegExp(`unknown containers still running: ${unknown} `);
    await row.took('the unknown are counted', Date.now(), 30_000, async () => {
      const said = await must('h1', 'skep status');
      if (!named.test(said)) throw new Error(said);
    });
    const ended = { guid: late, kind: 'lrp', instances: undefined, askedAt: Date.now() } as const;
    await must('h1', `skep rm ${late} --yes`);
    row.writes.push({ ...ended, outcome: 'acknowledged' });
    const left = (await row.lab.engines.running()).filter(({ guid }) => guid === late);
    row.count('unknown containers left after skep rm', left.length, 0);
    const replaced = await row.took('all ten run on hosts that are there', from, 240_000, () =>
      row.untilRunning(steady, 10, 1_000, off),
    );
    row.time('power cut → every lost instance is replaced', replaced, 240_000);
    const backAt = Date.now();
    for (const [at, host] of off.entries()) {
      await powerOn[at]?.();
      if (host === 'h5') continue;
      await stopAgent(host);
      await joinAgain(host);
    }
    await row.timeWhole('power back → three servers and five hosts', backAt, 120_000, 120_000);
    beginAnew(row);
  },
};
