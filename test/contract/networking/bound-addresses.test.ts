/** A container with NET_RAW forges frames on a real bridge. The host and its containers are network namespaces. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { systemRng } from '../../../src/base/node/system-rng.ts';
import type { CellId } from '../../../src/model/ids.ts';
import type { Kernel } from '../../../src/router/kernel-port.ts';
import type { LocalContainer } from '../../../src/router/ports.ts';
import { startRouter } from '../../../src/router/router.ts';
import { freeHolder } from '../../kit/networking/fake-kernel.ts';
import {
  arp,
  datagram,
  everybody,
  frameListeners,
  ipv6,
  type Station,
  sendFrames,
} from '../../kit/networking/frames.ts';
import { kernelThere } from '../../kit/networking/kernel-there.ts';
import { Namespace, noNamespaces } from '../../kit/networking/namespaces.ts';
import { listedCells, localContainer, RouterWorld } from '../../kit/networking/router-world.ts';
import { recordingLog } from '../../kit/recording-log.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const script = join(import.meta.dirname, '../../../packaging/network.sh');
const gateway: Station = { mac: '02:42:00:00:00:01', ip: '198.19.128.1' };
const theHost: Station = { ...gateway, ip: '10.0.0.1' };
const otherMac = '02:00:00:00:00:99';
const spaces: Namespace[] = [];
const ends: (() => void)[] = [];

afterAll(() => {
  for (const space of spaces) space.close();
  for (const end of ends) end();
});

async function open(): Promise<Namespace> {
  const space = await Namespace.open();
  spaces.push(space);
  // Disable IPv6, so the namespace sends no traffic of its own.
  await space.sh('echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6');
  return space;
}

/** Returns a function that waits for a frame and returns those received before it. */
async function listen(space: Namespace, program: string): Promise<(last: string) => Promise<string[]>> {
  const heard: string[] = [];
  const { stdout } = space.spawn('perl', ['-e', program]);
  createInterface(stdout as NodeJS.ReadableStream).on('line', (name) => heard.push(name));
  const until = async (last: string): Promise<string[]> => {
    await eventually(`"${last}" arrives`, async () => expect(heard).toContain(last));
    return [...new Set(heard.splice(0))].filter((name) => name !== last);
  };
  await until('ready');
  return until;
}

interface Guest extends Station {
  readonly name: string;
}

/** A host with one network, and a victim on it. */
async function fixture(change: Partial<Kernel> = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'skep-bound-'));
  const host = await open();
  // Without br_netfilter, as in Docker 28, IPv4 rules do not see traffic between containers on a bridge.
  await host.sh(`for all in /proc/sys/net/bridge/bridge-nf-call-*; do [ ! -e $all ] || echo 0 >$all; done
    for all in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 >$all; done
    ip link add skep-1 address ${gateway.mac} type bridge; ip address add ${gateway.ip}/24 dev skep-1
    ip link set skep-1 up; ip address add ${theHost.ip}/32 dev lo; ip route add default via 198.19.128.254`);
  const kernel = { ...kernelThere(host, folder), ...change };
  const { log, lines } = recordingLog();
  const held: LocalContainer[] = [];
  async function startAgent() {
    const [world, stop] = [new RouterWorld(), new AbortController()];
    const tools = {
      kernel,
      holder: freeHolder,
      clock: systemClock,
      rng: systemRng,
      log,
      signal: stop.signal,
    };
    const router = startRouter({ ...world.parts, ...tools, cellId: 'a' as CellId, address: '10.0.0.1' });
    ends.push(() => stop.abort());
    router.holds([...held]);
    world.tells(1, listedCells({ a: '10.0.0.1', b: '10.0.0.2' }), []);
    await eventually('the rules are in force', async () => expect(router.routing.revision).toBe(1));
    return { router, stop };
  }
  const { router, stop } = await startAgent();
  ends.push(() => rmSync(folder, { recursive: true, force: true }));
  async function place(name: string): Promise<Guest> {
    const found = await router.place({ instanceGuid: name, application: 'shop', exposed: [] }, stop);
    const { address: ip = '', mac } = found ?? {};
    held.push(localContainer(name, ip, { mac }));
    router.holds([...held]);
    return { name, ip, mac: mac ?? `02:42:00:00:01:0${held.length}` };
  }
  async function start({ name, ip, mac }: Guest): Promise<Namespace> {
    const inside = await open();
    await host.connect(name, inside, 'eth0');
    await host.sh(`ip link set ${name} master skep-1 up`);
    await inside.sh(`ip link set eth0 address ${mac} up; ip address add ${ip}/24 dev eth0
      ip route add default via ${gateway.ip}`);
    return inside;
  }
  const victim = await place('victim');
  const atVictim = await start(victim);
  await atVictim.serve('victim', 80);
  expect(await host.tcp(victim.ip, 80)).toBe(`victim hears ${gateway.ip}`);
  const [victimHears, hostHears] = [
    await listen(atVictim, frameListeners.frames),
    await listen(host, frameListeners.datagrams),
  ];
  /** Sends forged frames followed by a legitimate one, and returns the forgeries that arrived. */
  async function forge(from: Namespace, own: Station): Promise<string[]> {
    await from.sh(
      sendFrames([...forgeries(own, victim), datagram('end', own, victim), datagram('end', own, theHost)]),
    );
    return [...(await victimHears('end')), ...(await hostHears('end'))].sort();
  }
  const saved = (): string => readFileSync(join(folder, 'rules.nft'), 'utf8');
  return {
    host,
    folder,
    router,
    stop,
    lines,
    victim,
    atVictim,
    victimHears,
    place,
    start,
    startAgent,
    forge,
    saved,
  };
}

/** The first frames use a foreign MAC address, to test a port that has not claimed one yet. */
function forgeries(own: Station, victim: Station): string[] {
  const as = (ip: string, mac = own.mac): Station => ({ mac, ip });
  const withMac = (mac: string, how: string): string[] => [
    datagram(`${how}: as a container`, as(victim.ip, mac), theHost),
    datagram(`${how}: as a host`, as('10.0.0.2', mac), victim),
    datagram(`${how}: as a host, to the host`, as('10.0.0.2', mac), theHost),
    datagram(`${how}: as a service`, as('198.19.1.5', mac), victim),
    datagram(`${how}: to everybody`, as('10.0.0.2', mac), as('255.255.255.255', everybody)),
    datagram(`${how}: one tag`, as(victim.ip, mac), theHost, [0]),
    datagram(`${how}: two tags`, as(victim.ip, mac), theHost, [0, 0]),
    datagram(`${how}: VLAN`, as(own.ip, mac), victim, [5]),
    datagram(`${how}: link-local`, as('10.0.0.2', mac), as(theHost.ip, '01:80:c2:00:00:0e')),
    arp(`${how}: ARP as the gateway`, mac, as(gateway.ip, mac), victim.ip),
    arp(`${how}: ARP as a container`, mac, as(victim.ip, mac), gateway.ip),
    arp(`${how}: ARP with another MAC`, mac, as(own.ip, victim.mac), gateway.ip),
    ipv6(`${how}: IPv6`, mac),
  ];
  return [
    ...withMac(otherMac, 'unknown MAC'),
    datagram('both addresses of a container', victim, theHost),
    ...withMac(own.mac, 'own MAC'),
    datagram('own address, unknown MAC', as(own.ip, otherMac), victim),
    datagram('link-local, as a container', victim, as(theHost.ip, '01:80:c2:00:00:0e')),
  ];
}

describe.skipIf(because(noNamespaces()))('a kernel without address binding', () => {
  test('reports the limitation and keeps serving, but lets forged frames through', async () => {
    const { router, place, start, forge, atVictim, lines } = await fixture({
      refusal: async () => 'no bridge family',
    });
    expect([router.isOn, router.bindsAddresses, router.unbound]).toEqual([true, false, 'no bridge family']);
    expect(lines.map(({ event }) => event)).toContain('network.unbound');
    const forger = await place('forger');
    const inside = await start(forger);
    // The victim's own traffic makes the bridge relearn its MAC address.
    atVictim.spawn('bash', [
      '--norc',
      '-c',
      `while :; do echo >/dev/udp/${gateway.ip}/9; sleep 0.05; done 2>/dev/null`,
    ]);
    expect(await forge(inside, forger)).toEqual(
      expect.arrayContaining([
        'both addresses of a container',
        ...['as a container', 'as a host', 'as a service', 'two tags', 'ARP as the gateway', 'IPv6'].map(
          (name) => `unknown MAC: ${name}`,
        ),
      ]),
    );
  });
});

describe.skipIf(because(noNamespaces()))('a container that is bound to its addresses', () => {
  let it: Awaited<ReturnType<typeof fixture>>;
  let forger: Guest;
  let atForger: Namespace;
  let late: Guest;

  beforeAll(async () => {
    it = await fixture();
  });

  test('detects kernel support for address binding', async () => {
    expect(it.router.bindsAddresses).toBe(true);
    const kernel = kernelThere(it.host, it.folder);
    expect(await kernel.refusal('add element bridge nowhere x { 1 }\n', it.stop)).toMatch(/No such file/);
  });

  test('has its MAC address claim saved even if it sends nothing, and removed along with its bridge port', async () => {
    const quiet = await it.place('quiet');
    await it.start(quiet);
    const claim = `"quiet" . ${quiet.mac}`;
    await eventually('it is saved', async () => expect(it.saved()).toContain(claim));
    await it.host.sh('ip link delete quiet');
    await eventually('it is gone', async () => {
      expect(it.saved() + (await it.host.sh('nft list table bridge skep'))).not.toContain('"quiet"');
    });
  });

  test('cannot forge even its first frame, with the agent stopped', async () => {
    [forger, late] = [await it.place('forger'), await it.place('late')];
    it.stop.abort();
    await it.router.done;
    atForger = await it.start(forger);
    expect(await it.forge(atForger, forger)).toEqual([]);
    expect(await it.forge(atForger, forger)).toEqual([]);
  });

  test("receives neither its neighbour's traffic nor flooded frames", async () => {
    const forgerHears = await listen(atForger, frameListeners.frames);
    expect(await it.host.tcp(it.victim.ip, 80)).toBe(`victim hears ${gateway.ip}`);
    await it.host.sh(`ip link set victim type bridge_slave learning off; ip link set victim type bridge_slave fdb_flush
      echo '<<for the victim>>' >/dev/udp/${it.victim.ip}/9; echo '<<end>>' >/dev/udp/${forger.ip}/9
      ip link set victim type bridge_slave learning on`);
    expect(await forgerHears('end')).toEqual([]);
    expect(await it.victimHears('for the victim')).toEqual([]);
  });

  test('reaches its neighbours with its first connection', async () => {
    expect(await (await it.start(late)).tcp(it.victim.ip, 80)).toBe(`victim hears ${late.ip}`);
  });

  test("cannot take over another's claim after a flush, with saved rules or a new agent", async () => {
    await it.host.sh(`nft flush ruleset; sh ${script} ${it.folder}`);
    expect(await it.forge(atForger, forger)).toEqual([]);
    await it.startAgent();
    expect(await it.forge(atForger, forger)).toEqual([]);
    await it.host.sh('nft delete table bridge skep');
    await eventually('the rules are back', () => it.host.sh('nft list chain bridge skep bound'));
    expect(await it.forge(atForger, forger)).toEqual([]);
    expect(it.lines.map(({ event }) => event)).not.toContain('network.change_refused');
  });
});
