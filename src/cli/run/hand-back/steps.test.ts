import { mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { buildOriginal } from '../../../../test/kit/applications/original-containers.ts';
import { volumeDirectories } from '../../../agent/host/volume-directories.ts';
import { hostBootHere } from '../../../base/host-boot.ts';
import { systemClock } from '../../../base/node/system-clock.ts';
import { sourcesOf } from '../../../compose/hand-back/sources.ts';
import type { Step } from '../../../compose/hand-back/steps.ts';
import { type MigratedMount, migrationSchema } from '../../../model/migration.ts';
import type { HostEngine, InspectedContainer } from './containers.ts';
import { runStep } from './steps.ts';

const buildMigration = (mounts: MigratedMount[]) =>
  migrationSchema.parse({
    v: 1,
    name: 'shop',
    host: 'a',
    project: 'shop',
    containers: [
      buildOriginal('init', { shouldRun: false, restart: 'no' }),
      buildOriginal('db', { mounts }),
      buildOriginal('web', { needsHealthy: ['db'], restart: 'on-failure', maxRetries: 3 }),
    ],
    deployed: { at: 1_000, images: [], secrets: [], keptImages: true },
    handBack: { id: 'x', phase: 'swapping', volumes: [{ name: 'data', data: 'one', isCopied: true }] },
  });

/** A host with a fake engine. `db` overrides what it reports about that container, and `onSleep` lets time pass. */
function setUp() {
  const root = realpathSync(mkdtempSync(`${tmpdir()}/skep-hand-back-`));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [source, volumeDir] = [`${root}/docker/volumes/shop_data/_data`, `${root}/volumes`];
  mkdirSync(source, { recursive: true });

  const migration = buildMigration([{ source, target: '/data', volume: 'data', dockerVolume: 'shop_data' }]);
  const mount = { Type: 'volume', Name: 'shop_data', Source: source, Destination: '/data', RW: true };
  const log: string[] = [];
  const fake = {
    db: {} as Partial<InspectedContainer>,
    volumePath: source,
    isRemoved: false,
    health: 'healthy',
    writers: [] as { name: string; isManaged: boolean }[],
    others: [] as Awaited<ReturnType<HostEngine['all']>>,
    onSleep: (): unknown => undefined,
  };
  const engine: HostEngine = {
    async inspect(Name) {
      if (fake.isRemoved) return undefined;
      const Id = `id-${Name.split('-')[1]}`;
      const State = { Running: log.includes(`start ${Id}`), Health: { Status: fake.health } };
      return {
        Id,
        Name,
        State,
        Image: 'sha256:1',
        Config: {},
        HostConfig: {},
        Mounts: [mount],
        ...(Id === 'id-db' && fake.db),
      };
    },
    running: async () => fake.writers.map((one) => ({ ...one, mounts: [{ source }] })),
    volumes: async () => [{ name: 'shop_data', path: fake.volumePath }],
    all: async () => fake.others,
    remove: async (id) => void log.push(`remove ${id}`),
    removeVolume: async (name) => void log.push(`remove volume ${name}`),
    setRestartPolicy: async (...args) => void log.push(args.join(' ')),
    start: async (id) => void log.push(`start ${id}`),
  };

  let now = 0;
  const sleep = async (ms: number): Promise<void> => {
    now += ms;
    fake.onSleep();
  };
  const clock = { ...systemClock, monotonic: () => now, sleep };
  const host = {
    engine,
    clock,
    signal: new AbortController().signal,
    note: () => undefined,
    readVolume: () => Readable.from([]),
  };
  const run = (step: Step, hostBoot = hostBootHere() ?? '') =>
    runStep(host, { migration, hostBoot, volumeDir, step });
  const inspect = (data = 'one') => run({ action: 'inspect', volumes: [{ name: 'data', data }] });
  return { root, source, mount, fake, log, run, inspect };
}

test('a Docker volume is left in place only while it holds the active copy', async () => {
  const { root, source, inspect } = setUp();
  const names = { id: 'one', volumeId: 'v', domain: 'shop', name: 'data', epoch: 1 };
  await volumeDirectories({ dataDir: root, clock: systemClock }).adopt(names, {
    name: 'shop_data',
    path: source,
  });
  expect(await inspect()).toEqual({ copied: [], changes: [] });
  expect((await inspect('moved')).copied).toEqual(['data']);

  // A storage pool keeps the copy's ID, but moves the directory aside.
  renameSync(source, `${root}/skep-original`);
  expect((await inspect()).copied).toEqual(['data']);
});

test.each(['a link to another disk', 'a moved data-root'])(
  'a detached volume is found through %s',
  async (change) => {
    const { root, source, fake, inspect } = setUp();
    const directories = volumeDirectories({ dataDir: root, clock: systemClock });
    await directories.adopt(
      { id: 'one', volumeId: 'v', domain: 'shop', name: 'data', epoch: 1 },
      { name: 'shop_data', path: source },
    );
    await directories.detach('one');

    if (change === 'a moved data-root') {
      renameSync(`${root}/docker`, `${root}/big`);
      fake.volumePath = `${root}/big/volumes/shop_data/_data`;
    } else {
      renameSync(`${root}/docker/volumes`, `${root}/big`);
      symlinkSync(`${root}/big`, `${root}/docker/volumes`);
    }
    expect((await inspect()).copied).toEqual([]);
    expect((await inspect('moved')).copied).toEqual(['data']);
  },
);

test('a detached volume is unblocked before its removed container can be recreated', async () => {
  const { root, source, fake, run, inspect } = setUp();
  const directories = volumeDirectories({ dataDir: root, clock: systemClock });
  await directories.adopt(
    { id: 'one', volumeId: 'v', domain: 'shop', name: 'data', epoch: 1 },
    { name: 'shop_data', path: source },
  );
  await directories.detach('one');

  fake.isRemoved = true;
  expect(await inspect()).toEqual({ blocked: ['shop-db-1'] });
  await run({ action: 'unblock' });
  await expect(inspect()).rejects.toThrow('no longer exists');
  fake.isRemoved = false;
  expect((await inspect()).copied).toEqual([]);
});

test('a frozen container is not resumed', async () => {
  const { fake, inspect } = setUp();
  fake.db = { State: { Running: true, Paused: true } };
  await expect(inspect()).rejects.toThrow('shop-db-1 is frozen');
});

test('every step refuses a record that does not match the host', async () => {
  const { root, source, mount, fake, run } = setUp();
  const steps: Step[] = [
    { action: 'inspect', volumes: [] },
    { action: 'stage', source, isRelayed: true },
    { action: 'discard' },
    { action: 'swap' },
    { action: 'start' },
  ];
  for (const step of steps) {
    await expect(run(step, 'another boot')).rejects.toThrow('this machine is not a');
    fake.db = { Id: 'other' };
    await expect(run(step)).rejects.toThrow('not the one that was migrated');
    for (const change of [{ Name: '', Source: `${root}/other` }, { RW: false }, { Name: 'other' }]) {
      fake.db = { Mounts: [{ ...mount, ...change }] };
      await expect(run(step)).rejects.toThrow('recorded writable mount');
    }
  }
});

test('accepts a recreated container, and reports how it differs', async () => {
  const { fake, inspect } = setUp();
  const Labels = { 'com.docker.compose.project': 'shop', 'com.docker.compose.service': 'db' };
  fake.db = {
    Id: 'new',
    Image: 'sha256:2',
    Config: { Labels },
    State: { Running: false, StartedAt: '2026-01-01' },
  };
  expect((await inspect()).changes).toEqual([
    expect.stringContaining('another image'),
    expect.stringContaining('has run again'),
  ]);
});

test('nothing is swapped or started while another container can write', async () => {
  const { fake, log, run, inspect } = setUp();
  fake.writers = [{ name: 'cron', isManaged: false }];
  await expect(inspect()).rejects.toThrow('cron is running');
  await expect(run({ action: 'swap' })).rejects.toThrow('cron is running');

  fake.writers = [{ name: 'follower', isManaged: true }];
  for (const action of ['swap', 'start'] as const)
    await expect(run({ action })).rejects.toThrow('follower to stop');
  expect(log).toEqual([]);
});

test('restores restart policies, and starts a container only once its dependency is healthy', async () => {
  const { fake, log, run } = setUp();
  fake.health = 'starting';
  fake.onSleep = () => (fake.health = 'unhealthy');
  await expect(run({ action: 'start' })).rejects.toThrow('shop-db-1 is unhealthy');
  expect(log).toEqual(['id-db always 0', 'id-web on-failure 3', 'start id-db']);

  fake.health = 'starting';
  fake.onSleep = () => (fake.health = 'healthy');
  await run({ action: 'start' });
  expect(log.filter((line) => line.startsWith('start'))).toEqual(['start id-db', 'start id-web']);

  fake.db = { State: { Running: false, ExitCode: 3 } };
  await expect(run({ action: 'start' })).rejects.toThrow('exited with status 3');
});

test('a nested source is replaced with its parent, but only if both are in the same volume', () => {
  const outer = { source: '/srv/a', target: '/a', volume: 'data' };
  const inner = { source: '/srv/a/b', target: '/b', volume: 'data', subpath: 'b' };
  expect(sourcesOf(buildMigration([inner, outer, outer]), ['data'])).toEqual([outer]);
  expect(() => sourcesOf(buildMigration([{ ...inner, volume: 'other' }, outer]), ['data'])).toThrow(
    'from both',
  );
});
