/** Scenario 114: etcd and package updates on a mixed Debian 12 and 13 cluster, new server addresses, and the way back to etcd 3.4. */
import { existsSync } from 'node:fs';
import type { Servers } from '../../../src/api/auth/server-shapes.ts';
import type { Status } from '../../../src/api/status/status-shapes.ts';
import type { Examination } from '../../../src/cli/run/examine.ts';
import { minorOf } from '../../../src/model/etcd-version.ts';
import { eventually, within } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { addHosts, attempt, laptop, type } from '../hosts/laptop.ts';
import { addressOf, fileOn, mixedRig, must, rig, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { checkShop, containers, hosts, installShop, json, makeHosts, sql, underLoad } from './world.ts';

const upgrade = 'skep upgrade --etcd apt --etcd-minor 3.5 --yes';
const config = '/etc/skep/agent.yaml';
const data = '/var/lib/skep';

export const securityUpdates: Playable = {
  id: 114,
  name: 'security-updates',
  fault:
    'On Debian 12 and 13 under load, an etcd 3.4 to 3.5 upgrade is interrupted and resumed, and the HAProxy, dnsmasq and keepalived packages are replaced. Two servers then change address and the third loses power',
  outcome:
    'The updates drop no requests and restart no containers, and quorum holds. Restoring the backup returns the cluster to etcd 3.4',
  headline: /requests, failed/,
  async play(notes) {
    await installCluster(notes);
    await checkRefusals(notes);

    const before = await containers(hosts);
    await underLoad(notes, async () => {
      await upgradeEtcd(notes);
      await replacePackages(notes);
    });
    const after = await containers(hosts);
    notes.holds('the updates restart no container', after === before, `${before} → ${after}`);

    await partitionFollowers(notes);
    await renumberServers(notes);
    await restorePreviousEtcd(notes);
  },
};

const listServers = async (host = 'h2'): Promise<Servers> =>
  JSON.parse(await must(host, 'skep server ls -o json')) as Servers;

const waitForServers = (
  what: string,
  isMet: (servers: Servers) => boolean,
  host?: string,
): Promise<Servers> =>
  eventually(what, async () => {
    const servers = await listServers(host);
    if (!isMet(servers)) throw new Error(JSON.stringify(servers));
    return servers;
  });

const waitUntilHealthy = (): Promise<Servers> =>
  waitForServers('three healthy servers', ({ survives }) => survives === 1);

/** Checks the version of each running etcd process directly, instead of relying on Skep. */
async function checkEtcdVersions(notes: Notes, when: string, expected: string): Promise<void> {
  const ask = "/proc/$(pgrep -x etcd)/exe --version | awk 'NR == 1 { print $3 }'";
  const versions = await Promise.all(hosts.map((host) => must(host, ask)));
  const found = versions.map(minorOf).sort().join(' ');
  notes.holds(`the servers run etcd ${expected} ${when}`, found === expected, found);
}

async function checkDoctor(notes: Notes, expected: 'ok' | 'warn'): Promise<void> {
  const { groups } = JSON.parse((await shell(laptop, 'skep doctor -o json')).stdout) as Examination;
  const checks = groups.flatMap((group) => group.checks).filter(({ id }) => id === 'etcd.version');
  const isMet = checks.filter(({ verdict }) => verdict === expected).length === hosts.length;
  notes.holds(`the doctor rates the etcd version as ${expected}`, isMet, JSON.stringify(checks));
}

async function installCluster(notes: Notes): Promise<void> {
  await makeHosts(hosts.length, mixedRig);
  const plan = await type(notes, 'skep host add root@h1 root@h2 root@h3 --plan');
  notes.holds('a new mixed cluster would get etcd 3.5', /\b3\.5\.\d+/.test(plan), plan);

  // Starting on Debian 12 alone gives the cluster etcd 3.4.
  await addHosts(notes, ['h1']);
  await installShop(notes);

  // The hosts are offline, so a local archive serves their distribution's etcd package.
  const serveArchive = `set -e; mkdir /srv/apt; cd /srv/apt; cp /var/cache/apt/archives/etcd-server_*.deb etcd.deb
    { dpkg-deb -f etcd.deb; echo Filename: ./etcd.deb; echo Size: $(stat -c %s etcd.deb)
      echo SHA256: $(sha256sum etcd.deb | cut -c 1-64); } >Packages
    echo 'deb [trusted=yes] copy:/srv/apt ./' >/etc/apt/sources.list`;
  for (const host of hosts) await must(host, serveArchive);
}

async function checkRefusals(notes: Notes): Promise<void> {
  await waitUntilHealthy();
  await checkDoctor(notes, 'warn');

  const skipping = await attempt(notes, upgrade.replace('3.5', '3.6'));
  notes.holds('skipping a minor version is refused', skipping.code !== 0 && skipping.output.includes('3.6'));

  await must('h3', `echo 'etcdBinary: /opt/skep/current/etcd' >>${config}`);
  const overridden = await attempt(notes, upgrade);
  notes.holds('etcdBinary is reported', overridden.code !== 0 && overridden.output.includes('etcdBinary'));
  await must('h3', `sed -i /^etcdBinary:/d ${config}`);

  await checkEtcdVersions(notes, 'after the refusals', '3.4 3.4 3.4');
}

async function upgradeEtcd(notes: Notes): Promise<void> {
  // Kill the command while the first server is switching to the new etcd.
  const interrupted = attempt(notes, `echo $$ >upgrade.pid; exec ${upgrade}`);
  const first = await within(900_000, 'a server starts to upgrade', () => {
    const host = hosts.find((one) => existsSync(fileOn(one, `${data}/etcd-program/etcd-3.4`)));
    if (host === undefined) throw new Error('none has set its etcd 3.4 aside');
    return host;
  });
  await must(laptop, 'kill -KILL $(cat upgrade.pid)');
  await interrupted;
  await waitUntilHealthy();
  await checkEtcdVersions(notes, 'after the interruption', '3.4 3.4 3.5');

  const pid = await must(first, 'pgrep -x etcd');
  await type(notes, upgrade);
  notes.holds('resuming skips the upgraded server', (await must(first, 'pgrep -x etcd')) === pid);
  await checkEtcdVersions(notes, 'after resuming', '3.5 3.5 3.5');
  await checkDoctor(notes, 'ok');
}

async function replacePackages(notes: Notes): Promise<void> {
  const programs = ['haproxy', 'dnsmasq', 'keepalived'];
  const inode = (program: string): string => `stat -c %i /usr/sbin/${program}`;
  const inodesOn = (host: string) => Promise.all(programs.map((program) => must(host, inode(program))));
  for (const host of hosts) {
    const before = await inodesOn(host);
    await type(notes, 'cd /var/cache/apt/archives; dpkg -i haproxy_* dnsmasq-base_* keepalived_*', host);
    const unchanged = (await inodesOn(host)).filter((one, index) => one === before[index]);
    notes.count(`binaries on ${host} that dpkg did not replace`, unchanged.length, 0);
  }

  for (const program of programs) {
    const running = `for pid in $(pgrep -x ${program}); do stat -Lc %i /proc/$pid/exe; done | sort -u`;
    await eventually(`only the new ${program} runs`, () =>
      Promise.all(hosts.map((host) => must(host, `sleep 1; [ "$(${running})" = "$(${inode(program)})" ]`))),
    );
    notes.say(`only the new ${program} runs`);
  }
}

/** Both followers still reach the leader, but could not form a quorum without it. */
async function partitionFollowers(notes: Notes): Promise<void> {
  const { rows } = await waitUntilHealthy();
  const leader = rows.find(({ isLeader }) => isLeader)?.server ?? '';
  await rig('partition', ...hosts.filter((host) => host !== leader));

  const isReported = (servers: Servers): boolean =>
    servers.rows.some((row) => row.unreachablePeers !== undefined);
  const { survives } = await waitForServers('the leader reports the broken link', isReported, leader);
  notes.count('server failures tolerated while the followers are partitioned', survives, 0);
  const { problemList } = JSON.parse((await shell(leader, 'skep status -o json')).stdout) as Status;
  notes.holds(
    'the status has the problem server.peers',
    problemList.some(({ code }) => code === 'server.peers'),
  );

  await rig('heal');
  await waitUntilHealthy();
}

async function renumber(host: string, address: string): Promise<void> {
  await rig('renumber', host, address);
  await must(
    host,
    `sed -i 's/^address:.*/address: ${address}/' ${config}; systemctl enable skep; systemctl restart skep`,
  );
}

/** The hardest order: h3 is down while h1 moves and becomes the leader, so neither knows the other's new address. */
async function renumberServers(notes: Notes): Promise<void> {
  await must('h3', 'systemctl disable --now skep');
  await renumber('h1', '10.0.0.21');
  await waitForServers(
    'h1 is back',
    ({ rows }) => rows[0]?.apiAddress === '10.0.0.21:7400' && rows[0].isReachable,
  );
  // A leader hands over before it is defragmented.
  await type(notes, 'skep server defrag h2 --yes', 'h2');
  await waitForServers('h1 is the leader', ({ rows }) => rows[0]?.isLeader === true);
  await renumber('h3', '10.0.0.23');
  await waitUntilHealthy();

  await rig('kill', 'h2');
  for (const host of ['h1', 'h3'])
    await eventually(`${host} accepts a write`, () => must(host, `skep cell label ${host} moved=yes`));
  notes.count('server failures tolerated without h2', (await listServers('h1')).survives, 0);

  await rig('start', 'h2');
  await eventually('the database is up', () => sql('SELECT 1'));
  await checkShop(notes, 'with the new addresses');
}

/** The manual's procedure, with the backup from before the first server was upgraded. */
async function restorePreviousEtcd(notes: Notes): Promise<void> {
  for (const host of hosts)
    await type(
      notes,
      `systemctl stop skep && cp ${data}/etcd-program/etcd-3.4 ${data}/etcd-program/etcd`,
      host,
    );

  const backup = `$(ls ${data}/before-etcd-3.5-* | head -n 1)`;
  await type(notes, `skep backup restore ${backup} --yes && systemctl start skep`, 'h2');
  const rejoin = `mv ${data}/etcd ${data}/etcd.old && sed -i /^join:/d ${config} &&
    echo 'join: [${addressOf('h2')}:7400]' >>${config} && systemctl start skep`;
  for (const host of ['h1', 'h3']) await type(notes, rejoin, host);

  await waitUntilHealthy();
  await checkEtcdVersions(notes, 'after the restore', '3.4 3.4 3.4');
  // The hosts have rebooted since the backup, so the restored state replaces their containers.
  await eventually('the database is up', () => sql('SELECT 1'));
  await checkShop(notes, 'after the restore');
  const cell = await json<unknown>('skep cell show h1');
  notes.holds('the state is that of the backup', !JSON.stringify(cell).includes('"moved"'));
}
