/** Scenarios 66 and 67: long requests and writes through ten updates, with the HAProxy of this machine and of Debian 13. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { globSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { messageOf } from '../../../src/base/core/errors.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { HaproxyProcess } from '../../../src/router/routes/proxy/haproxy-process.ts';
import { run } from '../../kit/e2e-cluster.ts';
import { webServer } from '../../kit/networking/web-lrps.ts';
import { eventually } from '../../kit/wait.ts';
import { hosts, servers } from '../hosts/cluster.ts';
import { addressOf, clientAddress, must, rootOf, shell } from '../hosts/rig.ts';
import type { Row, RowDefinition } from '../row.ts';
import { desire, update } from './services.ts';

const name = 'long.test';
const publishedPort = 8066;
const versions = ['--http1.1', '--http2'];

/**
 * `/cgi-bin/work?SECONDS-ID` reports its arrival to the scenario, and responds after SECONDS. SIGTERM stops everything
 * immediately. httpd closes each connection, so it must send `Connection: close`; otherwise a GET could reuse a closing
 * connection and get a 502.
 */
const program = (ledgerPort: number): string => `mkdir /www/cgi-bin
cat >/www/cgi-bin/work <<'END'
#!/bin/sh
wget -q -O /dev/null http://${clientAddress}:${ledgerPort}/$QUERY_STRING
sleep \${QUERY_STRING%%-*}
printf 'Connection: close\\r\\nContent-Type: text/plain\\r\\nContent-Length: 4\\r\\n\\r\\ndone'
END
chmod +x /www/cgi-bin/work
trap exit TERM
httpd -f -p 80 -h /www &
wait`;

/** Clients that use curl, which retries a request if the proxy makes it appear undelivered. */
class Visitors {
  /** How many times each request has reached an instance. */
  readonly arrivals = new Map<string, number>();
  #count = 0;
  readonly ledger = createServer(({ url = '' }, response) => {
    this.arrivals.set(url.slice(1), (this.arrivals.get(url.slice(1)) ?? 0) + 1);
    response.end();
  });

  /** Sends requests of these durations sequentially on one connection. Returns the status of each. */
  async send(flags: readonly string[], seconds: readonly number[]): Promise<string[]> {
    const edge = addressOf(servers[this.#count % servers.length] ?? '');
    const urls = seconds.map((one) => `https://${name}/cgi-bin/work?${one}-${this.#count++}`);
    const words = ['-sk', '--noproxy', '*', '--resolve', `${name}:443:${edge}`, '-w', ' %{http_code};'];
    const { stdout } = await run('curl', [...words, ...flags, ...urls], { deadlineMs: 180_000 });
    return seconds.map((_, at) => stdout.split(';')[at]?.replace(/^.*(?=502$)/s, '') ?? 'nothing');
  }

  get repeated(): number {
    return [...this.arrivals.values()].filter((count) => count > 1).length;
  }
}

async function tenUpdates(row: Row, web: ProcessGuid, visitors: Visitors): Promise<void> {
  const sent: Promise<string[]>[] = [];
  const visit = (): void => {
    for (const version of versions)
      sent.push(visitors.send([version, '-d', 'pay'], [0, 25, 0, 0]), visitors.send([version], [25]));
  };
  const timer = setInterval(visit, 8_000);
  try {
    for (let turn = 1; turn <= 10; turn++) {
      visit();
      await update(row, web, `${turn}`, 1_000);
      row.say(`update ${turn} has ended`);
    }
  } finally {
    clearInterval(timer);
  }
  const answers = (await Promise.all(sent)).flat();
  const failed = answers.filter((answer) => answer !== 'done 200');
  row.say(`failed: ${failed.join(', ') || 'none'}`);
  row.count('requests of 25 s', sent.length, 40, true);
  row.count(`of ${answers.length} requests, failed`, failed.length, 0);
  row.count('requests that ran twice', visitors.repeated, 0);
}

const containersOf = async (row: Row, web: ProcessGuid): Promise<number> =>
  (await row.lab.engines.running()).filter(({ guid }) => guid === web).length;

const untilOneRuns = (row: Row, web: ProcessGuid) =>
  eventually('the old instances have stopped', async () => {
    if ((await containersOf(row, web)) !== 1) throw new Error('not yet');
  });

async function idleConnection(row: Row, web: ProcessGuid): Promise<void> {
  await untilOneRuns(row, web);
  const idle = connect(publishedPort, addressOf('h1')).on('error', () => undefined);
  await once(idle, 'connect');
  const from = Date.now();
  await update(row, web, 'idle', 0);
  await untilOneRuns(row, web);
  row.time(
    'an update beside an idle connection, until the old instance has stopped',
    Date.now() - from,
    40_000,
  );
  idle.destroy();
}

async function killedInstance(row: Row, web: ProcessGuid, visitors: Visitors): Promise<void> {
  const before = visitors.arrivals.size;
  const sent = versions.map((version) => visitors.send([version, '-d', 'pay'], [0, 25]));
  await eventually('the writes have arrived', async () => {
    if (visitors.arrivals.size < before + 4) throw new Error('not yet');
  });
  const [instance] = await row.instances(web);
  await must(instance?.cellId ?? '', `docker kill ${instance?.containerId}`);
  const last = (await Promise.all(sent)).map(([, answer]) => answer).join();
  row.holds('a write whose instance is killed gets 502', last === '502,502', last);
  await row.untilRunning(web, 1, 60_000);
  row.count('writes that ran twice after that', visitors.repeated, 0);
}

async function checkVersion(row: Row, wanted: RegExp): Promise<void> {
  for (const host of servers) {
    const folder = join(rootOf(host) ?? '', 'var/lib/skep/proxy');
    const how = { folder, unit: undefined, clock: systemClock, signal: new AbortController().signal };
    const [, version = ''] =
      /^Version: ([\d.]+)/m.exec(await new HaproxyProcess(how).tell(['show info'])) ?? [];
    row.holds(`${host} runs HAProxy ${version}`, wanted.test(version));
  }
}

async function play(row: Row, version: RegExp): Promise<void> {
  const visitors = new Visitors();
  await once(visitors.ledger.listen(0, clientAddress), 'listening');
  try {
    const args = ['sh', '-c', program((visitors.ledger.address() as AddressInfo).port)];
    const service = { publish: [{ hostPort: publishedPort, containerPort: 80 }] };
    const lrp = {
      ...webServer(80),
      memoryMb: 64,
      action: { kind: 'run' as const, args },
      service,
      instances: 1,
    };
    const web = await desire(row, 'long', lrp, 1);
    await must('h1', `skep route add ${name} ${web} --port 80`);
    await eventually('every edge host has the certificate', async () => {
      for (const _ of servers) {
        const [answer] = await visitors.send([], [0]);
        if (answer !== 'done 200') throw new Error(answer);
      }
    });
    await checkVersion(row, version);
    await tenUpdates(row, web, visitors);
    await idleConnection(row, web);
    await killedInstance(row, web, visitors);
  } finally {
    visitors.ledger.close();
    await shell('h1', `skep route rm -y ${name}`);
    await untilNoProxy();
  }
}

/** HAProxy exits shortly after the last route is removed. The next start uses whichever binary is installed. */
const untilNoProxy = () =>
  eventually('HAProxy has ended', () =>
    Promise.all(hosts.map((host) => must(host, 'test ! -e /var/lib/skep/proxy/haproxy.cfg'))),
  );

const wrapper = '/usr/local/sbin/haproxy';
const unpacked = join(process.env['SKEP_ENGINES'] ?? '/var/tmp/skep-engines', 'haproxy-3');
const project = fileURLToPath(new URL('../../..', import.meta.url));
const execute = promisify(execFile);

/**
 * Runs HAProxy with the libraries of its Debian release. Preserves argv[0], which the master uses to re-execute itself.
 */
const starter = (usr: string): string => `#!/bin/sh
libraries=$(echo ${usr}/lib/*-linux-gnu)
exec $libraries/ld-linux-* --library-path $libraries --argv0 "$0" ${usr}/sbin/haproxy "$@"
`;

async function installHaproxy3(): Promise<void> {
  const unpack = join(project, 'test/rig/unpack.sh');
  // The scenario runs in the rig's network, which cannot reach Debian's archive.
  const outside = `--net=/proc/${process.ppid}/ns/net`;
  await execute('nsenter', [outside, unpack, unpacked, 'trixie', 'haproxy'], { timeout: 600_000 });
  for (const host of servers) {
    const root = rootOf(host);
    if (root === undefined) throw new Error(`${host} is off`);
    await execute('cp', ['-aT', join(unpacked, 'usr'), join(root, 'opt/haproxy-3')]);
    writeFileSync(join(root, wrapper), starter('/opt/haproxy-3'), { mode: 0o755 });
  }
}

/** `npm run test:slow` runs these tests only with this machine's HAProxy. */
async function contractTests(row: Row): Promise<void> {
  writeFileSync(join(unpacked, 'haproxy'), starter(join(unpacked, 'usr')), { mode: 0o755 });
  const env = { ...process.env, PATH: `${unpacked}:${process.env['PATH']}` };
  // The update test copies the binary, which is a wrapper script here. Scenario 114 covers updates on Debian 13.
  const files = globSync('test/contract/routes/proxy*.test.ts', { cwd: project }).filter(
    (file) => !file.endsWith('proxy-updates.test.ts'),
  );
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', ...files];
  const failure = await execute(process.execPath, vitest, { cwd: project, env, timeout: 600_000 }).then(
    () => undefined,
    messageOf,
  );
  row.holds('the contract tests of routes pass with it', failure === undefined, failure);
}

export const longRequests: RowDefinition = {
  id: 66,
  name: 'long-requests',
  fault:
    'A service that exits immediately on SIGTERM is updated ten times behind HAProxy, then killed during a POST',
  outcome:
    'No HTTP/1.1 or HTTP/2 request fails or repeats during the updates. The interrupted POST gets a 502',
  headline: /requests, failed/,
  hasLoad: false,
  play: (row) => play(row, /^2\.6\./),
};

export const longRequestsWithHaproxy3: RowDefinition = {
  id: 67,
  name: 'haproxy-3',
  fault: "Scenario 66 with Debian 13's HAProxy",
  outcome: 'Same as scenario 66',
  headline: /requests, failed/,
  hasLoad: false,
  async play(row) {
    await untilNoProxy();
    try {
      await installHaproxy3();
      await play(row, /^3\./);
    } finally {
      for (const host of servers) await shell(host, `rm -rf ${wrapper} /opt/haproxy-3`);
    }
    await contractTests(row);
  },
};
