/** Tests host changes made outside Skep, with real Docker. Each test builds on the previous one. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type NetworkHosts, networkHosts } from '../kit/networking/network-hosts.ts';
import { whyNoHosts } from '../kit/rig.ts';
import { because } from '../kit/skips.ts';
import { eventually } from '../kit/wait.ts';

const reason = await whyNoHosts();
const hostTest = test.skipIf(because(reason));
let net: NetworkHosts;

beforeAll(async () => {
  if (reason === undefined) net = await networkHosts({ servers: 3 });
});
afterAll(() => net?.remove());

const skep = (line: string) => net.insist(line.split(' '));
const run = (line: string) => skep(`run ${line} --stop-grace 0s -- sleep 9999`);
const status = async () => (await net.skep(['status', '-o', 'json'])).stdout;
const until = (code: string, isThere = true) =>
  eventually(`${code}: ${isThere}`, async () => {
    const text = await status();
    expect(text.includes(`"${code}"`), text).toBe(isThere);
  });
const tagsOn = async (host: string) =>
  (
    await net.rig.must(host, "docker images skep-test/app --format '{{.Tag}}' | grep -v skep- | sort | xargs")
  ).trim();

async function restartAgent(host: string, meanwhile = 'true'): Promise<void> {
  await net.signalAgent(host, 'TERM');
  await net.rig.must(host, meanwhile);
  await net.startAgent(host);
}

async function push(tag: string): Promise<void> {
  const commit = `docker commit -c 'ENV TAG=${tag}' $(docker create skep-test/busybox:1 true) skep-test/app:${tag}`;
  await net.rig.must('h1', commit);
  await skep(`image push skep-test/app:${tag} --all`);
}

hostTest(
  'pruning keeps the images of stopped services and schedules, and images that Skep did not pull',
  async () => {
    for (const tag of ['job', 'old', 'stopped']) await push(tag);
    await run('idle skep-test/app:stopped -n 0');
    await skep('schedule add night daily skep-test/app:job -- true');
    await skep('image prune --yes');
    expect([await tagsOn('h1'), await tagsOn('h2')]).toEqual(['job old stopped', 'job stopped']);
  },
);

hostTest('a host deletes old images before its disk usage triggers a warning', async () => {
  await push('aged');
  await restartAgent('h2', `sed -i -E 's/"at":[0-9]+/"at":1/g' /var/lib/skep/images.json`);
  await net.settled();
  const kb = `$(df -Pk /var/lib/docker | awk 'NR == 2 { print int(($3 + $4) * 0.82 - $3) }')`;
  await net.rig.must('h2', `fallocate -l ${kb}K /var/lib/docker/filler`);
  await eventually('it is gone', async () => expect(await tagsOn('h2')).toBe('job stopped'));
  expect(await tagsOn('h3')).toContain('aged');
  await net.rig.must('h2', 'rm /var/lib/docker/filler');
});

hostTest('nothing is scheduled on a host after a firewall flush, until Docker restarts', async () => {
  await net.rig.must('h2', 'nft flush ruleset');
  await until('network.docker');
  await run('fresh skep-test/busybox:1 --app fresh -n 3');
  expect(await skep('ps fresh')).not.toMatch(/\bh2\b/);
  expect(await skep('events')).not.toContain('crashed');
  await net.rig.run(['restart-docker', 'h2']);
  await until('network.docker', false);
});

hostTest(
  'the removal of a server ends when the others have restarted their etcd',
  async () => {
    await skep('host rm h3 --no-uninstall --force --yes');
    for (const host of ['h1', 'h2'])
      await net.rig.must(host, 'grep -q trust.etcd_restarts /var/log/agent.log');
    expect(await status()).not.toContain('server.silent');
  },
  180_000,
);

hostTest("Docker's own prune is reported", async () => {
  for (const host of ['h1', 'h2']) await net.rig.must(host, 'docker system prune -af');
  await until('image.lost');
  expect(await status()).toContain('schedule night');
});

hostTest(
  'a lost address is reported, and then the ports that are bound to it',
  async () => {
    await skep('server auto off');
    await skep('server remove h2 --force --yes');
    await skep('image push skep-test/busybox:1 --all');
    await run('ports skep-test/busybox:1 -p 80 --every-cell');
    const old = net.rig.addressOf('h2');
    const next = old.replace(/\d+$/, '22');
    await net.rig.must('h2', `ip address del ${old}/24 dev eth0 && ip address add ${next}/24 dev eth0`);
    expect((await net.skep(['doctor'], 'h2')).stdout).toContain(`address ${old} is not assigned`);
    await restartAgent('h2', `sed -i 's/${old}/${next}/' /etc/skep/agent.yaml`);
    await until('network.old-address');
    await skep('restart ports --yes');
    await until('network.old-address', false);
  },
  180_000,
);
