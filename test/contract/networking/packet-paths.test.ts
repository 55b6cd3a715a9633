/** Tests the firewall rules on a host with an imperfect network. All machines are network namespaces. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { systemRng } from '../../../src/base/node/system-rng.ts';
import type { CellId } from '../../../src/model/ids.ts';
import type { Router } from '../../../src/router/ports.ts';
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

const folder = mkdtempSync(join(tmpdir(), 'skep-paths-'));
const stop = new AbortController();
const world = new RouterWorld();
const cells = listedCells({ a: '10.0.0.1', b: '10.0.0.2' });
const ports = [
  { containerPort: 80, hostPort: 30_001, protocol: 'tcp' as const },
  { containerPort: 80, hostPort: 30_001, protocol: 'udp' as const },
  { containerPort: 81, hostPort: 30_002, protocol: 'tcp' as const },
];
const publish = ports.map((port) => ({ ...port, hostPort: 8_000 + port.containerPort }));
const here = listedInstance(0, 'a', { ports });
const size = 2_000_000;
/** A server that sends a large response and closes the connection. */
const download = `require('node:net').createServer((c) => c.on('error', () => {}).end(Buffer.alloc(${size}))).listen(81, '0.0.0.0', console.log)`;

describe.skipIf(because(noNamespaces()))('a host with an MTU of 1400', () => {
  let [lan, host, inside] = [] as unknown as [Namespace, Namespace, Namespace];
  let router: Router;
  let revision = 0;

  async function tell(services: Parameters<RouterWorld['tells']>[2]): Promise<void> {
    world.tells(++revision, cells, services);
    await eventually('the rules are in force', async () => expect(router.routing.revision).toBe(revision));
  }

  beforeAll(async () => {
    [lan, host, inside] = [await Namespace.open(), await Namespace.open(), await Namespace.open()];
    await lan.connect('eth0', host, 'eth0');
    await host.connect('guest', inside, 'eth0');
    // Without segmentation offload, a veth silently drops packets that exceed its peer's MTU.
    await lan.sh('ip address add 10.0.0.9/24 dev eth0; ip link set eth0 gso_max_segs 1 up');
    await host.sh(`ip address add 10.0.0.1/24 dev eth0; ip link set eth0 mtu 1400 up
      ip route add default via 10.0.0.9; echo 1 >/proc/sys/net/ipv4/ip_forward
      ip link add skep-1 type bridge; ip address add 198.19.128.1/24 dev skep-1; ip link set skep-1 up
      ip link set guest master skep-1 up`);
    await inside.sh(`ip address add 198.19.128.2/24 dev eth0; ip link set eth0 gso_max_segs 1 up
      ip route add default via 198.19.128.1`);
    await inside.serve('db', 80);
    for (const space of [lan, inside]) {
      const { stdout } = space.spawn(process.execPath, ['-e', download]);
      await new Promise((resolve) => stdout?.once('data', resolve));
    }
    const tools = {
      holder: freeHolder,
      clock: systemClock,
      rng: systemRng,
      log: silentLog,
      signal: stop.signal,
    };
    const kernel = kernelThere(host, folder);
    router = startRouter({ ...world.parts, ...tools, kernel, cellId: 'a' as CellId, address: '10.0.0.1' });
    router.holds([localContainer('db-0', '198.19.128.2', { exposed: ports })]);
    await tell([]);
  });

  afterAll(async () => {
    stop.abort();
    await router.done;
    for (const space of [lan, host, inside]) space.close();
    rmSync(folder, { recursive: true, force: true });
  });

  const fetched = async (space: Namespace, from: string): Promise<number> =>
    Number(await space.sh(`timeout 20 cat </dev/tcp/${from} | wc -c`));

  test('a UDP flow that predates the service reaches it, and unrelated flows are kept', async () => {
    const sender = lan.spawn(process.execPath, [
      '-e',
      `const s = require('node:dgram').createSocket('udp4').on('message', (m) => process.stdout.write(m));
       setInterval(() => s.send('x', 8080, '10.0.0.1'), 100)`,
    ]);
    let heard = '';
    sender.stdout?.on('data', (text) => (heard += text));
    await inside.sh('echo >/dev/udp/10.0.0.9/8080');
    const flows = () => host.sh('conntrack -L -p udp --orig-port-dst 8080');
    await eventually('the host knows the sender', async () =>
      expect(await flows()).toContain('dst=10.0.0.1'),
    );
    await tell([listedService([here], { publish })]);
    await eventually('it gets an answer', async () => expect(heard).toContain('db hears 10.0.0.9'));
    expect(await flows()).toContain('src=198.19.128.2 dst=10.0.0.9');
    sender.kill();
  });

  test('transfers work in both directions between a container and a peer with an MTU of 1500', async () => {
    await tell([listedService([here], { publish })]);
    expect(await fetched(inside, '10.0.0.9/81')).toBe(size);
    // The transfer must not depend on ICMP path MTU discovery.
    await inside.sh(`nft 'add table ip deaf; add chain ip deaf in { type filter hook input priority 0; }
      add rule ip deaf in meta l4proto icmp drop'`);
    expect(await fetched(lan, '10.0.0.1/8081')).toBe(size);
  });

  test('a published port prefers the local instance and preserves the client address', async () => {
    await tell([listedService([here, listedInstance(1, 'b', { ports })], { publish })]);
    for (let n = 0; n < 8; n++) expect(await lan.tcp('10.0.0.1', 8080)).toBe('db hears 10.0.0.9');
    expect(await host.tcp('10.0.0.1', 8080)).toBe('db hears 10.0.0.1');
    await eventually('it reaches itself', async () => {
      expect(await inside.tcp('10.0.0.1', 8080)).toBe('db hears 198.19.128.1');
    });
  });

  test("a machine on the LAN cannot spoof a container's address", async () => {
    await host.sh('for all in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 >$all; done');
    await lan.sh('ip address add 198.19.128.77/32 dev lo; ip route add 10.0.0.1 dev eth0 src 198.19.128.77');
    await lan.sh('echo >/dev/udp/10.0.0.1/8080; ip route del 10.0.0.1');
    expect(await lan.udp('10.0.0.1', 8080)).toBe('db hears 10.0.0.9');
    expect(await host.sh('conntrack -L -p udp')).not.toContain('198.19.128.77');
  });

  test('conntrack keeps a half-closed connection for an hour', async () => {
    const silent = `require('node:net').createServer({ allowHalfOpen: true }, () => {}).listen(82, '0.0.0.0', () =>
      console.log())`;
    const { stdout } = lan.spawn(process.execPath, ['-e', silent]);
    await new Promise((resolve) => stdout?.once('data', resolve));
    inside.spawn(process.execPath, ['-e', `require('node:net').connect(82, '10.0.0.9').end()`]);
    await eventually('it is half closed', async () => {
      expect(await host.sh('conntrack -L -p tcp --orig-port-dst 82')).toMatch(/ 3\d{3} CLOSE_WAIT/);
    });
  });
});
