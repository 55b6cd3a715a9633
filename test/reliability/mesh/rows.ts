/** Scenario 104: a Compose application on a mesh of two public hosts and two behind NAT. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Status } from '../../../src/api/status/status-shapes.ts';
import { messageOf } from '../../../src/base/core/errors.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { spotsOf } from '../../kit/networking/spots.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { releaseFile } from '../hosts/releases.ts';
import { Notes } from '../notes.ts';
import {
  bigBytes,
  bringUp,
  fromContainer,
  fromLaptop,
  hostPort,
  publishedPort,
  secretWord,
  served,
} from './shop.ts';
import { ask, hosts, install, paths, publicHosts, rig, skep, voters, whole } from './world.ts';

export const meshRow: Playable = {
  id: 104,
  name: 'mesh',
  fault:
    'A mesh with two public hosts and two behind NAT, 60 ms apart, undergoes an update, relay failure, network faults, reboots and a revocation',
  outcome:
    'The update drops no requests, another relay takes over, captured traffic is encrypted, and the revoked host is locked out',
  headline: /^the relay .* loses power/,
  packages: ['tcpdump', 'python3', 'wireguard-tools', 'wireguard-go'],
  play: playMesh,
};

async function playMesh(notes: Notes): Promise<void> {
  await install(releaseFile());
  // The scenario is slow, so continue after a failure and report every failing part.
  for (const part of [layout, traffic, outerAddresses, relayLost, badLines, reboots, revoked])
    await part(notes).catch((error: unknown) => notes.holds(`${part.name} ends`, false, messageOf(error)));
}

async function layout(notes: Notes): Promise<void> {
  await whole();
  const cells = await skep('cells');
  notes.say(`${cells}\n${await skep('mesh paths')}`);
  notes.holds(
    'skep cells shows one relayed path',
    cells.match(/relayed/g)?.length === 1 && /h3 - h4 +relayed by h[12]/.test(cells),
  );
  const far = (await paths()).find(({ hosts: ends }) => ends.join() === 'h1,h3');
  notes.count('the round trip from h1 to h3, in ms', Math.round(far?.roundTripMs ?? 0), 60, true);
  const servers = await voters();
  notes.holds(
    'both public hosts are servers',
    publicHosts.every((host) => servers.includes(host)),
    servers.join(),
  );
  const { stdout } = await rig.shell('client', 'skep doctor');
  notes.holds('skep doctor on the laptop shows the relay', /h3 - h4: relayed by h[12]/.test(stdout), stdout);
}

/** Captures traffic on the outer network until the returned function is called. */
async function capture(): Promise<() => Promise<Buffer>> {
  const script = fileURLToPath(new URL('../../rig/rig.sh', import.meta.url));
  const env = { ...process.env, RIG: rig.name, RIG_DIR: rig.folder };
  const child = spawn(
    'bash',
    [script, 'capture', `not host ${rig.addressOf('client')} or port ${hostPort}`],
    { env },
  );
  const parts: Buffer[] = [];
  child.stdout.on('data', (part: Buffer) => parts.push(part));
  const ended = once(child, 'close');
  await once(child.stderr, 'data', { signal: AbortSignal.timeout(30_000) });
  return async () => {
    // tcpdump holds packets back for up to a second.
    await new Promise((resolve) => setTimeout(resolve, 2_000));
    child.kill();
    await ended;
    return Buffer.concat(parts);
  };
}

const timesIn = (bytes: Buffer, word: string): number => bytes.toString('latin1').split(word).length - 1;

/**
 * The laptop's own requests are unencrypted. Those to one port are captured, to prove that the search would find the
 * marker.
 */
async function traffic(notes: Notes): Promise<void> {
  const stop = await capture();
  await bringUp(1);
  await skep('route add shop.example.com shop_web --https off');
  await served(hosts);
  for (const host of hosts) {
    const size = await fromContainer(host, 'timeout 60 wget -qO- http://db/big | wc -c');
    notes.count(`bytes from db that reach ${host}`, Number(size), bigBytes, true);
  }
  const why = await skep('why db:80 --from shop');
  notes.holds('skep why names the relay', /path h3 - h4: relayed/.test(why), why);
  await update(notes);
  const bytes = await stop();
  notes.count('MB captured between the hosts', Math.floor(bytes.length / 1e6), 4, true);
  notes.count('words of a service in clear', timesIn(bytes, secretWord) + timesIn(bytes, 'GET /'), 0);
}

async function update(notes: Notes): Promise<void> {
  const spots = spotsOf(rig);
  const loads = await Promise.all([
    spots.load('client', `http://${rig.addressOf('h1')}:${publishedPort}/`, { everyMs: 250 }),
    spots.load({ host: 'h3', in: 'shop_probe' }, 'http://web/', { everyMs: 250 }),
  ]);
  const failure = await bringUp(2).catch((error: unknown) => error);
  const reports = await Promise.all(loads.map((load) => load.stop()));
  if (failure !== undefined) throw failure;
  notes.count(
    'requests during the update',
    reports.reduce((sum, one) => sum + one.asked, 0),
    20,
    true,
  );
  notes.count(
    'of those, failed',
    reports.reduce((sum, one) => sum + one.failed.length, 0),
    0,
  );
  const answer = await fromContainer('h3', 'wget -qO- http://web/');
  notes.holds('the new version answers', answer.includes('web 2'), answer);
}

async function outerAddresses(notes: Notes): Promise<void> {
  const isWeb = async (url: string, more = '') => (await fromLaptop(url, more)).includes(secretWord);
  for (const host of publicHosts) {
    const address = rig.addressOf(host);
    notes.holds(`the published port answers at ${address}`, await isWeb(`${address}:${publishedPort}`));
    notes.holds(`the route answers at ${address}`, await isWeb(address, '-H "Host: shop.example.com"'));
  }
  const program = `sh -c 'echo ${secretWord} >/tmp/index.html; httpd -p 81 -h /tmp; httpd -f -p 80 -h /tmp'`;
  await skep(
    `run one ${testImage} -p 80 --host-port 81:${hostPort} --constraint node.hostname==h2 -- ${program}`,
  );
  const printed = (await skep('ps one')).match(/\d+\.\d+\.\d+\.\d+:\d+/g) ?? [];
  notes.count('addresses that skep ps prints', printed.length, 2, true);
  const stop = await capture();
  for (const address of printed) {
    const answers = await eventually(address, () => isWeb(address));
    notes.holds(`${address} answers the laptop`, answers && address.startsWith(rig.addressOf('h2')));
  }
  notes.count('words that a capture finds outside the mesh', timesIn(await stop(), secretWord), 1, true);
  await skep('rm one --yes');
  const moving = rig.addressOf('h90');
  await skep(`route edge ${publicHosts.join(' ')} --yes`);
  await skep(`address add ${moving}`);
  notes.holds('the route answers at the public address', await isWeb(moving, '-H "Host: shop.example.com"'));
}

async function relayLost(notes: Notes): Promise<void> {
  const relayOf = async () => (await paths()).find(({ hosts: ends }) => ends.join() === 'h3,h4')?.via;
  const relay = (await relayOf()) ?? '';
  await rig.run(['kill', relay]);
  const from = Date.now();
  await eventually('h3 reaches db', () => fromContainer('h3', 'timeout 2 wget -qO- http://db/'));
  notes.time(`the relay ${relay} loses power → h3 reaches db on h4`, Date.now() - from, 30_000);
  await eventually('the laptop sees the other relay', async () => {
    const next = await relayOf();
    if (next === undefined || next === relay) throw new Error(`the relay is ${next}`);
  });
  await skep('cell label h4 office=yes');
  await served(hosts.filter((host) => host !== relay));
  await rig.run(['start', relay]);
  await whole();
}

async function reboots(notes: Notes): Promise<void> {
  for (const host of hosts) {
    await rig.run(['reboot', host, '--hard']);
    const from = Date.now();
    await served(hosts);
    await whole();
    notes.time(
      `${host} boots → all hosts reach web and db, and nothing is wrong`,
      Date.now() - from,
      120_000,
    );
  }
}

/** @param asked a host that can still reach a quorum */
const problemOf = (code: string, subject: RegExp, asked: string) =>
  eventually(`skep status has ${code}`, async () => {
    const { stdout } = await rig.shell(asked, 'skep status -o json');
    const { problemList } = JSON.parse(stdout) as Status;
    const found = problemList.find((one) => one.code === code && subject.test(one.subject));
    if (found === undefined) throw new Error(problemList.map(({ text }) => text).join('; '));
    return found.text;
  });

async function badLines(notes: Notes): Promise<void> {
  const cell = await plainCell();
  await rig.run(['mtu', cell, '1300']);
  const narrow = await problemOf('mesh.mtu', new RegExp(cell), 'h1');
  notes.holds('a line of 1300 bytes is a problem', narrow.includes('1232 bytes get through'), narrow);
  await rig.run(['mtu', cell, '1500']);
  await rig.run(['block', 'h2', '7403']);
  const blocked = await problemOf('mesh.port', /^h2$/, 'h1');
  notes.holds('a blocked port is a problem', blocked.includes('UDP port 7403'), blocked);
  await rig.run(['heal']);
  await whole();
}

async function plainCell(): Promise<string> {
  const servers = await voters();
  return hosts.find((host) => !servers.includes(host)) ?? '';
}

/** Suspends the agent first, because an attacker would not let it take the interface down. */
async function revoked(notes: Notes): Promise<void> {
  const cell = await plainCell();
  const { hosts: all } = await ask<{ hosts: { name: string; address: string }[] }>('mesh paths');
  const others = all.filter(({ name }) => name !== cell);
  const answering = async (): Promise<number> => {
    const tries = others.flatMap(({ address }) => [
      `busybox ping -c 2 -W 3 ${address}`,
      `curl -fs --max-time 5 ${address}:${publishedPort}`,
    ]);
    return (await Promise.all(tries.map((one) => rig.shell(cell, one)))).filter(({ code }) => code === 0)
      .length;
  };
  await served(hosts);
  notes.count(
    `addresses and ports in the mesh that ${cell} reaches`,
    await answering(),
    2 * others.length,
    true,
  );
  const key = (await rig.must(cell, 'wg show skepwg public-key')).trim();
  await rig.must(cell, 'kill -s STOP $(cat /run/skep/agent.pid)');
  await skep(`cert revoke ${cell} --yes`);
  const from = Date.now();
  for (const { name } of others)
    await eventually(`${name} has dropped ${cell}`, async () => {
      if ((await rig.must(name, 'wg show skepwg peers')).includes(key)) throw new Error('it has the key');
    });
  notes.time(`${cell} is revoked → no host has its key`, Date.now() - from, 10_000);
  notes.count('of those, reached after the revocation', await answering(), 0);
  await rig.run(['reboot', cell, '--hard']);
  await new Promise((resolve) => setTimeout(resolve, 20_000));
  notes.count('reached after its reboot', await answering(), 0);

  // The cluster reports a revoked host as down, which the quiet check accepts only if it is off.
  await rig.run(['kill', cell]);
}
