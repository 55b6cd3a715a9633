/**
 * A wireguard-go mesh of three hosts: h1 is the server, h2 is a cell without an endpoint, and h3 makes invalid join
 * attempts. Each test builds on the previous one.
 */
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest';
import { readBackup, verifyBackup } from '../../../src/store/backup-file.ts';
import { notLongRun } from '../../kit/long-run.ts';
import { type MeshHosts, meshHosts, meshRig } from '../../kit/mesh-hosts.ts';
import { spotsOf } from '../../kit/networking/spots.ts';
import { idler, webServer } from '../../kit/networking/web-lrps.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const reason = notLongRun ?? (await whyNoHosts());
const rig = meshRig();
let net: MeshHosts;

function hostTest(name: string, body: () => Promise<void>): void {
  test.skipIf(because(reason))(name, async () => {
    onTestFailed(async () => void process.stderr.write(await net.logs()));
    await body();
  });
}

beforeAll(async () => {
  if (reason === undefined) net = await meshHosts(rig, { count: 3, hosts: ['h1', 'h2'], endpoints: ['h1'] });
});
afterAll(async () => {
  if (reason === undefined) await rig.run(['down']);
});

const limits = () => ({ signal: AbortSignal.timeout(60_000) });
const listed = async () => (await net.api().call('listMeshHosts', {}, limits())).rows;
const edit = (host: string, change: string) => rig.must(host, `sed -i '${change}' /etc/skep/agent.yaml`);

async function restartAgent(host: string): Promise<void> {
  await net.signalAgent(host, 'TERM');
  await net.startAgent(host);
}

const untilServed = (): Promise<void> =>
  eventually('the container on h1 reaches the one on h2', async () => {
    const answer = await spotsOf(rig).at({ host: 'h1', in: 'visitor' }, 'timeout 5 wget -qO- http://web');
    expect(answer.stdout.trim(), answer.stderr).toBe('0');
  });

hostTest('hosts get addresses, and a service crosses the tunnel', async () => {
  expect(await listed()).toMatchObject([
    { name: 'h1', address: '198.18.0.1', endpoint: '10.77.0.11:7403', publicKey: await net.keyOf('h1') },
    { name: 'h2', address: '198.18.0.2', publicKey: await net.keyOf('h2') },
  ]);
  await net.insist(['cell', 'cordon', 'h1']);
  await net
    .api()
    .call(
      'desireLrp',
      { body: { guid: 'web', domain: 'shop', expose: [{ port: 80 }], ...webServer(80) } },
      limits(),
    );
  await eventually('web runs on h2', async () => {
    expect(await rig.must('h2', 'docker ps -q --filter label=skep.guid=web')).not.toBe('');
  });
  await net.insist(['cell', 'uncordon', 'h1']);
  const visitor = { guid: 'visitor', domain: 'shop', everyCell: true, ...idler };
  await net.api().call('desireLrp', { body: visitor }, limits());
  await untilServed();
  // Hosts sync constantly, so these requests must not be logged.
  expect(await rig.must('h1', 'cat /var/log/agent.log')).not.toContain('/v1/mesh/sync');
});

hostTest('a packet from outside with a source in the mesh reaches nothing', async () => {
  const count = 'udp dport 9 counter';
  await rig.must(
    'h2',
    `sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.eth0.rp_filter=0
    nft 'add table ip seen; add chain ip seen in { type filter hook input priority 0; }
      add rule ip seen in ip saddr 198.18.0.1 ${count}; add rule ip seen in ip saddr 10.77.0.13 ${count}'`,
  );
  // Send a legitimate packet second. Its arrival shows that the forged one had time to arrive.
  await rig.must(
    'h3',
    `ip address add 198.18.0.1/32 dev lo
    ip route add 10.77.0.12 dev eth0 src 198.18.0.1; bash --norc -c 'echo forged >/dev/udp/10.77.0.12/9'
    ip route del 10.77.0.12; ip address del 198.18.0.1/32 dev lo; bash --norc -c 'echo honest >/dev/udp/10.77.0.12/9'`,
  );
  const seen = await eventually('the honest packet arrives', async () => {
    await rig.must('h3', `bash --norc -c 'echo honest >/dev/udp/10.77.0.12/9'`);
    const text = await rig.must('h2', 'nft list table ip seen');
    expect(text).toMatch(/10\.77\.0\.13 .* packets [1-9]/);
    return text;
  });
  expect(seen).toMatch(/198\.18\.0\.1 .* packets 0/);
});

hostTest('a host changes its key, and no private key is in a backup', async () => {
  const before = await net.keyOf('h2');
  await net.insist(['mesh', 'rekey', 'h2']);
  await eventually('h2 uses the key of its record', async () => {
    expect((await listed())[1]?.publicKey).toBe(await net.keyOf('h2'));
  });
  expect(await net.keyOf('h2')).not.toBe(before);
  await untilServed();
  await net.insist(['backup', 'save', '/root/backup']);
  const file = await verifyBackup(`${rig.rootOf('h1')}/root/backup`, limits().signal);
  let backup = '';
  for await (const portion of readBackup(file)) backup += portion.map(({ value }) => value).join();
  expect(backup).toContain(await net.keyOf('h2'));
  for (const host of net.hosts)
    expect(backup).not.toContain((await rig.must(host, 'cat /var/lib/skep/pki/mesh.key')).trim());
});

hostTest('a host that routes the range already is refused', async () => {
  await rig.must('h3', 'ip route add 198.18.7.0/24 dev eth0');
  await net.join('h3');
  await net.untilLogged('h3', 'route 198.18.7.0/24 on h3 conflicts with the mesh range 198.18.0.0/16');
  await rig.must('h3', 'ip route del 198.18.7.0/24');
});

hostTest('a host with the key of another is refused', async () => {
  const key = (await rig.must('h2', 'cat /var/lib/skep/pki/mesh.key')).trim();
  await rig.must('h3', `echo ${key} >/var/lib/skep/pki/mesh.key`);
  await net.startAgent('h3');
  await net.untilLogged('h3', 'h3 has the same WireGuard key as h2');
  expect((await listed()).map(({ name }) => name)).toEqual(['h1', 'h2']);
  await rig.must('h3', 'rm /var/lib/skep/pki/mesh.key');
});

hostTest('a host reports an unresponsive endpoint, and joins once it is fixed', async () => {
  await edit('h1', 's/"endpoint":"10.77.0.11"/"endpoint":"10.77.0.11:7499"/');
  await restartAgent('h1');
  await eventually('h1 has moved', async () => expect((await listed())[0]?.endpoint).toMatch(/:7499/));
  await net.join('h3', { meshEndpoints: ['h1'] });
  await net.untilLogged('h3', 'no WireGuard response from h1 at 10.77.0.11:7499');
  await untilServed();
  await edit('h1', 's/:7499//');
  await restartAgent('h1');
  await net.untilReaches('h3', 'h1');
  await net.untilReaches('h3', 'h2');
});

hostTest('a host that returns with an old list learns the new keys, and drops a revoked host', async () => {
  await rig.run(['kill', 'h2']);
  await net.insist(['mesh', 'rekey', 'h1']);
  await net.insist(['cert', 'revoke', 'h3', '--yes']);
  await rig.run(['start', 'h2']);
  await eventually('h2 has only the new key of h1', async () =>
    expect((await rig.must('h2', 'wg show skepwg peers')).trim()).toBe(await net.keyOf('h1')),
  );
  await net.untilReaches('h2', 'h1');
  await untilServed();
});

hostTest(
  'the interface is restored without the agent or etcd, and no traffic leaks in the meantime',
  async () => {
    for (const host of net.hosts) await net.signalAgent(host, 'KILL');
    await rig.must('h2', 'ip link del skepwg');
    expect((await rig.shell('h2', 'ip route get 198.18.0.1')).stderr).toContain('No route to host');
    await rig.must('h2', 'sh /opt/skep/packaging/mesh.sh /var/lib/skep/mesh up');
    await net.untilReaches('h2', 'h1');
    for (const host of net.hosts) await net.startAgent(host);
    await net.whole();
  },
);

hostTest('flushed rules and a dead wireguard-go are repaired', async () => {
  await rig.must('h2', 'nft delete table ip skep-mesh; kill -s KILL $(pidof wireguard-go)');
  await eventually('the rules are back', () => rig.must('h2', 'nft list table ip skep-mesh'));
  await untilServed();
});

hostTest('a new machine restores the cluster, and the others find it', async () => {
  await net.insist(['backup', 'save', '/root/later']);
  await net.signalAgent('h1', 'KILL');
  await rig.must(
    'h1',
    'sh /opt/skep/packaging/mesh.sh /var/lib/skep/mesh remove; mv /var/lib/skep /root/lost',
  );
  await net.insist(['backup', 'restore', '/root/later', '--yes']);
  await net.startAgent('h1');
  await net.whole();
  expect((await listed())[0]).toMatchObject({ address: '198.18.0.1', publicKey: await net.keyOf('h1') });
  await untilServed();
});

hostTest('a revoked host reaches nothing', async () => {
  expect(await net.reaches('h2', '198.18.0.1')).toBe(true);
  await net.insist(['cert', 'revoke', 'h2', '--yes']);
  await eventually('h1 has dropped h2', async () => {
    expect(await rig.must('h1', 'wg show skepwg peers')).not.toContain(await net.keyOf('h2'));
  });
  expect(await net.reaches('h2', '198.18.0.1')).toBe(false);
});
