/**
 * Happy-path tests for several features, on two hosts with a mesh. They share the cluster, so each must use its own
 * names and must not stop any part of it.
 */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { GitServer } from '../kit/applications/git-server.ts';
import { run, testImage } from '../kit/e2e-cluster.ts';
import { type MeshHosts, meshHosts, meshRig } from '../kit/mesh-hosts.ts';
import { whyNoHosts } from '../kit/rig.ts';
import { because } from '../kit/skips.ts';
import { eventually } from '../kit/wait.ts';

const rig = meshRig();
let net: MeshHosts;

/** Returns standard output, or both streams of a command that must fail. */
async function skep(words: string, { script = '', code = 0 } = {}): Promise<string> {
  const result = await net.skep([...words.split(' '), ...(script === '' ? [] : ['--', 'sh', '-c', script])]);
  expect(result.code, result.stdout + result.stderr).toBe(code);
  return code === 0 ? result.stdout : result.stdout + result.stderr;
}

const service = (script: string, more: object = {}) => ({
  image: testImage,
  command: ['sh', '-c', script],
  restart: 'always',
  mem_limit: '32m',
  stop_grace_period: '0s',
  'x-skep': { update: { steadyMs: 0, watchMs: 0 } },
  ...more,
});
const idle = 'exec sleep 100000';
const onHost = (host: string) => ({ deploy: { placement: { constraints: [`node.hostname == ${host}`] } } });
const withData = { volumes: ['data:/data'] };

function up(name: string, services: object, { flags = '', code = 0 } = {}): Promise<string> {
  writeFileSync(`${rig.rootOf('h1')}/root/${name}.yaml`, JSON.stringify({ services, volumes: { data: {} } }));
  return skep(`up ${name} -f /root/${name}.yaml --yes ${flags}`.trim(), { code });
}

/** Starts a program in the network of the rig's client, until the test ends. */
function serveOutside(...words: string[]): void {
  const child = spawn('nsenter', [`--net=${rig.networkOf('client')}`, ...words], { stdio: 'ignore' });
  onTestFinished(() => void child.kill());
}

describe.skipIf(because(await whyNoHosts()))('on a shared cluster', () => {
  beforeAll(async () => {
    net = await meshHosts(rig, { count: 2, hosts: ['h1', 'h2'], endpoints: ['h1'] });
  });
  afterAll(() => rig.run(['down']));

  test('mesh: a container reaches a service on the other host through the tunnel', async () => {
    const serve = 'head -c 2000000 /dev/zero >/www/big; exec httpd -f -p 80 -h /www';
    await up('far', {
      web: service(serve, { expose: [80], ...onHost('h2') }),
      client: service(idle, onHost('h1')),
    });
    const received = async () => Number((await rig.must('h1', 'wg show skepwg transfer')).split('\t')[1]);
    const before = await received();

    const download = () => skep('exec far_client', { script: 'timeout 20 wget -qO- http://web/big | wc -c' });
    await expect.poll(download).toBe('2000000\n');
    expect((await received()) - before).toBeGreaterThan(2_000_000);
  });

  test('services: a name resolves to its service, and other applications are blocked', async () => {
    await up('own', { web: service('echo hello >/www/page; exec httpd -f -p 80 -h /www', { expose: [80] }) });
    await up('other', { client: service(idle) });
    const fetchIn = (lrp: string, host: string) =>
      skep(`exec ${lrp}`, { script: `timeout 1 wget -qO- http://${host}/page || echo closed` });

    await expect.poll(() => fetchIn('own_web', 'web')).toBe('hello\n');
    const address = await skep('exec own_web', {
      script: 'ping -c1 -W1 web | sed -n "1s/.*(\\([0-9.]*\\)).*/\\1/p"',
    });
    expect(await fetchIn('own_web', address.trim())).toBe('hello\n');
    expect(await fetchIn('other_client', address.trim())).toBe('closed\n');
  });

  test('volumes, logs: data moves to the other host, and the logs cover both hosts', async () => {
    await skep('volume add moved --host h1');
    const script = `echo row >>/data/rows; echo "rows: $(wc -l </data/rows)"; ${idle}`;
    await skep(`run mover ${testImage} -m 32 --stop-grace 0s -v moved:/data`, { script });
    await expect.poll(() => skep('logs mover')).toContain('rows: 1');

    await skep('volume move moved h2');
    await expect.poll(() => skep('logs mover --since 10m')).toMatch(/rows: 1[^]*rows: 2/);
    expect(JSON.parse(await skep('volume show moved -o json'))).toMatchObject({ home: 'h2' });
  });

  test('tasks: a task runs to completion, and a failed one reports why', async () => {
    expect(await skep(`task run good ${testImage}`, { script: 'echo $((6 * 7))' })).toContain('42');
    expect(await skep(`task run bad ${testImage}`, { script: 'exit 3', code: 3 })).toContain('exit 3');
  });

  test("schedules: jobs with --in and --like use the service's data", async () => {
    await up('jobs', { db: service(idle, withData) });
    const rarely = (name: string, how: string, script: string) =>
      net.insist(['schedule', 'add', name, '0 3 29 2 *', how, 'jobs_db', '--', 'sh', '-c', script]);
    await rarely('dump', '--in', 'echo row >>/data/dump');
    await rarely('count', '--like', 'echo "lines: $(wc -l </data/dump)"');

    await skep('schedule run dump');
    await skep('schedule run count');
    expect(await skep('schedule logs count')).toContain('lines: 1');
  });

  test('rehearsals: a migration fails on a copy and leaves the real data intact', async () => {
    const db = service(idle, withData);
    await up('shop', { db });
    await skep('exec shop_db', { script: 'echo real-row >/data/rows' });

    const migrate = service('cat /data/rows; rm /data/rows; exit 1', { ...withData, restart: 'no' });
    const web = service(idle, { depends_on: { migrate: { condition: 'service_completed_successfully' } } });
    const report = await up('shop', { db, migrate, web }, { flags: '--rehearse', code: 1 });

    expect(report).toContain('real-row');
    expect(report).toContain('FAILED: migrate');
    expect(await skep('exec shop_db', { script: 'cat /data/rows' })).toBe('real-row\n');
    await expect.poll(() => skep('volumes -o name')).not.toContain('-rehearsal-');
  });

  test('git: deploys each commit of a repository over SSH', async () => {
    const git = new GitServer();
    onTestFinished(() => git.stop());
    const address = rig.addressOf('client');
    serveOutside(
      '/usr/sbin/sshd',
      '-D',
      '-f',
      git.at('sshd'),
      `-oListenAddress=${address}`,
      '-oPidFile=none',
    );
    await eventually('sshd answers', () => rig.must('h1', `ssh-keyscan ${address} | grep ssh-ed25519`));
    const hostKey = (await run('ssh-keygen', ['-lf', git.at('host')], { deadlineMs: 60_000 })).stdout.split(
      ' ',
    )[1];
    await skep(`app follow blog ssh://root@${address}${git.at('stacks.git')} --host-key ${hostKey}`);
    git.allow(/ssh-ed25519 \S+/.exec(await skep('app status blog'))?.[0] ?? '');
    await skep(`user grant blog --image ${testImage}`);

    for (const VERSION of ['one', 'two']) {
      git.push({
        'compose.yaml': JSON.stringify({ services: { web: service(idle, { environment: { VERSION } }) } }),
      });
      await skep('app sync blog');
      expect(await skep('exec blog_web', { script: 'echo $VERSION' })).toBe(`${VERSION}\n`);
    }
  });

  test('sinks, alerts: a log line and a test alert reach an external receiver', async () => {
    const address = rig.addressOf('client');
    const file = `${rig.rootOf('client')}/root/received`;
    const receiver = `const keep = (data) => fs.appendFileSync(process.argv[1], data);
      net.createServer((socket) => socket.on('data', keep)).listen(5140);
      http.createServer((asked, answer) => asked.on('data', keep).on('end', () => answer.end())).listen(8000, () => keep('up'));`;
    serveOutside(process.execPath, '-e', receiver, file);
    const received = async () => (await rig.shell('client', 'cat received')).stdout;
    await expect.poll(received).toBe('up');

    await skep(`alert add http://${address}:8000/ --name hook`);
    await skep('alert test hook');
    expect(await received()).toMatch(/^up\{.*test/is);

    await skep(`sink add syslog://${address}:5140`);
    await up('talk', { web: service('while :; do echo line-$((6 * 7)); sleep 1; done') });
    await expect.poll(received).toContain('line-42');
  });
});
