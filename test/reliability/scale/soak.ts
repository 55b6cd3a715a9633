/** Scenario 191: two hours of continuous work on three hosts, with a terminal UI open. */
import { copyFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../../src/base/core/errors.ts';
import { hostCluster } from '../../kit/host-cluster.ts';
import { databaseFile, MirroredShop } from '../../kit/mirror/database.ts';
import { openTerminal } from '../../kit/tui/pty.ts';
import type { Playable } from '../definition.ts';
import { loadImage, loadTestImage } from '../hosts/images.ts';
import { addHosts, laptop, type } from '../hosts/laptop.ts';
import { fileOn, must, rigName, rigScript, usualRig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { hosts, makeHosts } from '../upkeep/world.ts';
import { probeOptions, takeSample } from './gauges.ts';
import { growthOf, type Sample } from './growth.ts';
import { backUpTo, useInstalledRelease } from './laptop.ts';
import { activities, failOver, type Soak, siteFile } from './soak-workload.ts';

const durationMs = 2 * 3_600_000;

export const soakRow: Playable = {
  id: 191,
  name: 'soak',
  fault: 'Two hours of deployments, jobs, syncs, backups, consoles and failovers, with a terminal UI open',
  outcome:
    'Memory, open files, processes, firewall rules, the store and disk usage are flat or within a retention limit',
  packages: ['etcd-client'],
  headline: /heap/,
  async play(notes) {
    await install(notes);
    await runSoak(notes);
  },
};

async function install(notes: Notes): Promise<void> {
  await makeHosts(hosts.length + 1);
  for (const host of [laptop, ...hosts])
    copyFileSync(`${import.meta.dirname}/probe.cjs`, fileOn(host, 'opt/probe.cjs'));
  const dropIn = `[Service]\nEnvironment="NODE_OPTIONS=--max-semi-space-size=4 ${probeOptions}"`;
  for (const host of hosts)
    await must(
      host,
      `cd /etc/systemd/system; mkdir skep.service.d; echo '${dropIn}' >skep.service.d/probe.conf`,
    );

  await addHosts(notes, hosts);
  await useInstalledRelease();
  await loadTestImage(hosts);
  await loadImage('postgres', hosts);

  writeFileSync(fileOn(laptop, 'root/shop.yaml'), databaseFile('lossless'));
  writeFileSync(fileOn(laptop, 'root/site.yaml'), siteFile);
  await type(notes, 'skep up --yes -f shop.yaml && skep up --yes -f site.yaml');
  await backUpTo(notes, 'h4', hosts);
}

const agentPids = async (): Promise<string> =>
  (await Promise.all(hosts.map((host) => must(host, 'systemctl show -P MainPID skep')))).join();

export async function runSoak(notes: Notes): Promise<void> {
  const command = `mkdir -p /run/skep /var/lib/skep; echo $$ >/run/ui.pid; LANG=C.UTF-8 TERM=xterm-256color NODE_OPTIONS='${probeOptions}' exec skep`;
  const soak: Soak = {
    shop: new MirroredShop(usualRig, hostCluster({ rig: usualRig, hosts, servers: 3, program: ['skep'] })),
    ui: openTerminal(['bash', rigScript, 'exec', laptop, 'sh', '-c', command], {
      columns: 160,
      rows: 45,
      env: { RIG: rigName },
    }),
  };
  await soak.ui.untilScreen(/site/);

  const pids = await agentPids();
  const samples: Sample[] = [];
  let failures = 0;
  for (const end = Date.now() + durationMs; Date.now() < end; ) {
    const round = samples.length + 1;
    const report = (name: string) => (error: unknown) => {
      failures += 1;
      notes.say(`FAILED ${name} in round ${round}: ${messageOf(error)}`);
    };
    await Promise.all(Object.entries(activities).map(([name, act]) => act(soak, round).catch(report(name))));
    await failOver(soak, round).catch(report('failover'));

    await sleep(10_000);
    samples.push(await takeSample(hosts));
    notes.say(`round ${round}: ${JSON.stringify(samples.at(-1))}`);
  }

  notes.count('rounds', samples.length, 20, true);
  notes.count('failed operations', failures, 0);
  notes.holds('no agent restarted', (await agentPids()) === pids);
  checkGrowth(notes, samples);
}

/** These grow by design, up to a documented limit that two hours may not reach. */
const retentionLimits: readonly [RegExp, string][] = [
  [/^store event /, 'the maximum number of events'],
  [/skep\/(logs|metrics)\//, 'its disk quota'],
  [/skep\/backups\//, 'the backups.newest and backups.days settings'],
  [/skep\/restic-/, 'the weekly prune'],
  [/skep\/network\//, "the cleanup of removed containers' resolv.conf files"],
];

function checkGrowth(notes: Notes, samples: readonly Sample[]): void {
  for (const gauge of new Set(samples.flatMap((sample) => Object.keys(sample)))) {
    const { before, after, limit } = growthOf(samples, gauge);
    const retention = retentionLimits.find(([pattern]) => pattern.test(gauge))?.[1];
    if (retention !== undefined) notes.say(`${gauge}: ${before} to ${after}, bounded by ${retention}`);
    else notes.count(`${gauge}, from ${before}`, after, limit);
  }
}
