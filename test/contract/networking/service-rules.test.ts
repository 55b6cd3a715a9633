/**
 * Tests which connections reach a service and which are refused, with real kernel rules on two hosts (network
 * namespaces). Both hosts' firewalls drop by default.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Check } from '../../../src/api/status/doctor-shapes.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { systemRng } from '../../../src/base/node/system-rng.ts';
import type { CellId } from '../../../src/model/ids.ts';
import { type EgressRule, innerGroup } from '../../../src/model/service.ts';
import type { Kernel } from '../../../src/router/kernel-port.ts';
import type { LocalContainer, Router } from '../../../src/router/ports.ts';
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
import { recordingLog } from '../../kit/recording-log.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const folder = mkdtempSync(join(tmpdir(), 'skep-rules-'));
const stop = new AbortController();
const { log, lines } = recordingLog();
const spaces: Namespace[] = [];
const cells = listedCells({ a: '10.0.0.1', b: '10.0.0.2' });

async function open(): Promise<Namespace> {
  const space = await Namespace.open();
  spaces.push(space);
  return space;
}

/** The hosts' switch, which doubles as a machine outside the cluster. */
let lan: Namespace;

interface Host {
  readonly space: Namespace;
  readonly world: RouterWorld;
  readonly router: Router;
  readonly kernel: Kernel;
}

async function host(cell: string): Promise<Host> {
  const space = await open();
  const address = cells.get(cell as CellId)?.address ?? '';
  await lan.connect(`to-${cell}`, space, 'eth0');
  await lan.sh(`ip link set to-${cell} master switch up`);
  await space.sh(`ip address add ${address}/24 dev eth0; ip link set eth0 up; ip route add default via 10.0.0.9
    echo 1 >/proc/sys/net/ipv4/ip_forward
    iptables -P INPUT DROP; iptables -P FORWARD DROP; iptables -N DOCKER-USER; iptables -A FORWARD -j DOCKER-USER
    iptables -A INPUT -i lo -j ACCEPT
    for chain in INPUT FORWARD; do iptables -A $chain -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT; done
    iptables -A FORWARD -i skep-+ -o eth0 -j ACCEPT
    for n in 1 2 3 4 5; do
      ip link add skep-$n type bridge; ip address add 198.19.$((127 + n)).1/24 dev skep-$n; ip link set skep-$n up
    done`);
  const world = new RouterWorld();
  const kernel = kernelThere(space, join(folder, cell));
  const router = startRouter({
    ...world.parts,
    cellId: cell as CellId,
    address,
    kernel,
    holder: freeHolder,
    clock: systemClock,
    rng: systemRng,
    log,
    signal: stop.signal,
  });
  return { space, world, router, kernel };
}

/** A container on the bridge of its application. */
async function container({ space }: Host, name: string, address: string): Promise<Namespace> {
  const inside = await open();
  await space.connect(name, inside, 'eth0');
  await space.sh(`ip link set ${name} master skep-${Number(address.split('.')[2]) - 127} up`);
  await inside.sh(`ip address add ${address}/24 dev eth0; ip link set eth0 up
    ip route add default via ${address.replace(/\d+$/, '1')}`);
  return inside;
}

describe.skipIf(because(noNamespaces()))('the kernel rules', () => {
  let a: Host;
  let b: Host;
  let shop: Namespace;
  let bank: Namespace;
  let db: Namespace;
  let web: Namespace;
  const ports = [
    { containerPort: 5432, hostPort: 30_002, protocol: 'tcp' as const },
    { containerPort: 5432, hostPort: 30_002, protocol: 'udp' as const },
  ];
  const onA = (bankMay: Partial<LocalContainer> = {}): LocalContainer[] => [
    localContainer('shop', '198.19.128.10'),
    localContainer('web', '198.19.128.11', {
      exposed: [{ containerPort: 80, hostPort: 30_003, protocol: 'tcp' }],
    }),
    localContainer('bank', '198.19.129.10', { application: 'bank', network: 'skep-bank', ...bankMay }),
  ];
  const services = [
    listedService([listedInstance(0, 'b', { ports })], {
      publish: [
        { hostPort: 8080, containerPort: 5432, protocol: 'tcp' },
        { hostPort: 8081, containerPort: 5432, protocol: 'tcp', allowFrom: ['10.0.0.2'] },
      ],
    }),
    listedService(
      [
        listedInstance(0, 'a', {
          instanceGuid: 'web',
          ports: [{ containerPort: 80, hostPort: 30_003, protocol: 'tcp' }],
        }),
      ],
      { guid: 'web', address: '198.19.1.6' },
    ),
  ];

  beforeAll(async () => {
    lan = await open();
    await lan.sh(
      'ip link add switch type bridge; ip address add 10.0.0.9/24 dev switch; ip link set switch up',
    );
    [a, b] = [await host('a'), await host('b')];
    shop = await container(a, 'shop', '198.19.128.10');
    web = await container(a, 'web', '198.19.128.11');
    bank = await container(a, 'bank', '198.19.129.10');
    db = await container(b, 'db', '198.19.128.11');
    await Promise.all([
      db.serve('db', 5432),
      web.serve('web', 80),
      lan.serve('outside', 9000),
      a.space.serve('program', 31_000),
    ]);
    a.router.holds(onA());
    const instance = { guid: 'db', index: 0 };
    b.router.holds([
      localContainer('db-0', '198.19.128.11', { instance, exposed: ports, behindPublished: ports }),
    ]);
    for (const { world, router } of [a, b]) {
      world.tells(7, cells, services);
      await eventually('the rules are in force', async () => {
        expect([router.routing.revision, router.troubles]).toEqual([7, []]);
      });
    }
    // Assume that an attacker knows how to route to the service range.
    await lan.sh('ip route add 198.19.0.0/16 via 10.0.0.1');
  });

  afterAll(async () => {
    stop.abort();
    for (const space of spaces) space.close();
    rmSync(folder, { recursive: true, force: true });
  });

  test("an application's containers reach its services over TCP and UDP", async () => {
    expect(await shop.tcp('198.19.1.5', 5432)).toBe('db hears 10.0.0.1');
    expect(await shop.udp('198.19.1.5', 5432)).toBe('db hears 10.0.0.1');
    expect(await shop.tcp('198.19.1.6', 80)).toBe('web hears 198.19.128.1');
    expect(await a.space.tcp('198.19.1.5', 5432)).toBe('db hears 10.0.0.1');
  });

  test('an instance reaches itself through its service', async () => {
    expect(await web.tcp('198.19.1.6', 80)).toBe('web hears 198.19.128.1');
  });

  test("an instance's host counts its open connections", async () => {
    const client = shop.spawn('bash', [
      '--norc',
      '-c',
      'exec 3<>/dev/tcp/198.19.1.5/5432; read -r <&3; echo; read -r',
    ]);
    await new Promise((resolve) => client.stdout?.once('data', resolve));
    const open = async () => (await b.router.connections({ signal: stop.signal })).instances;
    expect(await open()).toEqual({ 'db-0': 1 });
    client.kill();
    await eventually('it is over', async () => expect(await open()).toEqual({ 'db-0': 0 }));
  });

  test('refuses connections to a port that is not served', async () => {
    expect(await shop.tcp('198.19.1.5', 99)).toBe('refused');
  });

  test('published ports are reachable on every host, from allowed sources', async () => {
    expect(await lan.tcp('10.0.0.1', 8080)).toBe('db hears 192.88.99.254');
    expect(await lan.tcp('10.0.0.2', 8080)).toBe('db hears 10.0.0.9');
    expect(await bank.tcp('10.0.0.2', 8080)).toMatch(/^db hears/);
    expect(await b.space.tcp('10.0.0.1', 8081)).toMatch(/^db hears/);
    expect(await lan.tcp('10.0.0.1', 8081)).toBe('refused');
  });

  test('cluster hosts can reach an exposed port', async () => {
    expect(await a.space.tcp('10.0.0.2', 30_002)).toBe('db hears 10.0.0.1');
    expect(await b.space.tcp('10.0.0.1', 30_003)).toBe('web hears 10.0.0.2');
  });

  test('a machine on the LAN cannot reach unpublished ports or addresses', async () => {
    const closed: [string, number][] = [
      ['10.0.0.2', 30_002],
      ['198.19.1.5', 5432],
      ['198.19.128.11', 80],
      ['198.19.0.1', 53],
    ];
    for (const [address, port] of closed) expect(await lan.tcp(address, port)).toBe('refused');
  });

  test('another application cannot reach unpublished ports or addresses', async () => {
    const closed: [string, number][] = [
      ['10.0.0.2', 30_002],
      ['10.0.0.1', 30_003],
      ['198.19.1.5', 5432],
      ['198.19.128.11', 80],
    ];
    for (const [address, port] of closed) expect(await bank.tcp(address, port)).toBe('refused');
    expect(await bank.tcp('10.0.0.9', 9000)).toMatch(/^outside hears/);
  });

  test('a host program can still use a port in the exposed range', async () => {
    await a.space.sh('iptables -I INPUT -p tcp --dport 31000 -j ACCEPT');
    expect(await lan.tcp('10.0.0.1', 31_000)).toBe('program hears 10.0.0.9');
  });

  test('the doctor reports a firewall that blocks services, and its suggested fix works', async () => {
    const program = fileURLToPath(new URL('../../kit/networking/network-probe-program.ts', import.meta.url));
    const findings = async (): Promise<Record<string, string | undefined>> => {
      const checks = JSON.parse(await a.space.sh(`'${process.execPath}' '${program}'`)) as readonly Check[];
      return Object.fromEntries(
        checks.flatMap((one) => (one.verdict === 'ok' ? [] : [[one.id, one.remedy]])),
      );
    };
    // There is no Docker in this namespace.
    expect(Object.keys(await findings())).toEqual(['network.docker']);
    await a.space.sh(`nft 'add table inet admin
      add chain inet admin passing { type filter hook forward priority 0; policy drop; }'`);
    expect(await shop.tcp('198.19.1.5', 5432)).toBe('silent');
    const remedy = (await findings())['network.firewall'];
    expect(remedy).toMatch(/^nft insert rule inet admin passing /);
    await a.space.sh(remedy ?? '');
    expect(await shop.tcp('198.19.1.5', 5432)).toBe('db hears 10.0.0.1');
    expect(Object.keys(await findings())).toEqual(['network.docker']);
    await a.space.sh('nft delete table inet admin');
  });

  test("a container's network permissions last only as long as the container", async () => {
    const outside = (protocol: 'tcp' | 'udp'): EgressRule => ({
      protocol,
      destinations: ['10.0.0.0/24'],
      ports: [{ from: 8_999, to: 9_001 }],
    });
    a.router.holds(onA({ mayReach: ['shop'], egress: [outside('udp')] }));
    await eventually('the other application is open', async () => {
      expect(await bank.tcp('198.19.1.5', 5432)).toBe('db hears 10.0.0.1');
    });
    expect(await bank.tcp('10.0.0.9', 9000)).toBe('refused');
    expect(await bank.udp('10.0.0.9', 9000)).toMatch(/^outside hears/);
    a.router.holds(onA({ instanceGuid: 'next', egress: [outside('tcp')] }));
    await eventually('the next container has other rights', async () => {
      expect(await bank.tcp('10.0.0.9', 9000)).toMatch(/^outside hears/);
    });
    expect(await bank.tcp('198.19.1.5', 5432)).toBe('refused');
    expect(await bank.udp('10.0.0.9', 9000)).not.toMatch(/hears/);
    a.router.holds(onA());
  });

  test('services of one application reach each other only on the networks that they share', async () => {
    const kinds = { front: ['front'], both: ['back', 'front'], back: ['back'] };
    const all = Object.entries(kinds).map(([name, innerNetworks], at) => {
      const exposed = [{ containerPort: 80, hostPort: 30_010 + at, protocol: 'tcp' as const }];
      const [own, address, named] = [`198.19.${130 + at}.2`, `198.19.1.2${at}`, `198.19.1.3${at}`];
      const mayReach = innerNetworks.map((network) => innerGroup('vote', network));
      const instance = listedInstance(0, 'a', { instanceGuid: name, ports: exposed, address: named });
      return {
        local: localContainer(name, own, {
          application: 'vote',
          network: `skep-vote.${name}`,
          mayReach,
          exposed,
        }),
        service: listedService([instance], { guid: name, application: 'vote', address, innerNetworks }),
      };
    });
    const inside: Namespace[] = [];
    for (const { local } of all) {
      const space = await container(a, `v-${local.instanceGuid}`, local.address);
      await space.serve(local.instanceGuid, 80);
      inside.push(space);
    }
    const [front, both, back] = inside as [Namespace, Namespace, Namespace];
    const far = listedService([listedInstance(0, 'b', { ports })], {
      guid: 'far',
      application: 'vote',
      address: '198.19.1.29',
      innerNetworks: ['back'],
    });
    a.router.holds([...onA(), ...all.map(({ local }) => local)]);
    a.world.tells(7, cells, [...services, far, ...all.map(({ service }) => service)]);
    await eventually('the shared network is open', async () => {
      expect(await front.tcp('198.19.1.21', 80)).toMatch(/^both hears/);
    });
    expect(await both.tcp('198.19.1.20', 80)).toMatch(/^front hears/);
    expect(await both.tcp('198.19.1.32', 80)).toMatch(/^back hears/);
    expect(await back.tcp('198.19.1.29', 5432)).toMatch(/^db hears/);
    // The service, its instance, its container and its port on the host; then a service on another host.
    const closed = [
      ['198.19.1.22', 80],
      ['198.19.1.32', 80],
      ['198.19.132.2', 80],
      ['10.0.0.1', 30_012],
      ['198.19.1.29', 5432],
      ['10.0.0.2', 30_002],
    ] as const;
    for (const [address, port] of closed) expect(await front.tcp(address, port), address).toBe('refused');
    expect(await back.tcp('198.19.1.20', 80)).toBe('refused');
    a.router.holds(onA());
    await eventually('a container that nobody knows has no right', async () => {
      expect(await back.tcp('198.19.1.29', 5432)).toBe('refused');
    });
    a.world.tells(7, cells, services);
  });

  test('applies a change atomically and reports errors', async () => {
    const { signal } = stop;
    const [good, bad] = ['guarded { tcp . 99 }', 'nowhere { 1 }'].map(
      (one) => `add element ip skep ${one}\n`,
    );
    await expect(a.kernel.load(`${good}${bad}`, { signal })).rejects.toThrow(/nft failed: .*Error: /);
    expect(await a.space.sh('nft list set ip skep guarded')).not.toContain('99');
    await a.kernel.load(good ?? '', { signal });
    expect(await a.space.sh('nft list set ip skep guarded')).toContain('99');
  });

  test('the kernel has accepted every change so far', () => {
    expect(new Set(lines.map(({ event }) => event))).toEqual(new Set(['network.on']));
  });

  test('a flush lets no traffic in, and the rules are restored', async () => {
    const attempts = Array.from({ length: 10 }, () => lan.tcp('198.19.128.11', 80));
    await a.space.sh('nft flush ruleset');
    for (const answer of await Promise.all(attempts)) expect(answer).not.toMatch(/hears/);
    await eventually('the rules are back', async () => {
      expect(await shop.tcp('198.19.1.5', 5432)).toBe('db hears 10.0.0.1');
    });
  });

  test('detects when its iptables rules are flushed', async () => {
    const { signal } = stop;
    // Connections recover before the router has restored everything that the previous test flushed.
    await eventually('all rules are back', async () => {
      expect(await a.kernel.hasRules(true, { signal })).toBe(true);
    });
    await a.space.sh('iptables -F INPUT');
    expect(await a.kernel.hasRules(true, { signal })).toBe(false);
    await a.kernel.prepare('198.19.0.0/16', { signal });
    expect(await a.kernel.hasRules(true, { signal })).toBe(true);
  });

  test('moves its rule back to the top after Docker inserts rules at startup', async () => {
    const { signal } = stop;
    const chain = 'DOCKER-ISOLATION-STAGE-1';
    await a.space.sh(`iptables -N ${chain}`);
    await a.kernel.prepare('198.19.0.0/16', { signal });
    await a.space.sh(`iptables -I ${chain} -i skep-1 ! -o skep-1 -j DROP`);
    await eventually('the router puts it first', async () => {
      a.router.engineFound();
      const rules = (await a.space.sh(`iptables -S ${chain}`)).trim().split('\n').slice(1);
      expect(rules).toEqual([expect.stringContaining('0x1000'), expect.stringContaining('DROP')]);
    });
  });

  test('network.sh loads the saved rules, and remove deletes all of them', async () => {
    const script = join(import.meta.dirname, '../../../packaging/network.sh');
    await eventually('the rules are saved', async () => {
      expect(readFileSync(join(folder, 'b/rules.nft'), 'utf8')).toContain('198.19.1.5 . tcp . 5432');
    });
    stop.abort();
    await Promise.all([a.router.done, b.router.done]);
    await b.space.sh(`nft delete table ip skep; sh ${script} ${folder}/b`);
    expect(await shop.tcp('198.19.1.5', 5432)).toBe('db hears 10.0.0.1');
    await b.space.sh(`sh ${script} ${folder}/b remove`);
    const left = await b.space.sh('nft list tables; ip rule; ip route show table all; iptables -S');
    expect(left).not.toMatch(/table \w+ skep|198\.19\.0\.|0x1000/);
  });
});
