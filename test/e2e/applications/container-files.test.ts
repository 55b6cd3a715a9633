/** A Compose service keeps its files outside mounts, on two real hosts. Each test builds on the previous one. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const reason = await whyNoHosts();
const hostTest = test.skipIf(because(reason));
let net: NetworkHosts;

const composeFile = `
x-box: &box
  image: skep-test/busybox:1
  pull_policy: never
  restart: always
  stop_grace_period: 0s
  x-skep: {update: {steadyMs: 0, watchMs: 0}}
  command: [sh, -c, 'until rm /tmp/crash 2>/dev/null; do sleep 0.2; done; exit 1']
secrets: {token: {file: ./token}}
services:
  web: {<<: *box, ports: ['8080:80'], secrets: [token], deploy: {placement: {constraints: [node.hostname != h1]}}}
  side: {<<: *box, network_mode: 'service:web'}
`;

async function said(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await net.skep(args);
  expect(code, stdout + stderr).toBe(0);
  return stdout + stderr;
}
const inside = (script: string, target = 'shop_web') =>
  net.insist(['exec', target, '--', 'sh', '-c', script]);
const idsOn = (host: string, flags = '') =>
  net.rig.must(host, `docker ps -q ${flags} -f label=skep.guid=shop_web`).then((text) => text.trim());

async function home(): Promise<string> {
  for (const host of net.hosts) if ((await idsOn(host)) !== '') return host;
  throw new Error('web is not running');
}

/** Runs the fault, then expects the same files in new containers on the same host. */
async function survives(fault: (host: string) => Promise<unknown>): Promise<void> {
  const host = await home();
  const before = await idsOn(host);
  await inside('echo x >>/www/upload');
  const files = () =>
    inside('cat /www/upload /run/secrets/token; stat -c %u /www/upload; ls /etc/group 2>&1 || true');
  const expected = await files();
  await fault(host);
  await eventually('it runs again', async () => {
    expect((await idsOn(host)).split('\n').filter((id) => id !== '' && !before.includes(id))).toHaveLength(2);
    expect(await files()).toBe(expected);
  });
  expect(await inside('cat /own', 'shop_web:side')).toContain('side');
}

beforeAll(async () => {
  if (reason !== undefined) return;
  net = await networkHosts({ servers: 1 });
  await net.rig.must(
    'h1',
    `mkdir -p shop; cd shop; echo secret >token; cat >compose.yaml <<'END'${composeFile}END`,
  );
  await said('up', '--yes', '-f', '/root/shop/compose.yaml');
  await inside('mkdir -p /www; touch /www/upload; chown 1000 /www/upload; rm /etc/group');
  await inside('echo side >/own', 'shop_web:side');
}, 600_000);
afterAll(() => net?.remove());

hostTest('files survive a crash', () => survives(() => inside('touch /tmp/crash').catch(() => undefined)));

hostTest('files survive a restart, which stops the old container first', () =>
  survives(async () =>
    expect(await said('restart', 'shop_web')).toContain('stops before its replacement starts'),
  ),
);

hostTest('files survive a stop with an agent restart, and can be copied in the meantime', () =>
  survives(async (host) => {
    await said('stop', '--yes', 'shop');
    await net.signalAgent(host, 'KILL');
    await net.startAgent(host);
    await eventually('the copy works', () => said('cp', 'shop_web:/www/upload', '/root/upload'));
    expect(await net.rig.must('h1', 'cat upload')).toContain('x');
    await said('start', '--yes', 'shop');
  }),
);

hostTest('files survive a crash while no server is reachable', () =>
  survives(async (host) => {
    const before = await idsOn(host);
    await net.signalAgent('h1', 'KILL');
    await net.rig.must(host, `docker kill ${before.replace('\n', ' ')}`);
    await eventually('the host restarts it', async () =>
      expect((await idsOn(host)).split('\n')).toHaveLength(2),
    );
    await net.startAgent('h1');
  }),
);

hostTest('files survive a reboot', () =>
  survives(async (host) => {
    await said('host', 'cordon', host === 'h2' ? 'h3' : 'h2');
    await net.rig.run(['kill', host]);
    await net.rig.run(['start', host]);
    await net.whole();
    await said('host', 'uncordon', host === 'h2' ? 'h3' : 'h2');
  }),
);

hostTest('a drain names substantial files and retains them', async () => {
  const host = await home();
  await inside('mkdir /exports; head -c 2000000 /dev/zero >/exports/report');
  expect(await said('host', 'drain', '--yes', host)).toContain(
    'no longer have access to its data in /exports',
  );
  await eventually('they are retained', async () =>
    expect(await said('volume', 'kept')).toContain('/exports'),
  );
  await eventually('the containers are gone', async () => expect(await idsOn(host, '-a')).toBe(''));

  const [{ id, folder }] = JSON.parse(await net.insist(['volume', 'kept', '-o', 'json']));
  expect(await net.rig.must(host, `wc -c <${folder}/report`)).toBe('2000000\n');
  await said('volume', 'kept', id, '--to', 'exports');
});

hostTest('--recreate discards the files, and down removes stopped containers', async () => {
  const host = await home();
  await inside('touch /file');
  await said('restart', '--recreate', 'shop_web');
  expect(await inside('ls /')).not.toContain('file');
  await said('stop', '--yes', 'shop');
  await said('down', '--yes', 'shop');
  await eventually('the containers are gone', async () => expect(await idsOn(host, '-a')).toBe(''));
});
