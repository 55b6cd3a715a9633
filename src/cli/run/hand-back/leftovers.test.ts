import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { buildOriginal } from '../../../../test/kit/applications/original-containers.ts';
import { systemClock } from '../../../base/node/system-clock.ts';
import { migrationSchema } from '../../../model/migration.ts';
import type { HostEngine } from './containers.ts';
import { finishMigration } from './leftovers.ts';

/** A project whose `./data` links to another disk. Its container stopped at `stoppedAt`, and was copied afterwards. */
function setUp() {
  const root = realpathSync(mkdtempSync(`${tmpdir()}/skep-leftovers-`));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd: root });
  sh('mkdir -p app big/data/sub other; echo 1 >big/data/sub/rows; ln -s ../big/data app/data');

  const [source, data] = [`${root}/app/data`, `${root}/big/data`];
  const mounts = [{ source, resolvedSource: data, target: '/data', volume: 'data' }];
  const containers = [buildOriginal('db', { mounts })];
  const migration = migrationSchema.parse({ v: 1, name: 'shop', host: 'a', project: 'shop', containers });
  const now = Date.now() + 60_000;
  const facts = {
    stoppedAt: now,
    isRunning: false,
    directory: `${root}/app`,
    othersMount: [] as string[],
    mounted: [] as string[],
    copies: [{ volume: 'data', at: now + 1_000 }],
  };

  const removed: string[] = [];
  const engine: Partial<HostEngine> = {
    inspect: async (Name) =>
      removed.length > 0
        ? undefined
        : {
            Id: 'id-db',
            Name,
            Image: 'sha256:1',
            State: { Running: facts.isRunning, FinishedAt: new Date(facts.stoppedAt).toISOString() },
            Config: { Labels: { 'com.docker.compose.project.working_dir': facts.directory } },
            HostConfig: {},
            Mounts: [{ Type: 'bind', Source: source, Destination: '/data', RW: true }],
          },
    volumes: async () => [],
    all: async () => [
      {
        id: 'x',
        name: 'viewer',
        mounts: [],
        readOnlyMounts: facts.othersMount.map((source) => ({ source, target: '/' })),
      },
    ],
    remove: async (id) => void removed.push(id),
  };
  const host = {
    engine: engine as HostEngine,
    clock: systemClock,
    signal: new AbortController().signal,
    note() {},
  };
  const finish = (confirmed?: string[]) =>
    finishMigration(host, migration, {
      action: 'finish',
      copies: facts.copies,
      mounted: facts.mounted,
      confirmed,
    });
  return { root, data, facts, removed, sh, finish };
}

test('the plan changes nothing, and its confirmation removes the container and the copied directory', async () => {
  const { root, data, facts, removed, finish } = setUp();
  facts.othersMount = ['/'];
  expect(await finish()).toEqual({ containers: ['shop-db-1'], deleted: [data], kept: [] });
  expect([existsSync(data), removed]).toEqual([true, []]);

  await finish([data]);
  expect([existsSync(data), existsSync(`${root}/app`), removed]).toEqual([false, true, ['id-db']]);
  expect((await finish([data])).containers).toEqual([]);
});

type Setup = ReturnType<typeof setUp>;
test.each<[string, (setup: Setup) => unknown]>([
  ['has changed', ({ facts }) => (facts.stoppedAt -= 120_000)],
  ['has run since', ({ facts }) => (facts.stoppedAt += 5_000)],
  ['no backed-up copy', ({ facts }) => (facts.copies = [])],
  ['contains the Compose project', ({ facts, data }) => (facts.directory = data)],
  ['container viewer mounts it', ({ facts, root }) => (facts.othersMount = [`${root}/app/data/sub`])],
  ['a service or schedule mounts it', ({ facts, root }) => (facts.mounted = [`${root}/big`])],
])('keeps a directory with the reason "%s"', async (reason, change) => {
  const setup = setUp();
  change(setup);
  const { kept } = await setup.finish([setup.data]);
  expect(kept).toEqual([{ path: setup.data, reason: expect.stringContaining(reason) }]);
  expect(existsSync(`${setup.data}/sub/rows`)).toBe(true);
});

test('deletes nothing that was not confirmed, through a changed link, or while an original runs', async () => {
  const { data, facts, sh, finish } = setUp();
  facts.isRunning = true;
  await expect(finish([data])).rejects.toThrow('shop-db-1 is running');
  facts.isRunning = false;

  sh('ln -sfn ../other app/data');
  await expect(finish([data])).rejects.toThrow('no longer leads to');
  sh('ln -sfn ../big/data app/data');
  expect((await finish([])).deleted).toEqual([]);
  expect(existsSync(data)).toBe(true);
});
