/** A whole cell with a fake engine and fake servers. Its secrets are real files in a tmpfs. */
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { cellWorld } from '../../../test/kit/cells/cell-world.ts';
import type { ImageScript } from '../../../test/kit/cells/fake-container.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrpInput } from '../../model/desired-lrp.ts';
import { hiderOf, spelledIn } from '../core/hide-secrets.ts';
import { secretDirectory } from '../host/secret-directory.ts';
import { HeldSecrets } from './held.ts';

const db = { name: 'db', version: 1 };

async function fixture(lrp: Partial<DesiredLrpInput> = {}, app: ImageScript = {}) {
  const dataDir = mkdtempSync('/dev/shm/skep-test-');
  const folder = secretDirectory({ socket: join(dataDir, 'skep.sock'), dataDir });
  const world = await cellWorld({ secretsDirectory: folder, images: { app } });
  onTestFinished(async () => {
    await world.stopAgent();
    rmSync(dataDir, { recursive: true });
  });
  const { servers, runtime } = world;
  servers.desire({ guid: 'web', image: 'app', secrets: [db], ...lrp });
  const source = (): string => runtime.running()[0]?.spec.files?.[0]?.source ?? '';
  return {
    ...world,
    folder,
    source,
    content: () => readFileSync(source(), 'utf8'),
    signals: () => runtime.calls.filter((call) => call.startsWith('kill')),
    async run() {
      servers.claim('web');
      await world.until(() => servers.actual('web').state === 'RUNNING');
    },
    async crashReason() {
      await world.until(() => servers.actual('web').crashReason !== undefined);
      return servers.actual('web').crashReason;
    },
  };
}

const failing = (code: 'Unavailable' | 'ResourceNotFound', message: string) => (): never => {
  throw new SkepError(code, message);
};

test('provides secrets as files and variables, and deletes them with the container', async () => {
  const world = await fixture({
    secrets: [
      { ...db, mode: '0400' },
      { ...db, env: 'DB' },
    ],
    files: [db],
  });
  await world.run();
  const spec = world.runtime.running()[0]?.spec;
  expect(spec?.files?.map(({ target }) => target)).toEqual(['/run/secrets/db', '/run/files/db']);
  expect(spec?.env).toContainEqual({ name: 'DB', value: 'value of db' });
  expect(statSync(world.source()).mode & 0o777).toBe(0o400);
  world.servers.retire('web');
  await world.until(() => world.folder.owners().length === 0);
});

test('restarts a crashed instance after an agent restart, with no server reachable', async () => {
  const world = await fixture();
  await world.run();
  await world.restartAgent();
  await world.clock.advance(40_000);
  world.servers.mode('down');
  world.runtime.exit('c1', 1);
  await world.until(() => world.runtime.running().length === 1);
  expect(world.content()).toBe('value of db');
  expect(world.servers.count('secret')).toBe(1);
});

test('deletes the secrets of a container that was removed while the agent was down', async () => {
  const world = await fixture();
  await world.run();
  await world.stopAgent();
  world.runtime.vanish('c1');
  world.servers.remove('web');
  world.startAgent();
  await world.until(() => world.folder.owners().length === 0);
});

test('an instance waits for an unavailable secret and reports why', async () => {
  const world = await fixture();
  world.servers.secret = failing('Unavailable', 'the key is missing');
  const instanceGuid = world.servers.claim('web');
  await world.clock.advance(30_000);
  const stream = await world.servers.open({ kind: 'consoles', doing: true, instanceGuid });
  const told: string[] = [];
  for await (const data of stream.messages) told.push(Buffer.from(data).toString());
  expect(told.join()).toContain('the host cannot fetch secret db: the key is missing');
  world.servers.secret = () => 'at last';
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  expect(world.servers.actual('web').crashCount).toBe(0);
});

test.each([
  [failing('ResourceNotFound', 'secret db has no version 1'), 'secret db has no version 1'],
  [() => 'a\0b', 'secret db is not text, so it cannot be used as the environment variable DB'],
  [() => 'x'.repeat(131_072), 'secret db is larger than 128 KiB'],
])('reports an unusable secret as a crash, with the reason: %#', async (secret, reason) => {
  const world = await fixture({ secrets: [{ ...db, env: 'DB' }] });
  world.servers.secret = secret;
  world.servers.claim('web');
  expect(await world.crashReason()).toContain(reason);
});

test('refuses to write to a directory that other users can access', async () => {
  const world = await fixture();
  await world.run();
  chmodSync(join(world.source(), '../..'), 0o755);
  expect(() => world.folder.write('other', '0', Buffer.from('x'))).toThrow('is accessible to other users');
});

test('updates a secret file in place, and still sends its signal after an agent restart', async () => {
  const world = await fixture({ secrets: [{ name: 'db', signal: 'SIGHUP' }] });
  const { servers, runtime } = world;
  servers.secretsStamp = '1';
  await world.run();
  const { ino } = statSync(world.source());
  const kill = runtime.kill.bind(runtime);
  runtime.kill = failing('Unavailable', 'the engine is busy');
  servers.secret = () => 'new';
  servers.secretsStamp = '2';
  servers.update('web', {});
  await world.until(() => world.content() === 'new');
  await world.stopAgent();
  runtime.kill = kill;
  world.startAgent();
  await world.until(() => world.signals().length > 0);
  await world.restartAgent();
  await world.clock.advance(100_000);
  expect(world.signals()).toEqual(['kill c1 SIGHUP']);
  expect(statSync(world.source()).ino).toBe(ino);
});

test.each([false, true])('masks secrets in the crash reason (host rebooted: %s)', async (isRestarted) => {
  const world = await fixture({}, { writes: ['login with value of db failed'] });
  await world.run();
  await world.stopAgent();
  world.runtime.exit('c1', 1);
  if (isRestarted) for (const owner of world.folder.owners()) world.folder.remove(owner);
  world.startAgent();
  expect(await world.crashReason()).toContain('login with [secret db] failed');
  expect(JSON.stringify([world.servers.received, world.log])).not.toContain('value of db');
});

const quoting = { secrets: [db], logging: { driver: 'local', options: { tag: 'hunter1' } } };

test.each([
  ['create', 'InvalidRequest'],
  ['start', 'InvalidRequest'],
  ['start', 'Unavailable'],
] as const)('masks secrets and driver options when the engine fails to %s with %s', async (step, code) => {
  const world = await fixture(quoting);
  const fail = () => world.runtime.failNext(step, new SkepError(code, 'bad: hunter1, value of db'));
  const told = () => JSON.stringify([world.servers.received, world.log]);
  fail();
  world.servers.claim('web');
  await world.clock.advance(10_000);
  expect(told()).toContain('bad: [option tag], [secret db]');
  fail();
  world.servers.task({ guid: 'job', image: 'app', ...quoting });
  await world.clock.advance(10_000);
  expect(told()).toMatch(/job[^"]*bad: \[option tag\], \[secret db\]/);
  expect(told()).not.toMatch(/hunter|value of db/);
});

test('masks secrets in health check output', async () => {
  const checks = [{ kind: 'command' as const, args: ['login'] }];
  const world = await fixture({ checks }, { execs: () => ({ code: 1, output: 'value of db is wrong' }) });
  world.servers.claim('web');
  expect(await world.crashReason()).toContain('[secret db] is wrong');
});

test('masks secrets in a task result, even after a host reboot', async () => {
  const world = await fixture({}, { files: { '/out': 'got value of db' } });
  world.servers.task({ guid: 'job', image: 'app', secrets: [db], resultFile: '/out' });
  await world.until(() => world.runtime.running().length === 1);
  await world.stopAgent();
  world.runtime.exit('c1', 0);
  for (const owner of world.folder.owners()) world.folder.remove(owner);
  world.startAgent();
  await world.until(() => world.servers.taskOf('job').state === 'COMPLETED');
  expect(world.servers.taskOf('job').result).toBe('got [secret db]');
  await world.until(() => world.folder.owners().length === 0);
});

test.each([
  ['p.ss$&\n', 'p.ss$&p.ss$& pass', '[secret s][secret s] pass'],
  [
    '\uFEFFuser=alice\r\n[main]\r\n  key=12345678\r\n',
    '[main] user=alice key=12345678',
    '[main] [secret s] [secret s]',
  ],
  ['abcdefgh\nabcdefghij', 'abcdefghij', '[secret s]'],
  ['on', 'continue', 'continue'],
])('masks %j in %j', (text, output, shown) => {
  expect(hiderOf([{ name: 's', text }])(output)).toBe(shown);
});

test('masks literal passwords from a definition, even without its assignment', async () => {
  const world = await fixture({
    secrets: [],
    env: [
      { name: 'DB_PASSWORD', value: 'hunter1' },
      { name: 'DSN', value: 'ann:hunter2@tcp(db)/x' },
      { name: 'REGION', value: 'europe' },
    ],
    action: { kind: 'run', args: ['redis-server', '--requirepass', 'hunter3'] },
  });
  await world.run();
  const [owner = ''] = world.folder.owners();
  expect(new HeldSecrets(world.folder, owner).hider()('hunter1 hunter2 hunter3 europe')).toBe(
    '[variable DB_PASSWORD] [variable DSN] [password of the command] europe',
  );
  world.servers.retire('web');
  await world.until(() => world.folder.owners().length === 0);
});

test('does not mask a variable that a Compose file left plain', () => {
  expect(spelledIn({ env: [{ name: 'SORT_KEY', value: 'name' }], dockerDefaults: {} })).toEqual([]);
});
