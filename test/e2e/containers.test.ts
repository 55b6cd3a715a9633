/** Tests options and devices from inside real containers. Device files like /dev/zero stand in for hardware. */
import { execFileSync } from 'node:child_process';
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { processGuidSchema, taskGuidSchema } from '../../src/model/ids.ts';
import { type E2eCluster, e2eCluster, testImage } from '../kit/e2e-cluster.ts';
import { skepProgram } from '../kit/program.ts';
import { openTerminal } from '../kit/tui/pty.ts';
import { eventually } from '../kit/wait.ts';

let cluster: E2eCluster;
const folder = mkdtempSync(join(tmpdir(), 'skep-devices-'));

beforeAll(async () => {
  const devices = ['a', 'b'].map((unit) => ({
    name: 'stick',
    path: join(folder, unit),
    containerPath: `/dev/stick-${unit}`,
  }));
  for (const { path } of devices) {
    execFileSync('mknod', ['-m', '660', path, 'c', '1', '5']);
    chownSync(path, 0, 20);
  }
  const cell = {
    devices,
    allowCapabilities: ['NET_ADMIN'],
    allowOptions: ['seccomp=unconfined'],
    services: false,
  };
  cluster = await e2eCluster({ cells: 2, servers: 1, own: { 'cell-2': { cell } } });
});
afterAll(async () => {
  await cluster?.stop();
  rmSync(folder, { recursive: true });
});

const skep = (line: string, script?: string) =>
  cluster.skep([
    ...line.split(/\s+/),
    ...(script === undefined ? [] : [testImage, '--entrypoint', '/bin/sh', '--', '-c', script]),
  ]);
const shows = (line: string, text: string) =>
  eventually(`skep ${line}`, async () => expect((await skep(line)).stdout).toContain(text));

test('applies each container option', async () => {
  const { stdout, stderr } = await skep(
    `task run all --cap-drop ALL --cap-add NET_ADMIN --read-only --init --ulimit nofile=100:200
      --sysctl net.core.somaxconn=77 --shm-size 5m --hostname mail.test --tmpfs /scratch:size=3m`,
    `grep CapEff /proc/self/status; touch /x 2>&1; cat /proc/1/comm; ulimit -Sn; ulimit -Hn; cat /proc/sys/net/core/somaxconn
      grep /dev/shm /proc/mounts; hostname; touch /scratch/x && grep /scratch /proc/mounts`,
  );
  const expected = [
    '0000000000001000',
    'Read-only',
    'init',
    '100',
    '200',
    '77',
    'size=5120k',
    'mail.test',
    'size=3072k',
  ];
  expect(stdout.trim().split('\n'), stderr).toEqual(expected.map((text) => expect.stringContaining(text)));
});

test('applies the remaining options and a label constraint, and lets an entrypoint drop root', async () => {
  // A task's log is only kept if it fails.
  const script = `hostname; cat /proc/sys/kernel/domainname; echo $WHERE; id -G; grep '^Seccomp:' /proc/self/status
    grep -h -e mail -e 192.0.2.53 -e corp -e ndots /etc/hosts /etc/resolv.conf | sort
    mkdir /data && chown app /data && chmod 700 /data
    su app -c 'touch /data/x && stat -c %u /data/x'; exit 1`;
  const guid = taskGuidSchema.parse('more');
  expect((await skep('cell label cell-2 disk=SSD')).stdout).toBe('disk=SSD\n');
  const body = {
    guid,
    image: testImage,
    entrypoint: [],
    action: { kind: 'run' as const, args: ['/bin/sh', '-c', script] },
    placement: { constraints: ['node.labels.disk == ssd', 'node.role != manager'] },
    templates: true,
    env: [{ name: 'WHERE', value: '{{.Service.Name}}@{{ .Node.Hostname }}{{.Other}}' }],
    hostname: 'db-{{.Task.Slot}}',
    domainname: 'example.test',
    groupAdd: ['4242'],
    securityOpt: ['seccomp=unconfined'],
    extraHosts: [{ name: 'mail', address: '192.0.2.25' }],
    dns: ['192.0.2.53'],
    dnsSearch: ['corp.test'],
    dnsOptions: ['ndots:2'],
    memoryReservationMb: 512,
    logging: { driver: 'local', options: { 'max-size': '1m' } },
  };
  await cluster.client().call('desireTask', { body }, { signal: AbortSignal.timeout(60_000) });
  await shows('task logs more', '| 1000\n');
  expect(
    (await skep('task logs more')).stdout
      .replaceAll(/^.*?\| /gm, '')
      .replaceAll(/[ \t]+/g, ' ')
      .trim()
      .split('\n'),
  ).toEqual([
    'db-1',
    'example.test',
    'more@cell-2{{.Other}}',
    '0 4242',
    'Seccomp: 0',
    '192.0.2.25 mail',
    'nameserver 192.0.2.53',
    'options ndots:2',
    'search corp.test',
    '1000',
  ]);
  await skep('run picky --constraint node.labels.disk==ssd --constraint node.role==manager -d', 'true');
  await shows('why picky', 'skep host label cell-1 disk=ssd');
});

test('why names the missing host setting, even if no cell gets an instance', async () => {
  await skep('run locker --every-cell --ulimit memlock=-1 -d', 'true');
  await shows('why locker', 'ulimit memlock (cell.allowUlimits)');
});

test('captures long lines and the last output with a TTY', async () => {
  const { code, stdout } = await skep(
    'task run words --tty',
    `tty; printf '%040000d\\n' 0; printf '\\033[31mno config\\033[0m\\n' >&2; exit 3`,
  );
  expect(code).toBe(3);
  expect(stdout.split('\r\n').slice(0, 2)).toEqual(['/dev/pts/0', '0'.repeat(40_000)]);
  await shows('task show words -o json', '"line": "no config"');
});

test('attach forwards keys and size, Ctrl-C only detaches, and the stop signal is delivered', async () => {
  const script =
    'trap "echo got USR1; exit" USR1; while :; do read -t 1 -n 1 key && echo " key $key at $(stty size)"; done';
  expect(await skep('run keys --tty --stop-signal USR1', script)).toMatchObject({ code: 0 });
  const attach = async (key: string) => {
    const env = { SKEP_SERVER: cluster.agentNamed('cell-1').api };
    const terminal = openTerminal([...skepProgram, 'attach', '-i', 'keys'], { columns: 91, rows: 27, env });
    onTestFinished(() => terminal.close());
    await eventually('the key arrives', async () => {
      terminal.type(key);
      expect(await terminal.screen()).toContain(`key ${key} at 27 91`);
    });
    return terminal;
  };
  const first = await attach('a');
  first.type('\u0003');
  expect(await first.ended).toBe(0);
  const second = await attach('b');
  await shows('logs keys', 'key a at');
  await skep('scale keys 0 -y');
  await second.untilScreen(/got USR1/);
});

test('each container gets its own device, even after an agent restart', async () => {
  const script = 'echo has /dev/stick* $(head -c 3 $SKEP_DEVICE_STICK | wc -c); exec sleep 10000';
  expect(await skep('run reader --device stick --user 1000 --init', script)).toMatchObject({ code: 0 });
  await shows('logs reader/0', 'has /dev/stick-a 3');
  const agent = cluster.agentNamed('cell-2');
  await cluster.kill(agent, 'SIGKILL');
  cluster.start(agent);
  await cluster.settled();
  await skep('scale reader 2 -d');
  await shows('logs reader/1', 'has /dev/stick-b 3');
  await shows('cell show cell-2', 'stick: 2 used (reader/0, reader/1), 0 free');
  await skep('scale reader 3 -d');
  await shows('why reader', 'free 1 device "stick" on cell-2');
});

const serves = (port: number, text: string): string =>
  `trap exit TERM; mkdir /w; echo ${text} > /w/index.html; echo ${text} is up; httpd -f -p ${port} -h /w & wait`;
const sidecar = (name: string, script: string) => ({
  name,
  image: testImage,
  memoryMb: 16,
  entrypoint: ['/bin/sh', '-c', script],
});
const limits = () => ({ signal: AbortSignal.timeout(60_000) });

test('[diego 73] two sidecars serve their ports and support logs, exec and update', async () => {
  const guid = processGuidSchema.parse('trio');
  const checks = [{ kind: 'tcp' as const, port: 8090 }];
  const { name: _name, ...main } = sidecar('', serves(8080, 'main'));
  const sidecars = [
    { ...sidecar('first', serves(8090, 'first')), checks, capAdd: ['NET_ADMIN'] },
    { ...sidecar('second', serves(8100, 'second$MARK')), after: 'started' as const },
  ];
  await cluster
    .client()
    .call('desireLrp', { body: { guid, ...main, ports: [8080, 8090, 8100], sidecars } }, limits());
  const answers = (texts: readonly string[]) =>
    eventually('all three answer', async () => {
      const { rows } = await cluster.client().call('listInstances', { query: { guid } }, limits());
      const { address, ports = [] } = rows[0]?.netInfo ?? {};
      const pages = ports.map(async ({ hostPort }) => (await fetch(`http://${address}:${hostPort}/`)).text());
      expect((await Promise.all(pages)).join('').trim().split('\n').sort()).toEqual(texts);
    });
  await answers(['first', 'main', 'second']);
  expect((await skep('ps')).stdout).toContain(`${testImage} +first +second`);
  expect((await skep('exec trio:first -- ip link set lo mtu 9000')).code).toBe(0);
  expect((await skep('exec trio/0:second -- cat /w/index.html /sys/class/net/lo/mtu')).stdout).toBe(
    'second\n9000\n',
  );
  expect((await skep('exec trio:third -- true')).stderr).toContain('available sidecars: first, second');
  const lines = async (words: string) => (await skep(`logs ${words}`)).stdout.match(/\w+(?= is up)/g)?.sort();
  expect(await lines('trio')).toEqual(['first', 'main', 'second']);
  expect(await lines('trio --main')).toEqual(['main']);
  const update = await skep('update trio:second -e MARK=2 --healthy-for 0s --watch-for 0s --yes');
  expect(update.code, update.stderr).toBe(0);
  await answers(['first', 'main', 'second2']);
  expect(await lines('trio:second --history')).toEqual(['second', 'second2']);
  await skep('rm trio --yes');
});

test('[diego 136] a sidecar that exits crashes its instance, which backs off, and the problem names it', async () => {
  const body = {
    guid: 'looping',
    image: testImage,
    stopGraceMs: 0,
    entrypoint: ['sleep', '10000'],
    sidecars: [sidecar('vpn', 'echo no such country; exit 7')],
  };
  await cluster.client().call('desireLrp', { body }, limits());
  await shows('why looping', 'crashed 3 times, last error: sidecar vpn: exit 7: no such country');
  await shows('status -o json', 'sidecar vpn: exit 7');
  expect((await skep('logs --previous looping')).stdout).toMatch(/looping\/0:vpn.*no such country/);
  await skep('rm looping --yes');
});
