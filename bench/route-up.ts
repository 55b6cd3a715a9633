/**
 * Measures `skep up` with 1,000 routes and their certificates, and with a tenth of that. Each size gets a fresh host
 * that is server, cell and edge. An application has at most 200 routes, so the large size takes five sequential
 * commands. A WebSocket stays open until every name is served with its own certificate.
 * `cpu_s` covers the agent, etcd and child processes such as `haproxy -c`. `haproxy_cpu_s` covers the master and all
 * workers. `peak_mb` is the agent's peak memory.
 */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { connect as connectPlain } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { WebSocket } from 'ws';
import { testImage } from '../test/kit/e2e-cluster.ts';
import { foundCluster, type HostCluster } from '../test/kit/host-cluster.ts';
import { spotsOf } from '../test/kit/networking/spots.ts';
import { idler } from '../test/kit/networking/web-lrps.ts';
import { eventually } from '../test/kit/wait.ts';
import { addressOf, programOnHosts, rigHere, rootOf } from './hosts/rig.ts';
import type { BenchOptions, Measurements } from './report.ts';

const routesOfApplication = 200;
const patienceMs = 300_000;
const limits = () => ({ signal: AbortSignal.timeout(60_000), deadlineMs: 30_000 });

/** @param hosts two hosts that are not in a cluster yet. They are powered off afterwards. */
export async function measureUps(
  [one, other]: readonly [string, string],
  { quick, say }: BenchOptions,
): Promise<Measurements> {
  const measureAt = async (host: string, routes: number): Promise<Measurements> => {
    const figures = await measureUp(host, routes, say);
    say(`skep up: ${JSON.stringify(figures)}`);
    await rigHere().run(['kill', host]);
    return figures;
  };
  const small = await measureAt(one, 100);
  const large = await measureAt(other, quick ? 300 : 1_000);
  const named = (prefix: string, figures: Measurements) =>
    Object.fromEntries(Object.entries(figures).map(([name, value]) => [`${prefix}_${name}`, value]));
  const ratio = (name: string): number => (large[name] ?? 0) / (small[name] ?? 0);
  return {
    ...named('up', large),
    ...named('up_small', small),
    up_cpu_ratio: ratio('cpu_s'),
    up_peak_ratio: ratio('peak_mb'),
  };
}

async function measureUp(host: string, routes: number, say: BenchOptions['say']): Promise<Measurements> {
  const rig = rigHere();
  const cluster = await foundCluster({ rig, hosts: [host], servers: 1, program: programOnHosts() });
  const chat = await openChat(cluster, host);
  const names = Array.from({ length: routes }, (_, at) => `site${at}.test`);
  const [before, began] = [await countersOf(host), performance.now()];
  let worst = 0;
  for (let at = 0; at < routes; at += routesOfApplication) {
    const file = `/root/shop${at}.yaml`;
    writeFileSync(rootOf(host) + file, composeFile(names.slice(at, at + routesOfApplication)));
    const command = [...programOnHosts(), 'up', '-f', file, `shop${at}`, '--yes'];
    const { code, stderr } = await rig.attempt(['exec', host, ...command], patienceMs);
    if (code !== 0) say(`skep up has ended with ${code}: ${stderr.slice(-400)}`);
    worst ||= code ?? 1;
  }
  const upSeconds = (performance.now() - began) / 1_000;
  const ca = await eventually('there is a CA', async () => {
    const { root } = await cluster.api().call('getHttpsSettings', {}, limits());
    if (root === undefined) throw new Error('there is none');
    return root;
  });
  for (const name of names) await eventually(`${name} answers`, () => visit(host, name, ca));
  const [after, seconds] = [await countersOf(host), (performance.now() - began) / 1_000];
  return {
    routes,
    exit_code: worst,
    reloads: after.reloads - before.reloads,
    websocket_lived: Number(await chat.close()),
    cpu_s: (after.agentTicks - before.agentTicks) / 100,
    haproxy_cpu_s: (after.proxyTicks - before.proxyTicks) / 100,
    peak_mb: after.peakKb / 1_024,
    command_seconds: upSeconds,
    seconds,
  };
}

function composeFile(routes: readonly string[]): string {
  const command = ['sh', '-c', 'trap exit TERM; echo ok >/www/index.html; httpd -f -p 80 -h /www & wait'];
  const web = { image: testImage, command, expose: [80], restart: 'always', 'x-skep': { routes } };
  return JSON.stringify({ services: { web } });
}

/** Opens a WebSocket through a route. `close` returns whether it was still working. */
async function openChat(cluster: HostCluster, host: string): Promise<{ close(): Promise<boolean> }> {
  await cluster
    .api()
    .call('desireLrp', { body: { guid: 'chat', expose: [{ port: 80 }], ...idler } }, limits());
  const server = await eventually('the container runs', () =>
    spotsOf(rigHere()).start({ host, in: 'chat' }, 'socket-echo', '80'),
  );
  await cluster.insist(['route', 'add', 'chat.test', 'chat', '--https', 'off']);
  const socket = await eventually('the WebSocket opens', async () => {
    const opening = new WebSocket(`ws://${addressOf(host)}/`, { headers: { host: 'chat.test' } });
    await once(opening, 'open');
    return opening.on('error', () => undefined);
  });
  return {
    async close() {
      socket.send('still here');
      const heard = await once(socket, 'message', { signal: AbortSignal.timeout(10_000) }).catch(() => []);
      socket.terminate();
      await server.stop();
      return String(heard[0]) === 'still here';
    },
  };
}

/** Throws unless the instance responds, with a certificate from the cluster's CA for exactly this name. */
async function visit(host: string, name: string, ca: string): Promise<void> {
  const socket = connect({ host: addressOf(host), port: 443, servername: name, ca });
  try {
    const signal = AbortSignal.timeout(10_000);
    await once(socket, 'secureConnect', { signal });
    const { subjectaltname } = socket.getPeerCertificate();
    if (subjectaltname !== `DNS:${name}`) throw new Error(`its certificate is for ${subjectaltname}`);
    const asked = get({ createConnection: () => socket, headers: { host: name }, signal });
    const [answer] = (await once(asked, 'response')) as [IncomingMessage];
    const body = await text(answer);
    if (body !== 'ok\n') throw new Error(`it answers ${answer.statusCode}: ${body}`);
  } finally {
    socket.destroy();
  }
}

async function countersOf(host: string) {
  const root = rootOf(host);
  const read = (pid: string, file: string): string => readFileSync(`${root}/proc/${pid}/${file}`, 'utf8');
  // The CPU time of the processes and their exited children, in hundredths of a second. The fields follow the name,
  // which may contain spaces.
  const ticks = (pids: readonly string[]): number =>
    pids
      .flatMap((pid) =>
        read(pid, 'stat')
          .replace(/^.*\) /, '')
          .split(' ')
          .slice(11, 15),
      )
      .reduce((all, one) => all + Number(one), 0);
  // Retry, because the master hangs up during a reload and an old worker may exit at any time.
  return await eventually('the counters are read', async () => {
    const found = await rigHere().must(host, 'cat /run/agent.pid; pidof etcd; pidof haproxy');
    const [agent = '', etcd = '', proxies = ''] = found.split('\n');
    const master = connectPlain(`${root}/var/lib/skep/proxy/master.sock`);
    master.write('show proc;quit\n');
    const reloads = /^\d+\s+master\s+(\d+)/m.exec(await text(master))?.[1];
    if (reloads === undefined) throw new Error('the master of HAProxy does not answer');
    return {
      reloads: Number(reloads),
      agentTicks: ticks([agent, etcd]),
      proxyTicks: ticks(proxies.split(' ')),
      peakKb: Number(/VmHWM:\s+(\d+)/.exec(read(agent, 'status'))?.[1]),
    };
  });
}
