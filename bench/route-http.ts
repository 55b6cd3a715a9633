/**
 * Compares Skep's HAProxy with a manually configured one, on the same host and with the same backend. They alternate in
 * many short rounds, so that noise affects both equally.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { HostCluster } from '../test/kit/host-cluster.ts';
import { eventually } from '../test/kit/wait.ts';
import { rigHere } from './hosts/rig.ts';
import { type BenchOptions, type Measurements, median } from './report.ts';

const host = 'bench.test';
const ports = { skep: 80, haproxy: 8080 };
const defaults = 'defaults\n mode http\n timeout connect 5s\n timeout client 60s\n timeout server 60s';

/** The fastest possible backend, so that the proxy is the bottleneck. */
const instance = `${defaults}\nfrontend web\n bind :80\n http-request return status 200 content-type text/plain string ok`;

const handWritten = (address: string): string => `${defaults}
frontend web
 bind :${ports.haproxy}
 http-request set-header X-Forwarded-For %[src]
 http-request set-header X-Forwarded-Proto http
 http-request set-header X-Forwarded-Host %[req.hdr(host)]
 use_backend web if { req.hdr(host) -i ${host} }
backend web
 server one ${address}:80`;

interface Turn {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** @param web an LRP with the port 80 and one idle instance on the edge host, and the address of its container */
export async function compareProxies(
  cluster: HostCluster,
  web: { readonly guid: string; readonly edge: string; readonly address: string },
  options: BenchOptions,
): Promise<{ ours: Measurements; haproxy: Measurements }> {
  const rig = rigHere();
  const start = (name: string, text: string, where = '') =>
    rig.must(
      web.edge,
      `cat >/run/${name}.cfg <<'END'\n${text}\nEND\n${where} haproxy -D -f /run/${name}.cfg`,
    );
  const pid = `$(docker inspect -f '{{.State.Pid}}' $(docker ps -q --filter label=skep.guid=${web.guid}))`;
  await start('instance', instance, `nsenter --net --target ${pid}`);
  await start('by-hand', handWritten(web.address));
  await cluster.insist(['route', 'add', host, web.guid, '--https', 'off']);
  const ask = (name: keyof typeof ports) => turn(`http://${rig.addressOf(web.edge)}:${ports[name]}/`);
  await ask('haproxy');
  await eventually('the route answers', () => ask('skep'));
  // Without systemd, Skep's HAProxy inherits the agent's priority. Reset it for a fair comparison.
  await rig.must(web.edge, 'for pid in $(pidof haproxy); do renice 0 -p $(ls /proc/$pid/task); done');
  const turns: Record<keyof typeof ports, Turn[]> = { skep: [], haproxy: [] };
  for (let round = 0; round < (options.quick ? 10 : 40); round++) {
    const order = ['skep', 'haproxy'] as const;
    for (const name of round % 2 === 0 ? order : order.toReversed()) turns[name].push(await ask(name));
    options.say(
      `requests a second: ${order.map((name) => `${name} ${turns[name][round]?.perSecond}`).join(', ')}`,
    );
  }
  const ratios = turns.skep.map(({ perSecond }, at) => perSecond / (turns.haproxy[at]?.perSecond ?? 0));
  return { ours: { http_ratio: median(ratios), ...figures(turns.skep) }, haproxy: figures(turns.haproxy) };
}

const figures = (turns: readonly Turn[]): Measurements => ({
  http_per_s: median(turns.map(({ perSecond }) => perSecond)),
  http_p50_ms: median(turns.map(({ p50Ms }) => p50Ms)),
  http_p99_ms: median(turns.map(({ p99Ms }) => p99Ms)),
});

async function turn(url: string): Promise<Turn> {
  const words = ['-t1', '-c32', '-d1s', '--latency', '-H', `Host: ${host}`, url];
  const { stdout } = await promisify(execFile)('wrk', words).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ENOENT' ? new Error('this benchmark needs wrk: apt-get install wrk') : error;
  });
  if (/Socket errors|Non-2xx/.test(stdout)) throw new Error(`requests have failed:\n${stdout}`);
  const latency = (percent: number): number => {
    const [, value, unit = ''] = new RegExp(` ${percent}%\\s+([\\d.]+)(\\w+)`).exec(stdout) ?? [];
    return Number(value) * ({ us: 0.001, ms: 1 }[unit] ?? 1_000);
  };
  return {
    perSecond: Number(/Requests\/sec:\s+(\d+)/.exec(stdout)?.[1]),
    p50Ms: latency(50),
    p99Ms: latency(99),
  };
}
