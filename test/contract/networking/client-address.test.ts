/** Tests which address a service sees for a client of its published port. All machines are network namespaces. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { systemRng } from '../../../src/base/node/system-rng.ts';
import type { CellId } from '../../../src/model/ids.ts';
import { meshInterface } from '../../../src/model/mesh.ts';
import { externalClient } from '../../../src/router/core/rules.ts';
import type { LocalContainer } from '../../../src/router/ports.ts';
import { startRouter } from '../../../src/router/router.ts';
import { freeHolder } from '../../kit/networking/fake-kernel.ts';
import { kernelThere } from '../../kit/networking/kernel-there.ts';
import { Namespace, noNamespaces } from '../../kit/networking/namespaces.ts';
import {
  listedCells,
  listedInstance,
  listedService,
  localContainer,
  RouterWorld,
} from '../../kit/networking/router-world.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const tcp = (containerPort: number, hostPort: number) => ({
  containerPort,
  hostPort,
  protocol: 'tcp' as const,
});
const exposed = [tcp(80, 30_001), { ...tcp(80, 30_001), protocol: 'udp' as const }];
const [ofEngine, ofHost] = [tcp(81, 20_001), tcp(9_000, 9_000)];
const services = [
  listedService([listedInstance(0, 'b', { ports: [...exposed, ofEngine] })], {
    publish: [...exposed, ofEngine].map((port) => ({ ...port, hostPort: 8_000 + port.containerPort })),
  }),
  listedService([listedInstance(0, 'b', { instanceGuid: 'on-host', ports: [ofHost] })], {
    guid: 'on-host',
    address: '198.19.1.6',
    publish: [tcp(9_000, 8_082)],
  }),
];
const containersOnB = [
  localContainer('db-0', '198.19.128.2', { exposed, behindPublished: [...exposed, ofEngine] }),
  localContainer('on-host', '', { network: 'host', exposed: [ofHost], behindPublished: [ofHost] }),
];
/** Masquerading keeps a client's source port if it can, so each range needs a test. */
const portRanges = ['2000 3000', '40000 41000'];
const usePorts = (space: Namespace, range: string) =>
  space.sh(`echo ${range} >/proc/sys/net/ipv4/ip_local_port_range`);

describe.skipIf(because(noNamespaces())).each([false, true])('with the mesh: %s', (hasMesh) => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-clients-'));
  const stop = new AbortController();
  const [addressOfA, addressOfB] = hasMesh ? ['198.18.0.1', '198.18.0.2'] : ['10.0.0.1', '10.0.0.2'];
  const routers: Promise<void>[] = [];
  const spaces: Namespace[] = [];
  let [client, a, b, app, db] = [] as unknown as [Namespace, Namespace, Namespace, Namespace, Namespace];

  async function open(): Promise<Namespace> {
    const space = await Namespace.open();
    spaces.push(space);
    return space;
  }

  /** The client is the hosts' router, and connects from a public address. */
  async function setUpHost(host: Namespace, n: number, container: Namespace): Promise<void> {
    await client.connect(`to-${n}`, host, 'eth0');
    await client.sh(`ip link set to-${n} master switch up`);
    await host.connect('guest', container, 'eth0');
    await host.sh(`ip address add 10.0.0.${n}/24 dev eth0; ip link set eth0 up; ip route add default via 10.0.0.9
      echo 1 >/proc/sys/net/ipv4/ip_forward
      ip link add skep-1 type bridge; ip address add 198.19.128.1/24 dev skep-1; ip link set skep-1 up
      ip link set guest master skep-1 up`);
    await container.sh(`ip address add 198.19.128.2/24 dev eth0; ip link set eth0 up
      ip route add default via 198.19.128.1`);
    await client.sh(`ip route add 10.0.0.${n} dev switch src 203.0.113.7`);
  }

  async function joinMesh(): Promise<void> {
    await a.sh(`umask 077; wg genkey >${folder}/1.key; wg genkey >${folder}/2.key`);
    for (const [host, own, peer] of [[a, 1, 2] as const, [b, 2, 1] as const]) {
      // Each wireguard-go needs its own /run for its control socket.
      const script = `mount -t tmpfs none /run; wireguard-go -f ${meshInterface} >/dev/null 2>&1 &
        until wg show ${meshInterface} >/dev/null 2>&1; do sleep 0.1; done
        wg set ${meshInterface} listen-port 7403 private-key ${folder}/${own}.key \\
          peer "$(wg pubkey <${folder}/${peer}.key)" endpoint 10.0.0.${peer}:7403 allowed-ips 198.18.0.${peer}
        ip address add 198.18.0.${own}/16 dev ${meshInterface}; ip link set ${meshInterface} up; wait`;
      host.spawn('unshare', ['--mount', 'sh', '-ec', script]);
      await eventually('the tunnel is up', async () =>
        expect(await host.sh('ip route')).toContain(meshInterface),
      );
    }
  }

  async function route(host: Namespace, cellId: string, address: string, containers: LocalContainer[]) {
    const world = new RouterWorld();
    const tools = {
      holder: freeHolder,
      clock: systemClock,
      rng: systemRng,
      log: silentLog,
      signal: stop.signal,
    };
    const kernel = kernelThere(host, join(folder, cellId));
    const router = startRouter({
      ...world.parts,
      ...tools,
      kernel,
      cellId: cellId as CellId,
      address,
      hasMesh,
    });
    routers.push(router.done);
    router.holds(containers);
    world.tells(1, listedCells({ a: addressOfA, b: addressOfB }), services);
    await eventually('the rules are applied', async () => expect(router.routing.revision).toBe(1));
  }

  beforeAll(async () => {
    [client, a, b, app, db] = await Promise.all([open(), open(), open(), open(), open()]);
    await client.sh(`ip link add switch type bridge; ip address add 10.0.0.9/24 dev switch; ip link set switch up
      ip address add 203.0.113.7/32 dev lo`);
    await setUpHost(a, 1, app);
    await setUpHost(b, 2, db);
    if (hasMesh) await joinMesh();
    await b.sh('iptables -t nat -A PREROUTING -p tcp --dport 20001 -j DNAT --to 198.19.128.2:81');
    await Promise.all([db.serve('db', 80, 81), b.serve('on-host', 9_000)]);
    await route(a, 'a', addressOfA, [localContainer('app', '198.19.128.2')]);
    await route(b, 'b', addressOfB, containersOnB);
  });

  afterAll(async () => {
    stop.abort();
    await Promise.all(routers);
    for (const space of spaces) space.close();
    rmSync(folder, { recursive: true, force: true });
  });

  test.each(portRanges)('a forwarded client with ports %s gets the external address', async (range) => {
    await usePorts(client, range);
    expect(await client.tcp('10.0.0.2', 8080)).toBe('db hears 203.0.113.7');
    expect(await client.tcp('10.0.0.1', 8080)).toBe(`db hears ${externalClient}`);
    expect(await client.udp('10.0.0.1', 8080)).toBe(`db hears ${externalClient}`);
    expect(await client.tcp('10.0.0.1', 8081)).toBe(`db hears ${externalClient}`);
    expect(await client.tcp('10.0.0.1', 8082)).toBe(`on-host hears ${externalClient}`);
  });

  test.each(portRanges)("a host or container with ports %s gets the host's address", async (range) => {
    for (const space of [a, app]) {
      await usePorts(space, range);
      expect(await space.tcp('198.19.1.5', 80)).toBe(`db hears ${addressOfA}`);
      expect(await space.udp('198.19.1.5', 80)).toBe(`db hears ${addressOfA}`);
      expect(await space.tcp('10.0.0.1', 8080)).toBe(`db hears ${addressOfA}`);
    }
  });

  test('an allowlist of hosts, containers and private ranges rejects the client on every host', async () => {
    await db.sh(`nft 'add table ip allow; add chain ip allow in { type filter hook input priority 0; }
      add rule ip allow in ip saddr != { 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 198.18.0.0/15 } reject with tcp reset'`);
    expect([await client.tcp('10.0.0.1', 8080), await client.tcp('10.0.0.2', 8080)]).toEqual([
      'refused',
      'refused',
    ]);
    expect(await app.tcp('198.19.1.5', 80)).toBe(`db hears ${addressOfA}`);
    await db.sh('nft delete table ip allow');
  });

  test('connections work if either host does not classify clients, as in 0.5.0', async () => {
    await b.sh('nft delete element ip skep behind-published { udp . 30001 }');
    expect(await client.udp('10.0.0.1', 8080)).toBe(`db hears ${addressOfA}`);
    await a.sh('nft insert rule ip skep to-host masquerade');
    for (const space of [client, app])
      expect(await space.tcp('10.0.0.1', 8080)).toBe(`db hears ${addressOfA}`);
  });
});
