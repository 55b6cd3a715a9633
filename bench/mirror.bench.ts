/**
 * A mirrored PostgreSQL on three hosts of test/rig. `tps`: pgbench, in turns with synchronous replication over TLS that
 * is set up by hand on the same two hosts. `failover_s`: from a power cut to the next commit, compared with Patroni.
 */
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { run } from '../test/kit/e2e-cluster.ts';
import { foundCluster } from '../test/kit/host-cluster.ts';
import { buildPostgresImage, MirroredShop } from '../test/kit/mirror/database.ts';
import { ledgerPassword } from '../test/kit/mirror/ledger.ts';
import { isOnHosts, measureOnHosts, programOnHosts, rigHere } from './hosts/rig.ts';
import { manualPort, replicateByHand } from './postgres/by-hand.ts';
import { patroniPort, patroniTimers, postgresBin, startPatroni } from './postgres/patroni.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';

export const ratioOf = { figure: 'failover_s', better: 'less' } as const;

const hosts = ['h1', 'h2', 'h3'];
const attemptEveryMs = 250;
const failoverTimeoutMs = 180_000;

const serverAt = (host: string, port: number): string =>
  `host=${rigHere().addressOf(host)} port=${port} user=postgres password=${ledgerPassword} sslmode=disable connect_timeout=3`;

export async function measure(options: BenchOptions): Promise<Measured> {
  if (!isOnHosts()) {
    if (!existsSync('/usr/bin/patroni'))
      throw new Error('install Patroni first: apt-get install patroni python3-etcd postgresql');
    await buildPostgresImage();
    return await measureOnHosts('mirror', hosts.length, options);
  }

  const rig = rigHere();
  const samples = options.quick ? 1 : 3;
  const shop = new MirroredShop(
    rig,
    await foundCluster({ rig, hosts, servers: 3, program: programOnHosts() }),
  );
  await shop.deploy();
  const [tps = 0, manualTps = 0] = await compareThroughput(shop, options);

  const failOver = async (
    name: string,
    port: number,
    findPrimary: () => Promise<string>,
  ): Promise<number> => {
    const seconds: number[] = [];
    while (seconds.length < samples) seconds.push(await cutPower(await findPrimary(), port));
    options.say(`${name}: ${seconds.join(', ')} s`);
    return median(seconds);
  };

  const ours = await failOver('skep', 5432, () =>
    shop.cluster
      .settled()
      .then(() => shop.protected())
      .then(({ primary }) => primary),
  );
  for (const host of hosts)
    await rig.shell(
      host,
      'rm /etc/rig-boot.d/agent; kill $(cat /run/agent.pid); docker kill $(docker ps -q)',
    );

  const peers: Record<string, Measurements> = {};
  const patroni = await startPatroni(rig, hosts);
  for (const [name, timers] of Object.entries(patroniTimers)) {
    await patroni.configure(timers);
    peers[name] = { failover_s: await failOver(name, patroniPort, patroni.findPrimary) };
  }
  return { ours: { failover_s: ours, tps }, peers: { ...peers, by_hand: { tps: manualTps } }, samples };
}

async function compareThroughput(shop: MirroredShop, { quick, say }: BenchOptions): Promise<number[]> {
  const { primary, mirror } = await shop.protected();
  const remove = await replicateByHand(shop.rig, primary, mirror);
  const contenders = [5432, manualPort].map((port) => ({
    server: serverAt(primary, port),
    rates: [] as number[],
  }));
  for (const { server } of contenders) await shop.rig.must('client', `pgbench -q -i -s 10 '${server}'`);

  await shop.protected();
  const { mirror: before } = await shop.volume();
  for (let round = 0; round < (quick ? 1 : 7); round++) {
    for (const { server, rates } of contenders) {
      const output = await shop.rig.must('client', `pgbench -n -c 8 -T 5 '${server}'`);
      rates.push(Math.round(Number(/^tps = ([\d.]+)/m.exec(output)?.[1])));
    }
  }
  if ((await shop.volume()).mirror?.term !== before?.term)
    throw new Error('the mirror did not stay synchronous');

  await remove();
  say(
    `transactions per second, skep and by hand: ${contenders.map(({ rates }) => rates.join(' ')).join(' | ')}`,
  );
  return contenders.map(({ rates }) => median(rates));
}

/** Attempts overlap, so that one which hangs on the dead host does not delay the next. */
async function cutPower(primary: string, port: number): Promise<number> {
  const rig = rigHere();
  await rig.must(primary, 'sync -f /var/lib/docker');
  await sleep(Math.random() * 10_000);
  await rig.run(['kill', primary, '--drop-writes']);
  const cutAt = Number(readFileSync(`${rig.folder}/hosts/${primary}/cut-at`, 'utf8')) * 1_000;

  const commits: number[] = [];
  while (commits.length === 0) {
    if (Date.now() - cutAt > failoverTimeoutMs)
      throw new Error(`no commit on port ${port} after the power cut`);
    for (const host of hosts.filter((one) => one !== primary)) {
      const write = [serverAt(host, port), '-Xqc', `create table probe_${host}_${Date.now()} ()`];
      run(`${postgresBin}/psql`, write, { deadlineMs: 60_000 }).then(
        ({ code }) => code === 0 && commits.push(Date.now()),
        () => undefined,
      );
    }
    await sleep(attemptEveryMs);
  }

  await rig.run(['start', primary]);
  return Math.round((Math.min(...commits) - cutAt) / 100) / 10;
}
