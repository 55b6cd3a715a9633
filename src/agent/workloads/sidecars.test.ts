/** Tests instances with sidecars in a complete cell, with a fake engine and fake servers. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type CellWorldOptions, cellWorld } from '../../../test/kit/cells/cell-world.ts';
import type { DesiredLrpInput } from '../../model/desired-lrp.ts';
import { secretDirectory } from '../host/secret-directory.ts';

const vpn = { name: 'vpn', image: 'vpn' };
const proxy = { name: 'proxy', image: 'proxy', after: 'started' } as const;
const tcp = (port: number) => [{ kind: 'tcp' as const, port }];
const listens = (own: number, fromMs = 0, untilMs = Infinity) => ({
  answers: (port: number, sinceMs: number) =>
    port === own && sinceMs >= fromMs && sinceMs < untilMs ? 200 : undefined,
});

async function fixture(lrp: Partial<DesiredLrpInput>, options: CellWorldOptions = {}) {
  const world = await cellWorld(options);
  onTestFinished(() => world.stopAgent());
  const { servers, runtime } = world;
  const names = new Map<string, string>();
  const create = runtime.create.bind(runtime);
  runtime.create = async (spec, how) => {
    const id = await create(spec, how);
    names.set(id, spec.identity.sidecar ?? 'main');
    return id;
  };
  servers.desire({ guid: 'web', image: 'app', sidecars: [vpn, proxy], ...lrp });
  const actual = () => servers.actual('web');
  const named = (name: string) => {
    const found = [...runtime.containers.values()].findLast(({ id }) => names.get(id) === name);
    if (found === undefined) throw new Error(`there is no container ${name}`);
    return found;
  };
  return {
    ...world,
    actual,
    named,
    /** Returns the containers that received this engine call, in call order. */
    did: (verb: string) =>
      runtime.calls
        .filter((call) => call.startsWith(`${verb} `))
        .map((call) => names.get(call.split(' ')[1] ?? '')),
    async run() {
      servers.claim('web');
      await world.until(() => actual().state === 'RUNNING');
    },
    async crash() {
      await world.until(() => actual().crashCount > 0);
      return actual();
    },
  };
}

test('the first container owns the network, and containers stop in reverse start order', async () => {
  const world = await fixture({ ports: [8080], hostname: 'shop' });
  await world.run();
  expect(world.did('start')).toEqual(['vpn', 'main', 'proxy']);
  const owner = world.named('vpn');
  expect(owner.spec).toMatchObject({ ports: [{ containerPort: 8080 }], options: { hostname: 'shop' } });
  for (const name of ['main', 'proxy']) {
    const { spec } = world.named(name);
    expect(spec).toMatchObject({ networkOf: { id: owner.id }, ports: [] });
    expect(spec.options?.hostname).toBeUndefined();
    expect(spec.env).toContainEqual({ name: 'CF_INSTANCE_PORT', value: `${owner.spec.ports[0]?.hostPort}` });
  }
  expect(world.actual()).toMatchObject({
    containerId: world.named('main').id,
    netInfo: { instanceAddress: owner.ipAddress, ports: owner.spec.ports },
  });
  world.servers.retire('web');
  await world.until(() => world.servers.count('stopped') === 1);
  expect(world.did('stop')).toEqual(['proxy', 'main', 'vpn']);
  expect(world.runtime.containers.size).toBe(0);
});

test("the main container waits for a VPN sidecar's check, and RUNNING waits for a proxy's", async () => {
  const world = await fixture(
    {
      checks: tcp(8080),
      sidecars: [
        { ...vpn, checks: tcp(9999) },
        { ...proxy, checks: tcp(80) },
      ],
    },
    { images: { vpn: listens(9999, 5_000), app: listens(8080, 3_000), proxy: listens(80, 20_000) } },
  );
  await world.run();
  const [first = 0, main = 0, last = 0] = ['vpn', 'main', 'proxy'].map((name) => world.named(name).startedAt);
  expect(main - first).toBeGreaterThanOrEqual(5_000);
  expect(last - main).toBeLessThan(3_000);
  expect(world.clock.now() - last).toBeGreaterThanOrEqual(20_000);
});

test('a sidecar may wait until the main container is healthy, or until another one has completed', async () => {
  const setup = { name: 'setup', image: 'setup', after: 'healthy', completes: 'must' } as const;
  const world = await fixture(
    { checks: tcp(8080), sidecars: [setup, { ...proxy, waitsFor: ['setup'] }] },
    { images: { app: listens(8080, 3_000), setup: { exits: { afterMs: 2_000, code: 0 } } } },
  );
  await world.run();
  const [main = 0, first = 0, last = 0] = ['main', 'setup', 'proxy'].map(
    (name) => world.named(name).startedAt,
  );
  expect(first - main).toBeGreaterThanOrEqual(3_000);
  expect(last - first).toBeGreaterThanOrEqual(2_000);
  world.runtime.vanish(world.named('setup').id);
  await world.restartAgent();
  await world.clock.advance(60_000);
  expect(world.actual()).toMatchObject({ state: 'RUNNING', crashCount: 0 });
  expect(world.did('start')).toHaveLength(3);
});

test('a failing sidecar readiness check takes the instance out of service', async () => {
  const world = await fixture(
    { sidecars: [{ ...proxy, readinessChecks: tcp(80) }] },
    { images: { proxy: listens(80, 0, 10_000) } },
  );
  await world.run();
  await world.until(() => world.actual().routable);
  await world.until(() => !world.actual().routable);
  expect(world.actual().checkOutput).toMatch(/^sidecar proxy: .*connection refused/);
});

test.each(['vpn', 'proxy'])(
  '[diego 136] when sidecar %s exits, the instance leaves routing, stops its other containers and reports a crash',
  async (name) => {
    const world = await fixture({ completes: 'may' }, { images: { app: { ignoresSigterm: true } } });
    await world.run();
    world.runtime.exit(world.named(name).id, 0);
    await world.until(() => !world.actual().routable);
    expect(world.actual().state).toBe('RUNNING');
    expect(world.named('main').state).toBe('running');
    expect(await world.crash()).toMatchObject({
      crashCount: 1,
      crashReason: `Sidecar ${name}: Exited with status 0`,
      crashCause: { code: 'exited', status: 0, sidecar: name },
    });
    // The servers have started the next instance already.
    expect(world.runtime.running().map(({ id }) => id)).toEqual(['c4', 'c5', 'c6']);
    expect(world.runtime.calls.indexOf('create c4')).toBeGreaterThan(world.runtime.calls.indexOf('stop c2'));
  },
);

test('attributes the crash to a sidecar that exits before the main container can join its network', async () => {
  const images = {
    vpn: { exits: { afterMs: 5, code: 3 }, writes: ['no such country'] },
    app: { startMs: 50 },
  };
  const world = await fixture({}, { images });
  world.servers.claim('web');
  expect((await world.crash()).crashReason).toBe(
    'Sidecar vpn: Exited with status 3; last output: no such country',
  );
});

test('reports a crash when a sidecar fails its check or its container is removed', async () => {
  const checked = await fixture(
    { sidecars: [{ ...vpn, checks: tcp(9) }] },
    { images: { vpn: listens(9, 0, 9_000) } },
  );
  await checked.run();
  expect((await checked.crash()).crashCause).toMatchObject({ code: 'check-failed', sidecar: 'vpn' });
  expect(checked.did('stop')).toEqual(['main', 'vpn']);
  const removed = await fixture({});
  await removed.run();
  await removed.stopAgent();
  removed.runtime.vanish(removed.named('proxy').id);
  removed.startAgent();
  expect((await removed.crash()).crashCause).toEqual({ code: 'vanished', sidecar: 'proxy' });
});

test("starts nothing if a sidecar's image is missing or its privileges are not allowed", async () => {
  const missing = await fixture({}, { images: { vpn: {}, app: {} }, onlyKnownImages: true });
  missing.servers.claim('web');
  expect(await missing.crash()).toMatchObject({ crashCause: { sidecar: 'proxy' } });
  const denied = await fixture({ sidecars: [{ ...proxy, capAdd: ['NET_ADMIN'] }] });
  denied.servers.claim('web');
  expect((await denied.crash()).crashReason).toContain('does not allow capability NET_ADMIN');
  expect([...missing.did('create'), ...denied.did('create')]).toEqual([]);
});

test('adopts all containers without duplicates after an agent restart at any point during startup', async () => {
  const slow = { createMs: 100, startMs: 100 };
  for (let afterMs = 50; afterMs < 900; afterMs += 100) {
    const world = await fixture({}, { images: { vpn: slow, app: slow, proxy: slow } });
    world.servers.claim('web');
    await world.clock.advance(afterMs);
    await world.restartAgent();
    await world.until(() => world.actual().state === 'RUNNING');
    await world.restartAgent();
    await world.clock.advance(40_000);
    expect(world.did('create')).toEqual(['vpn', 'main', 'proxy']);
    expect(world.runtime.running()).toHaveLength(3);
    expect(world.actual()).toMatchObject({ state: 'RUNNING', routable: true, crashCount: 0 });
  }
});

test('stops unassigned containers in order, even after an agent restart', async () => {
  const world = await fixture({});
  await world.run();
  await world.stopAgent();
  world.servers.forget('web');
  world.startAgent();
  await world.until(() => world.runtime.containers.size === 0);
  expect(world.did('stop')).toEqual(['proxy', 'main', 'vpn']);
});

test('restarts all containers locally while the servers are down', async () => {
  const world = await fixture({});
  await world.run();
  world.servers.mode('down');
  world.runtime.exit(world.named('main').id, 1);
  await world.until(() => world.did('start').length === 6);
  expect(world.did('start').slice(3)).toEqual(['vpn', 'main', 'proxy']);
  expect(world.runtime.containers.size).toBe(3);
});

test('in a crash loop, retains only the latest containers, until the LRP is removed', async () => {
  const world = await fixture({}, { images: { proxy: { exits: { afterMs: 1_000, code: 1 } } } });
  for (let count = 1; count <= 3; count++) {
    world.servers.claim('web');
    await world.until(() => world.actual().crashCount === count);
    await world.clock.advance(40_000);
    expect([...world.runtime.containers.keys()]).toEqual([2, 1, 0].map((back) => `c${3 * count - back}`));
  }
  world.servers.forget('web');
  world.servers.remove('web');
  await world.until(() => world.runtime.containers.size === 0);
  expect(world.log.filter((line) => line.startsWith('unit.step_failed'))).toEqual([]);
});

test('each container gets only its own secrets and signals, and no output shows any of them', async () => {
  const dataDir = mkdtempSync('/dev/shm/skep-test-');
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const own = [
    { name: 'key', version: 1, env: 'KEY' },
    { name: 'cert', signal: 'SIGHUP' as const },
  ];
  const world = await fixture(
    { secrets: [{ name: 'db', version: 1 }], sidecars: [{ ...vpn, secrets: own }] },
    {
      secretsDirectory: secretDirectory({ socket: join(dataDir, 'skep.sock'), dataDir }),
      images: { vpn: { writes: ['value of db, value of key'] } },
    },
  );
  const values = new Map(['db', 'key', 'cert'].map((name) => [name, `value of ${name}`]));
  world.servers.secret = ({ name }) => values.get(name) ?? '';
  await world.run();
  const given = (name: string) => {
    const { files = [], env } = world.named(name).spec;
    const variables = env.filter((one) => one.name === 'KEY').map(({ value }) => value);
    return [...variables, ...files.map(({ source }) => readFileSync(source, 'utf8'))];
  };
  expect(given('main')).toEqual(['value of db']);
  expect(given('vpn')).toEqual(['value of key', 'value of cert']);
  values.set('cert', 'new value');
  world.servers.secretsStamp = 'second';
  world.servers.update('web', {});
  await world.until(() => world.did('kill').length > 0);
  expect(world.did('kill')).toEqual(['vpn']);
  expect(given('vpn')).toContain('new value');
  world.runtime.exit(world.named('vpn').id, 1);
  expect((await world.crash()).crashReason).toContain('[secret db], [secret key]');
});

test('the servers learn that a sidecar has exited with status 0, and the instance continues', async () => {
  const world = await fixture({ sidecars: [{ ...proxy, completes: 'may' }] });
  await world.run();
  expect(world.actual().endedSidecars).toBeUndefined();
  world.runtime.exit(world.named('proxy').id, 0);
  await world.until(() => world.actual().endedSidecars !== undefined);
  expect(world.actual()).toMatchObject({ endedSidecars: ['proxy'], routable: true, crashCount: 0 });
});

test.each([
  ['mapped', [8000]],
  ['not mapped', []],
])('an updated instance is not ready until it listens on a port that is %s', async (_how, ports) => {
  const world = await fixture({ ports, sidecars: [proxy] }, { images: { app: listens(8000, 20_000) } });
  world.servers.startTerms = { awaitedPorts: [8000] };
  await world.run();
  await world.clock.advance(10_000);
  expect(world.actual()).toMatchObject({
    routable: false,
    checkOutput: expect.stringContaining('must listen on 0.0.0.0:8000'),
  });
  await world.until(() => world.actual().routable);
});
