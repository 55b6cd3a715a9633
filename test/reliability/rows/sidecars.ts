/**
 * Scenario 92: Compose files with `network_mode: "service:…"` run unchanged: nginx in front of an app, and a VPN-style
 * setup.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';
import { hosts, startAgent, stopAgent } from '../hosts/cluster.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { types } from '../hosts/operator.ts';
import { addressOf, must, rootOf, shell, spots } from '../hosts/rig.ts';
import { call, type Row, type RowDefinition } from '../row.ts';
import { playSteps } from './services.ts';

const port = 8092;
const vpnHost = 'h4';

/** The app listens only on loopback, so every response must have passed through the proxy. */
const serve = (address: string, text: string): string =>
  JSON.stringify([
    'sh',
    '-c',
    `trap exit TERM; echo ${text} > /tmp/index.html; httpd -f -p ${address} -h /tmp & wait`,
  ]);

const proxied = (version: number): string => `services:
  app:
    image: ${testImage}
    command: ${serve('127.0.0.1:3000', `version ${version}`)}
    restart: unless-stopped
    ports: ["${port}:80"]
    healthcheck: {test: wget -qO- http://127.0.0.1:3000/, interval: 1s, start_period: 120s, start_interval: 1s}
    deploy: {replicas: 2}
  proxy:
    image: ${imageOf('nginx')}
    network_mode: "service:app"
    restart: unless-stopped
    volumes: [./proxy.conf:/etc/nginx/conf.d/default.conf:ro]
    healthcheck: {test: nc 127.0.0.1 80 </dev/null, interval: 1s, start_period: 120s, start_interval: 1s}
    depends_on: {app: {condition: service_healthy}}
`;

const proxyConf = (mark: string): string =>
  `server { listen 80; access_log /dev/stdout; location / { proxy_pass http://127.0.0.1:3000; add_header x-proxy ${mark}; } }`;

const behindVpn = `services:
  vpn:
    image: ${testImage}
    command: [sh, -c, "trap exit TERM; sleep 2; tunctl -t tun0; echo '# tunnel' >> /etc/resolv.conf; sleep 9999 & wait"]
    cap_add: [NET_ADMIN]
    devices: [/dev/net/tun:/dev/net/tun]
    ports: ["${port + 1}:81", "${port + 2}:82"]
    healthcheck: {test: ip link show tun0, interval: 1s, start_period: 120s, start_interval: 1s}
  one:
    image: ${testImage}
    command: ${serve('81', '$$(ls /sys/class/net | grep -c tun0)-one')}
    network_mode: "service:vpn"
    depends_on: {vpn: {condition: service_healthy}}
    volumes: [shared:/data]
  two:
    image: ${testImage}
    command: ${serve('82', '$$(grep -c tunnel /etc/resolv.conf)-two')}
    network_mode: "service:vpn"
    depends_on: {vpn: {condition: service_healthy}}
    volumes: [shared:/data]
  client:
    image: ${testImage}
    command: ${serve('80', 'client')}
    depends_on: [one]
volumes: {shared: }
`;

function writer(row: Row, application: string, services: readonly string[]) {
  const folder = join(rootOf('h1') ?? '', 'root', application);
  mkdirSync(folder);
  for (const name of services) row.replaced.add(`${application}_${name}`);
  return async (files: Readonly<Record<string, string>>): Promise<void> => {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
    await types(row, `cd ${application}; skep up --yes`);
  };
}

const answerAt = async (at: number): Promise<string> =>
  (await shell('client', `curl -si -m 10 http://${addressOf('h2')}:${at}/`)).stdout;

/**
 * Waits for the new agent's boot ID. The old presence lasts a few seconds, so the cluster would look healthy too early.
 */
async function restartAgent(row: Row, host: string, meanwhile = 'true'): Promise<void> {
  const bootId = async (): Promise<string> => {
    const cell = await row.lab.cluster.client('h1').call('getCell', { params: { id: host } }, call());
    return cell.presence.bootId;
  };
  const old = await bootId();
  await stopAgent(host);
  await must(host, meanwhile);
  await startAgent(host);
  await eventually(`h1 knows the new agent of ${host}`, async () => {
    if ((await bootId()) === old) throw new Error('not yet');
  });
  await row.lab.cluster.whole();
}

async function proxy(row: Row): Promise<void> {
  const application = `${row.prefix}-web`;
  const up = writer(row, application, ['app']);
  await up({ 'compose.yml': proxied(1), 'proxy.conf': proxyConf('first') });
  row.holds('nginx answers for the program', /x-proxy: first.*version 1/s.test(await answerAt(port)));
  const visitors = await spots.load('client', `http://${addressOf('h2')}:${port}/`, {
    everyMs: 20,
    patienceMs: 10_000,
  });
  const steps = {
    'update of the program': () => up({ 'compose.yml': proxied(2) }),
    'update of the proxy': () => up({ 'proxy.conf': proxyConf('second') }),
    'restart of the agents of the instances': async () => {
      const before = await row.instances(`${application}_app`);
      for (const { cellId = '' } of before) await restartAgent(row, cellId);
    },
    restart: async () => void (await types(row, `skep restart ${application}_app`)),
  };
  await playSteps(row, steps, async () => [await visitors.stop()]);
  row.holds('both are new', /x-proxy: second.*version 2/s.test(await answerAt(port)));
  const log = await must('h1', `skep logs ${application}_proxy --definition 1 -n 1`);
  row.holds('the lines of the first proxy are kept', /:proxy .*GET/.test(log));
  await must('h1', `cd ${application}; skep export ${application} > again.yml`);
  await types(row, `cd ${application}; skep ps; cat again.yml; skep up -f again.yml --plan`);
  await types(row, `skep down ${application} --yes`);
}

async function vpn(row: Row): Promise<void> {
  const application = `${row.prefix}-vpn`;
  const file = '/etc/skep/agent.yaml';
  const restartWith = (script: string) => restartAgent(row, vpnHost, script);
  const settings = 'cell: {allowCapabilities: [NET_ADMIN], devices: [{name: tun, path: /dev/net/tun}]}';
  await restartWith(
    `mkdir -p /dev/net; [ -e /dev/net/tun ] || mknod /dev/net/tun c 10 200; cp ${file} ${file}.old; echo '${settings}' >> ${file}`,
  );
  try {
    await writer(row, application, ['vpn', 'client'])({ 'compose.yml': behindVpn });
    const inside = (service: string, script: string) =>
      shell('h1', `skep exec ${application}_${service} -- sh -c '${script}'`);
    row.holds('the first service starts with the tunnel', (await answerAt(port + 1)).includes('1-one'));
    row.holds("the second has the VPN's resolv.conf", (await answerAt(port + 2)).includes('1-two'));
    row.holds(
      'its name resolves',
      (await inside('client', 'wget -qO- http://two:82/')).stdout.includes('two'),
    );
    await inside('one', 'echo shared > /data/file');
    row.holds('they share a volume', (await inside('two', 'cat /data/file')).stdout.includes('shared'));
    row.holds('only the VPN may change the network', (await inside('one', 'ip link del tun0')).code !== 0);
    const gateway = '$(ip route | awk "/default/ {print \\$3}")';
    const ping = (from: string) => inside('one', `arping -c 2 -w 3 -I eth0 ${from} ${gateway}`);
    const other = (
      await inside(
        'vpn',
        `other=$(echo ${gateway} | sed "s/[0-9]*$/250/"); ip addr add $other/32 dev eth0 && echo $other`,
      )
    ).stdout.trim();
    row.holds('a sidecar sends raw packets from the address of the instance', (await ping('')).code === 0);
    row.holds('but not from another one', other !== '' && (await ping(`-s ${other}`)).code !== 0);
    await types(row, `skep down ${application} --yes`);
    await eventually('the volume is removed', () => must('h1', `skep volume rm ${application}/shared --yes`));
  } finally {
    await restartWith(`mv ${file}.old ${file}`);
  }
}

export const sidecars: RowDefinition = {
  id: 92,
  name: 'sidecars',
  fault:
    'A service with an nginx sidecar is updated and restarted along with its agents. Two services share a tunnel container',
  outcome: 'The Compose file runs unchanged, and a sidecar cannot spoof its address',
  headline: /requests, failed/,
  hasLoad: false,
  async play(row) {
    await loadImage('nginx', hosts);
    await proxy(row);
    await vpn(row);
    const left = await Promise.all(
      hosts.map((host) => must(host, 'docker ps -q --filter label=skep.kind=sidecar')),
    );
    row.count('hosts with a sidecar that is left', left.filter((ids) => ids.trim() !== '').length, 0);
  },
};
