/**
 * Tests service names, addresses and ports on three hosts, from containers, hosts and an external machine. Each test
 * builds on the previous one. test/reliability has longer versions.
 */
import { spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import type { Examination } from '../../../src/cli/run/examine.ts';
import { askCellDoctors } from '../../../src/client/cell-doctors.ts';
import type { DesiredLrpInput } from '../../../src/model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import type { LoadReport } from '../../kit/networking/connection-load.ts';
import { dbAt } from '../../kit/networking/name-questions.ts';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import type { NetworkEndpoint, Running } from '../../kit/networking/spots.ts';
import { idler, webServer } from '../../kit/networking/web-lrps.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const reason = await whyNoHosts();
const hostTest = test.skipIf(because(reason));
const hosts = ['h1', 'h2', 'h3'] as const;
const noMusl =
  spawnSync('sh', ['-c', 'command -v musl-gcc']).status === 0 ? undefined : 'musl-gcc is not installed';
/** musl's error message for an unknown name. */
const unknown = 'Name does not resolve';
let net: NetworkHosts;
/** An address of the external machine that is allowed to reach port 8081. */
let guest: string;
/** Matches a web server's response, which is its instance index. */
const index = expect.stringMatching(/^\d$/);
const never = new AbortController().signal;
const limits = { signal: never, deadlineMs: 20_000 };

const lrps = (): DesiredLrpInput[] => [
  { guid: 'visitor', domain: 'shop', everyCell: true, ...idler },
  { guid: 'stranger', domain: 'bank', everyCell: true, ...idler },
  { guid: 'friend', domain: 'office', everyCell: true, ...idler, service: { mayReach: ['shop'] } },
  {
    guid: 'db',
    domain: 'shop',
    ...webServer(5432),
    expose: [{ port: 5432 }, { port: 5433 }, { port: 5353, protocol: 'udp' }],
  },
  {
    guid: 'web',
    domain: 'shop',
    instances: 3,
    ...webServer(80),
    service: {
      publish: [
        { hostPort: 8080, containerPort: 80 },
        { hostPort: 8081, containerPort: 80, allowFrom: [`${guest}/32`] },
        { hostPort: 8082, containerPort: 80, hostOnly: true },
      ],
    },
  },
];

async function instances(guid: string) {
  const query = { guid: guid as ProcessGuid };
  return (await net.api().call('listInstances', { query }, limits)).rows;
}

async function runs(guid: string, count: number): Promise<void> {
  await eventually(`${count} instances of ${guid} are ready`, async () => {
    const rows = await instances(guid);
    const ready = rows.filter(({ state, routable }) => state === 'RUNNING' && routable);
    if (ready.length !== count || rows.length !== count) {
      throw new Error(rows.map((row) => `${row.index}:${row.state}`).join(' ') || 'there are none');
    }
  });
}

/** Sends an HTTP request to each `HOST:PORT` in turn and returns the responses, with '' for no response. */
async function answers(spot: NetworkEndpoint, ...targets: string[]): Promise<string[]> {
  const ask = `printf 'GET / HTTP/1.0\\r\\n\\r\\n' | busybox timeout 5 busybox nc -w 3`;
  const said = await net.at(
    spot,
    targets
      .map((target) => `echo "=$(${ask} ${target.replace(':', ' ')} 2>/dev/null | tail -n 1)"`)
      .join('; '),
  );
  const lines = said.stdout.trim().split('\n');
  expect(lines, JSON.stringify(said)).toHaveLength(targets.length);
  return lines.map((line) => line.slice(1));
}

/** The host of db's only instance, and each address it can be reached at. */
interface Database {
  readonly host: string;
  readonly address: string;
  readonly exposed: string;
  readonly container: string;
}

async function database(): Promise<Database> {
  const [row] = await instances('db');
  const { address = '', instanceAddress = '', exposed = [] } = row?.netInfo ?? {};
  const port = exposed.find(({ containerPort }) => containerPort === 5432)?.hostPort;
  const found = await net.at({ host: 'h1', in: 'visitor' }, 'nslookup db.shop.skep.internal');
  const service = /Name:.*\nAddress: *(\S+)/.exec(found.stdout)?.[1] ?? found.stdout;
  return {
    host: row?.cellId ?? '',
    address: `${service}:5432`,
    exposed: `${address}:${port}`,
    container: `${instanceAddress}:5432`,
  };
}

const told = ({ asked, failed, slowest }: LoadReport): string =>
  `${failed.length} of ${asked} failed, slowest ${slowest.ms} ms: ${JSON.stringify(failed.slice(0, 5))}`;

beforeAll(async () => {
  if (reason !== undefined) return;
  net = await networkHosts({ servers: 1 });
  guest = net.rig.addressOf('client').replace(/3$/, '30');
  await net.rig.must('client', `ip address replace ${guest}/24 dev eth0`);
  for (const body of lrps()) await net.api().call('desireLrp', { body }, limits);
  for (const [guid, count] of Object.entries({ visitor: 3, stranger: 3, friend: 3, db: 1, web: 3 })) {
    await runs(guid, count);
  }
});
afterAll(() => net?.remove());

hostTest('a service is reached by name from every host, also by itself', async () => {
  const { host } = await database();
  const spots: NetworkEndpoint[] = [
    ...hosts.map((name) => ({ host: name, in: 'visitor' })),
    { host, in: 'db' },
  ];
  for (const spot of spots) {
    expect(await answers(spot, 'db:5432', 'db.shop.skep.internal:5432', 'web:80')).toEqual(['0', '0', index]);
  }
});

// The other tests resolve names with glibc.
test.skipIf(because(reason ?? noMusl))('programs built with musl resolve service names', async () => {
  const { address } = await database();
  const [service] = address.split(':');
  const [visitor] = (await instances('visitor')).filter(({ cellId }) => cellId === 'h1');
  cpSync(new URL('../../kit/resolve.c', import.meta.url), `${net.rig.rootOf('h1')}/root/resolve.c`);
  await net.rig.must(
    'h1',
    `musl-gcc -static -o resolve resolve.c && docker cp resolve $(docker ps -q --filter label=skep.instance=${visitor?.instanceGuid}):/bin/`,
  );
  const asked = 'resolve db db. db.shop.skep.internal nobody nobody.skep.internal';
  const { stdout } = await net.at({ host: 'h1', in: 'visitor' }, asked);
  expect(stdout.trim().split('\n')).toEqual([service, service, service, unknown, unknown]);
});

hostTest('a short name resolves without a search list, and only within its application', async () => {
  const [service] = (await database()).address.split(':');
  for (const server of ['127.0.0.11', '198.19.0.1', '198.19.0.2']) {
    expect(await dbAt(net, { host: 'h2', in: 'visitor' }, server)).toEqual([service, service]);
    expect(await dbAt(net, { host: 'h2', in: 'stranger' }, server)).toEqual(['NXDOMAIN', 'NXDOMAIN']);
  }
});

hostTest('services are reachable over UDP', async () => {
  const { host } = await database();
  const server = await net.start({ host, in: 'db' }, 'udp-talk', 'serve', '5353', 'I am db');
  for (const name of hosts) {
    await eventually(`${name} gets an answer`, async () => {
      const asked = await net.start({ host: name, in: 'visitor' }, 'udp-talk', 'ask', 'db', '5353');
      expect(await asked.stop()).toBe('I am db');
    });
  }
  await server.stop();
});

hostTest('a published port responds on every host, to allowed clients only', async () => {
  for (const host of hosts) {
    const at = net.rig.addressOf(host);
    expect(await answers('client', `${at}:8080`, `${at}:8081`, `${at}:8082`)).toEqual([index, '', '']);
    expect(await answers(host, 'localhost:8080', 'localhost:8082')).toEqual([index, index]);
    const allowed = await net.at('client', `curl -fsS -m 5 --interface ${guest} http://${at}:8081/`);
    expect(allowed.stdout.trim(), allowed.stderr).toEqual(index);
  }
});

/** Returns the targets that must be blocked. Earlier tests show that authorized clients can reach them. */
async function closedTargets(): Promise<{ db: Database; fromOutside: string[]; fromStranger: string[] }> {
  const db = await database();
  const shut = `${net.rig.addressOf('h2')}:8081`;
  return {
    db,
    fromOutside: [db.exposed, db.address, db.container, shut],
    fromStranger: [db.exposed, db.address, db.container],
  };
}

hostTest('an operator can list connections and see what blocks one', async () => {
  await net.at({ host: 'h1', in: 'visitor' }, '(sleep 30 | nc db 5432) >/dev/null 2>&1 &');
  await eventually('the connection is counted', async () => {
    expect(await net.insist(['services', 'shop'])).toMatch(
      /\ndb +shop +198\.19\.\S+ +1\/1 +1 +5432, 5433, 5353\/udp/,
    );
  });
  expect(await net.skep(['why', 'db:5432', '--from', 'shop'])).toMatchObject({ code: 0 });
  expect(await net.skep(['why', 'db:5432', '--from', 'bank'])).toMatchObject({ code: 1 });
  await eventually('the port without a listener is named', async () => {
    const { stdout } = await net.skep(['why', 'db:5433', '--from', 'shop']);
    expect(stdout).toMatch(/is not listening on port 5433.*service listens on: 5432\n/s);
  });
  expect(await net.insist(['ps'])).toContain('8080->80,8081->80,127.0.0.1:8082->80');
  const asking = { client: net.api(), clock: systemClock, signal: never };
  for (const { cellId, checks } of await askCellDoctors(asking, hosts as readonly string[] as CellId[])) {
    const network = checks.filter(({ id }) => id.startsWith('network.'));
    expect(network.length, cellId).toBeGreaterThan(5);
    expect(network.filter(({ verdict }) => verdict !== 'ok')).toEqual([]);
  }
  expect((await net.skep(['doctor'])).stdout).toMatch(/server h1\b.*network\.rules.*cell h2/s);
  await net.rig.must('h2', '(sleep 30 | timeout 30 busybox nc -l -p 9999) >/dev/null 2>&1 &');
  await eventually('the program listens', () => net.rig.must('h2', 'ss -Hltn | grep :9999'));
  const body = {
    guid: 'late',
    ...webServer(80),
    service: { publish: [{ hostPort: 9999, containerPort: 80 }] },
  };
  await expect(net.api().call('desireLrp', { body }, limits)).rejects.toThrow(
    /cannot publish port 9999: already in use by \S+ on h2/,
  );
});

hostTest('the doctor and `why URL` name a port at which no packet arrives', async () => {
  const portChecks = async (): Promise<string[]> => {
    const { groups } = JSON.parse((await net.skep(['doctor', '-o', 'json'])).stdout) as Examination;
    const checks = groups.find(({ name }) => name === 'ports')?.checks ?? [];
    return checks.map(({ verdict, value }) => `${verdict} ${value}`);
  };
  await net.insist(['route', 'add', 'web.test', 'web', '--https', 'off']);
  onTestFinished(async () => {
    for (const host of ['h1', 'h2']) await net.rig.shell(host, 'nft delete table ip provider');
    await net.insist(['route', 'rm', 'web.test', '--yes']);
  });
  expect(await portChecks()).toEqual(Array(4).fill(expect.stringMatching(/^ok .* reachable on/)));
  expect((await net.skep(['why', 'http://web.test/'])).stdout).toContain('h2 can reach TCP port 80 on h1');

  // Block traffic ahead of Skep's rules, like a provider's firewall. A reset looks like a closed port.
  const block = (host: string, ...rules: string[]) =>
    net.rig.must(
      host,
      `nft 'add table ip provider; add chain ip provider first { type filter hook prerouting priority raw; ${rules.join('; ')}; }'`,
    );
  await block('h1', 'tcp dport 80 drop', 'udp dport 20000-32767 ip saddr 10.77.0.13 drop');
  await block('h2', 'tcp dport { 7454, 20000-32767 } reject with tcp reset');
  expect((await portChecks()).filter((line) => !line.startsWith('ok')).sort()).toEqual([
    expect.stringMatching(/^bad h1, h3 cannot reach TCP port 7454 on h2 /),
    expect.stringMatching(/^bad h1, h3 cannot reach TCP ports 20000 to 32767 on h2 /),
    expect.stringMatching(/^bad h2 cannot reach TCP port 80 on h1 /),
    expect.stringMatching(/^bad h3 cannot reach UDP ports 20000 to 32767 on h1 /),
  ]);
  expect((await net.skep(['why', 'http://web.test/'])).stdout).toContain('h2 cannot reach TCP port 80 on h1');
});

hostTest('an allowed application on the same host can still connect after Docker restarts', async () => {
  const { host, address } = await database();
  await net.rig.run(['restart-docker', host]);
  await eventually('the friend is answered', async () => {
    expect(await answers({ host, in: 'friend' }, address)).toEqual(['0']);
  });
});

// This test must precede the firewall flush, after which Docker cannot publish ports.
hostTest('applications on a shared network reach each other there, and nothing else', async () => {
  const on = (host: string) => ({ placement: { constraints: [`node.hostname == ${host}`] } });
  const networks = [{ name: 'Proxy_net' }];
  const web = { ...webServer(80), expose: [{ port: 80 }] };
  await net.rig.must(
    'h2',
    `sed -i 's/"cell":{/&"allowOptions":["network=host"],/' /etc/skep/agent.yaml; kill $(cat /run/agent.pid)`,
  );
  await net.startAgent('h2');
  const bodies: DesiredLrpInput[] = [
    {
      guid: 'blog_app',
      domain: 'blog',
      instances: 2,
      ...web,
      networks: [{ name: 'Proxy_net', aliases: ['news'] }],
      service: { name: 'app', nameInstances: true, dnsrr: true },
      // The health check connects to the service's own name before it is ready.
      extraHosts: [{ name: 'app', address: 'self' }],
      healthcheck: { test: ['CMD-SHELL', 'wget -q -O /dev/null http://app/'], intervalMs: 500, retries: 60 },
    },
    {
      guid: 'blog_db',
      domain: 'blog',
      ...web,
      ...on('h1'),
      service: { name: 'db' },
      fixedPorts: [{ containerPort: 53, hostPort: 5300, protocol: 'udp' }],
      dns: ['192.0.2.53'],
    },
    {
      guid: 'gate_in',
      domain: 'gate',
      ...idler,
      ...on('h1'),
      networks,
      service: { name: 'app' },
      dnsOptions: ['ndots:2'],
    },
    { guid: 'gate_out', domain: 'gate', ...idler, ...on('h1'), networkMode: 'none' },
    { guid: 'gate_host', domain: 'gate', ...webServer(8099), expose: [{ port: 8099 }], networkMode: 'host' },
  ];
  const notes: string[] = [];
  for (const body of bodies) {
    notes.push(...((await net.api().call('desireLrp', { body }, limits)).notes ?? []));
    await runs(body.guid, body.instances ?? 1);
  }
  expect(notes).toEqual([expect.stringContaining('"app" already resolves to blog_app')]);
  const gate = { host: 'h1', in: 'gate_in' };
  const full = 'blog_app._proxy_net.skep.internal';
  await eventually('the names answer', async () => {
    const all = await answers(gate, 'blog_app:80', 'news.:80', '1.news:80', 'gate_host:8099');
    expect(all).toEqual([index, index, '1', '0']);
  });
  // The gate application's own `app` has no ports, and `db` is not on the shared network.
  expect(await answers(gate, 'app:80', 'db:80', 'db.blog.skep.internal:80')).toEqual(['', '', '']);
  expect(await answers({ host: 'h1', in: 'stranger' }, 'news:80', `${full}:80`)).toEqual(['', '']);
  const found = await net.at(gate, `nslookup -type=a tasks.${full}; nslookup -type=a ${full}`);
  const addresses = found.stdout.match(/198\.19\.[1-9]\S+/g) ?? [];
  expect([addresses.length, new Set(addresses).size]).toEqual([4, 2]);
  expect(await net.skep(['why', 'news:80', '--from', 'gate'])).toMatchObject({ code: 0 });
  expect(await answers({ host: 'h1', in: 'blog_db' }, 'app:80', 'app.:80')).toEqual([index, index]);
  expect(await net.rig.must('h1', 'docker ps --format {{.Ports}}')).toContain(':5300->53/udp');
  expect((await net.at({ host: 'h1', in: 'gate_out' }, 'ls /sys/class/net')).stdout).not.toContain('eth0');
  expect(await answers('h2', 'localhost:8099')).toEqual(['0']);
  expect(await answers({ host: 'h2', in: 'gate_host' }, 'gate_host:8099')).toEqual(['0']);
  await net.insist(['rm', '-y', ...bodies.map(({ guid }) => guid)]);
});

hostTest('all other clients are blocked', async () => {
  const { db, fromOutside, fromStranger } = await closedTargets();
  expect(await answers({ host: 'h1', in: 'friend' }, db.address)).toEqual(['0']);
  for (const host of hosts) {
    // Simulate a machine on the network that routes the service range to a host.
    await net.rig.must('client', `ip route replace 198.19.0.0/16 via ${net.rig.addressOf(host)}`);
    expect(await answers('client', ...fromOutside)).toEqual(fromOutside.map(() => ''));
    expect(await answers({ host, in: 'stranger' }, ...fromStranger)).toEqual(fromStranger.map(() => ''));
    const question = 'timeout 5 busybox nslookup db.shop.skep.internal';
    for (const server of ['198.19.0.1', `198.19.0.1:7453`, net.rig.addressOf(host)]) {
      expect((await net.at('client', `${question} ${server}`)).stdout).not.toContain('198.19.');
    }
    expect((await net.at(host, `${question} 198.19.0.1`)).stdout).toContain('198.19.');
  }
});

hostTest('clients stay blocked while the firewall is flushed', async () => {
  const { db, fromOutside, fromStranger } = await closedTargets();
  await net.rig.must('client', `ip route replace 198.19.0.0/16 via ${net.rig.addressOf(db.host)}`);
  const stranger = { host: db.host, in: 'stranger' };
  const options = { everyMs: 25, patienceMs: 300 };
  const knocking = await Promise.all([
    ...fromOutside.map((target) => net.load('client', `http://${target}/`, options)),
    ...fromStranger.map((target) => net.load(stranger, `http://${target}/`, options)),
  ]);
  for (let round = 0; round < 3; round++) {
    await net.rig.must(db.host, 'nft flush ruleset; sleep 1');
  }
  for (const one of knocking) {
    const { asked, answers: got } = await one.stop();
    expect(got).toEqual({});
    expect(asked).toBeGreaterThan(10);
  }
  const rulesAreBack = async () => {
    for (const host of hosts) expect(await answers({ host, in: 'visitor' }, 'db:5432')).toEqual(['0']);
  };
  await eventually('the rules are back', rulesAreBack);

  // Until Docker restarts, the cell gets no new containers.
  await net.rig.run(['restart-docker', db.host]);
  await eventually('they outlast the restart of Docker', rulesAreBack).catch(async (cause: unknown) => {
    const log = await net.rig.must(
      db.host,
      "grep -A20 '^panic' /var/log/dockerd.log; tail /var/log/dockerd.log",
    );
    throw new Error(`the rules are not back. Docker logs:\n${log}`, { cause });
  });
});

/** Constant load on the name and on the published port, from every host and from outside. */
async function underLoad(act: () => Promise<void>, from: readonly string[] = hosts): Promise<LoadReport[]> {
  const loads: Running<LoadReport>[] = [];
  for (const host of from) {
    loads.push(await net.load({ host, in: 'visitor' }, 'http://web/', { everyMs: 100 }));
    loads.push(await net.load('client', `http://${net.rig.addressOf(host)}:8080/`, { everyMs: 100 }));
  }
  let reports: LoadReport[];
  try {
    await act();
  } finally {
    reports = await Promise.all(loads.map((load) => load.stop()));
  }
  for (const report of reports) expect(Object.keys(report.answers).length, told(report)).toBeGreaterThan(0);
  return reports;
}

hostTest('no request fails while instances start, move and stop', async () => {
  const params = { guid: 'web' as ProcessGuid };
  const scale = async (count: number): Promise<void> => {
    await net.api().call('updateLrp', { params, body: { instances: count } }, limits);
    await runs('web', count);
  };
  const reports = await underLoad(async () => {
    await scale(6);
    await scale(3);
    const change = { env: [{ name: 'COLOUR', value: 'blue' }] };
    await net.api().call('startUpdate', { params, body: { change, steadyMs: 0, watchMs: 0 } }, limits);
    await eventually('the update has ended', async () => {
      const { rollout } = await net.api().call('getLrp', { params }, limits);
      if (rollout?.endedAt === undefined) throw new Error(JSON.stringify(rollout));
      expect(rollout.problem).toBeUndefined();
    });
  });
  for (const report of reports) expect(report.failed, told(report)).toEqual([]);
});

hostTest('new connections avoid a host that has lost power', async () => {
  const reports = await underLoad(async () => {
    await net.rig.run(['kill', 'h3']);
    await eventually('all run elsewhere', async () => {
      const rows = (await instances('web')).filter(({ cellId }) => cellId !== ('h3' as CellId));
      if (rows.filter(({ routable }) => routable).length < 3) throw new Error(`${rows.length} do`);
    });
  }, ['h1', 'h2']);
  for (const report of reports) {
    // Connections already open to an instance on the lost host are expected to fail.
    const refused = report.failed.filter(({ isConnected }) => !isConnected);
    expect(refused, told(report)).toEqual([]);
  }
  await net.rig.run(['start', 'h3']);
  await eventually('h3 serves again', async () => {
    expect(await answers('client', `${net.rig.addressOf('h3')}:8080`)).toEqual([index]);
    expect(await answers({ host: 'h3', in: 'visitor' }, 'web:80')).toEqual([index]);
  });
});
