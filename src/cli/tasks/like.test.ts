/** In-process tests of `skep task run --like`. */

import { expect, test } from 'vitest';
import { buildDesired, buildTask } from '../../../test/kit/builders.ts';
import { cliFixture, runningPut } from '../../../test/kit/cli/cli-fixture.ts';
import { serial } from '../../../test/kit/steps/steps.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, InstanceGuid, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { placementSchema } from '../../model/placement.ts';
import { type SidecarInput, sidecarsSchema } from '../../model/sidecar.ts';
import type { Task } from '../../model/task.ts';
import { put } from '../../server/write.ts';
import { inlineDefinition } from '../../store/core/definitions.ts';
import { definitionKey, desiredKey, taskKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const { start, skep } = fixture;
const db = 'db' as ProcessGuid;
const digest = `sha256:${'a'.repeat(64)}`;
const data = { kind: 'volume', volume: 'data', path: '/data' } as const;

const tasks = (): Task[] => [...fixture.api.replica.state.tasks.values()].map(({ value }) => value);

async function service(change: Partial<DesiredLrp> = {}, running = [0]): Promise<DesiredLrp> {
  const lrp = buildDesired({
    guid: db,
    image: 'postgres:17',
    imageDigest: digest,
    entrypoint: ['entry'],
    action: { kind: 'run', args: ['postgres'], user: '70' },
    ...change,
  });
  const instances = running.flatMap((index) => runningPut(db, index, { cellId: `c-${index}` }));
  await fixture.api.seed({ puts: [put(desiredKey(db), lrp), ...instances] });
  return lrp;
}

async function like(...words: string[]): Promise<Task> {
  const { code, out, err } = await skep(['task', 'run', '-d', '-o', 'name', ...words]);
  expect(code, err).toBe(0);
  return tasks().find(({ guid }) => guid === out.trim()) as Task;
}

test("inherits the service's configuration except ports, checks and TTY", async () => {
  const same = {
    domain: 'shop',
    env: [{ name: 'A', value: '1' }],
    mounts: [data],
    networks: [{ name: 'backend' }],
    capAdd: ['NET_ADMIN'],
    memoryMb: 777,
  };
  const placement = placementSchema.parse({ tags: ['ssd'], maxPerCell: 1 });
  const rules = { mayReach: ['mail'], egress: [] };
  await service({ ...same, placement, ports: [5432], tty: true, service: { name: 'pg', ...rules } });
  const task = await like('--like', 'db', '--', 'psql', '-l');
  expect(task).toMatchObject({ ...same, image: `postgres:17@${digest}`, entrypoint: ['entry'] });
  expect(task.guid).toMatch(/^db-run-\w{6}$/);
  expect(task.action).toEqual({ kind: 'run', args: ['psql', '-l'], user: '70' });
  expect(task.placement).toEqual(placementSchema.parse({ tags: ['ssd'] }));
  expect([task.service, task.tty]).toEqual([rules, undefined]);
});

test.each([
  ['db', undefined],
  ['pg', undefined],
  ['Old-Name', undefined],
  ['box', 'box'],
])("does not let the task shadow the service's names (hostname %s)", async (hostname, kept) => {
  const mail = { name: 'mail', address: '192.0.2.1' };
  const extraHosts = [{ name: 'pg', address: 'self' }, mail];
  await service({ extraHosts, hostname, service: { name: 'pg', aliases: ['old-name'] } });
  const task = await like('--like', 'db', '--', 'psql', '-h', 'pg');
  expect([task.extraHosts, task.hostname]).toEqual([[mail], kept]);
});

test("treats an argument before the flags or -- as the name, and defaults to the service's command", async () => {
  await service();
  expect(await like('one', '--like', 'db', '--', 'ls')).toMatchObject({
    guid: 'one',
    action: { args: ['ls'] },
  });
  expect((await like('--like', 'db', 'ls', 'x')).action.args).toEqual(['ls', 'x']);
  expect((await like('--like', 'db')).action.args).toEqual(['postgres']);
  expect((await skep(['task', 'run', 'second', '--like', 'db', '-d', '-o', 'name'])).out).toBe('second\n');
  const wrong = await skep(['task', 'run', 'two', 'busybox', '--like', 'db', '--', 'ls']);
  expect([wrong.code, wrong.err]).toEqual([2, expect.stringMatching(/inherits the service's image/)]);
  expect((await skep(['task', 'run', '--like', 'dv'])).err).toMatch(/service "dv" not found[^]*db/);
  expect((await skep(['task', 'run', '--like', 'db/3'])).err).toMatch(/no instance 3/);
  expect(await skep(['task', 'run', 'three'])).toMatchObject({
    code: 2,
    err: expect.stringMatching(/image/),
  });
});

test("flags override individual entries, and --entrypoint drops the service's command", async () => {
  const env = ['A', 'B'].map((name) => ({ name, value: 'old' }));
  await service({ env, mounts: [data], secrets: [{ name: 'pw', version: 1, env: 'PW' }] });
  const flags = ['-e', 'B=new', '-e', 'PW=x', '-v', 'other:/data', '--entrypoint', 'sh', '--user', '0'];
  const task = await like('--like', 'db', ...flags);
  expect(task.env.map(({ name, value }) => `${name}=${value}`)).toEqual(['A=old', 'B=new', 'PW=x']);
  expect(task).toMatchObject({ entrypoint: ['sh'], action: { args: [], user: '0' } });
  expect([task.mounts, task.secrets]).toEqual([[{ ...data, volume: 'other' }], undefined]);
});

test('refuses to run a second copy of a program that writes to a volume, even if the service is stopped', async () => {
  await service({ mounts: [data], instances: 0 }, []);
  expect((await skep(['task', 'run', '-d', '--like', 'db'])).code).toBe(4);
  await service({ mounts: [data], completes: 'must' }, []);
  expect((await like('--like', 'db')).action.args).toEqual(['postgres']);
  await service({ mounts: [data] });
  const { code, err } = await skep(['task', 'run', '--like', 'db']);
  expect([code, err]).toEqual([
    4,
    expect.stringMatching(/second copy of its process could corrupt volume data/),
  ]);
});

test.each([
  [['postgres', '-c', 'fsync=off'], []],
  [['/usr/sbin/mariadbd'], []],
  [['sh', '-c', 'cd /data; exec redis-server'], []],
  [['-c', 'fsync=off'], []],
  [
    ['node', 'server.js'],
    ['node', 'server.js'],
  ],
])('requires confirmation to run %j on the volume of a service running %j', async (args, own) => {
  const action = { kind: 'run', args: own } as const;
  await service({ mounts: [data], action });
  const { code, err } = await skep(['task', 'run', '-d', '--like', 'db', '--', ...args]);
  expect([code, tasks(), err]).toEqual([2, [], expect.stringMatching(/second copy.*volume data.*--yes/s)]);
  const added = await skep(['schedule', 'add', 'x', 'daily', '--like', 'db', '--', ...args]);
  expect([added.code, added.err]).toEqual([4, expect.stringContaining('second copy')]);
  expect((await like('--like', 'db', '--yes', '--', ...args)).action.args).toEqual(args);
});

test.each([
  [['redis-server', '--dir', '/data']],
  [['tini', '--', 'docker-entrypoint.sh', 'gosu', 'mysql', 'mysqld']],
  [['sh', '-ec', 'chown 70 /data && TZ=UTC exec postgres "$@"', '-']],
  [['/bin/sh', '-c', 'node server.js']],
])('requires confirmation for the inherited entrypoint %j regardless of the command', async (entrypoint) => {
  await service({ mounts: [data], entrypoint, action: { kind: 'run', args: [] } });
  const { code, err } = await skep(['task', 'run', '-d', '--like', 'db', '--', 'ls']);
  expect([code, tasks(), err]).toEqual([2, [], expect.stringMatching(/second copy.*--entrypoint/s)]);
  const added = await skep(['schedule', 'add', 'x', 'daily', '--like', 'db', '--', 'ls']);
  expect([added.code, added.err]).toEqual([4, expect.stringContaining('--entrypoint')]);
  expect((await like('--like', 'db', '--entrypoint', 'ls', '--', '/data')).entrypoint).toEqual(['ls']);
});

test.each([
  [['wait-for', 'postgres', '--']],
  [['gosu', 'postgres']],
  [['sh', '-c', 'pg_isready -U postgres; exec "$@"', '-']],
  [['sh', '-c']],
])('does not require confirmation for the wrapper entrypoint %j', async (entrypoint) => {
  await service({ mounts: [data], entrypoint });
  const { code, err } = await skep(['task', 'run', '-d', '--like', 'db', '--', 'ls']);
  expect([code, err]).toEqual([0, expect.not.stringContaining('entrypoint')]);
});

test("a task warns if the entrypoint is the service's whole command", async () => {
  await service({ mounts: [data], entrypoint: ['/app/shop'], action: { kind: 'run', args: [] } });
  const { code, err } = await skep(['task', 'run', '-d', '--like', 'db', '--', 'ls']);
  expect([code, err]).toEqual([0, expect.stringContaining('--entrypoint')]);
});

test('does not require confirmation for other commands or a read-only volume', async () => {
  await service({ mounts: [data], action: { kind: 'run', args: ['node', 'server.js'] } });
  for (const args of [
    ['node', 'migrate.js'],
    ['postgres', '--version'],
    ['pg_dump'],
    ['sh', '-c', 'ls | grep -E "a|postgres"'],
  ])
    await like('--like', 'db', '--', ...args);
  await service({ mounts: [{ ...data, readOnly: true }] });
  await like('--like', 'db', '--', 'postgres');
});

test.each([
  ['restart', 'db', '--ready-within', '1s'],
  ['cell', 'drain', 'c-0', '-d'],
])('skep %s %s warns about a job running inside an affected instance', async (...words) => {
  await service();
  const inside = { instance: 'db/0', instanceGuid: 'i' as InstanceGuid };
  const task = buildTask({ state: 'RUNNING', cellId: 'c-0', schedule: 'dump', inside });
  await fixture.api.seed({ puts: [put(taskKey(task.guid), task)] });
  const run = start(words);
  await eventually(() => expect(run.err.text).toContain('job dump is running inside db/0'));
});

test('reports a missing image without repeated progress or a missing-output warning', async () => {
  await service();
  const running = start(['task', 'run', 'job', '--like', 'db', '--', 'ls']);
  await eventually(() => expect(tasks()).toHaveLength(1));
  const rejected = { rejectionReason: 'no such image', crashCause: { code: 'image-not-found' } } as const;
  const steps = [0, 1, 2].flatMap((rejectionCount): Partial<Task>[] => [
    { state: 'PENDING', cellId: undefined, rejectionCount, ...(rejectionCount > 0 && rejected) },
    { state: 'RUNNING', cellId: 'c-0' as CellId },
  ]);
  for (const step of [...steps, { state: 'COMPLETED', failed: true } as const]) {
    await fixture.api.seed({ puts: [put(taskKey('job' as TaskGuid), { ...(tasks()[0] as Task), ...step })] });
    await new Promise((resolve) => setTimeout(resolve, 60));
  }
  expect(await running.code).toBe(1);
  const err = running.err.text;
  expect(err.match(/is running/g)?.length ?? 0).toBeLessThanOrEqual(1);
  expect(err).toMatch(/job failed: image not found \(postgres:17\)\n$/);
  expect(err).not.toContain('is missing');
});

test("uses an instance's own volume and runs on the cell with its bind mount", async () => {
  const folder = { kind: 'host', source: '/srv', path: '/srv' } as const;
  await service({ instances: 3, mounts: [{ ...data, each: true }, folder] }, [1, 2]);
  const first = await like('--like', 'db', '--', 'ls');
  expect(first.mounts).toEqual([{ ...data, volume: 'data.1' }, folder]);
  expect(first.placement.constraints).toEqual(['node.id == c-1']);
  expect((await like('--like', 'db/2', '--', 'ls')).mounts?.[0]).toEqual({ ...data, volume: 'data.2' });
});

test('uses the definition that the instance still runs during an update', async () => {
  const old = await service();
  await fixture.api.seed({ puts: [put(definitionKey(db, 1), inlineDefinition(old, ''))] });
  await service({ generation: 2, image: 'postgres:18' });
  expect((await like('--like', 'db')).image).toBe(`postgres:17@${digest}`);
});

test("warns that the task does not get the instance's devices", async () => {
  await service({ gpus: 1 });
  const { err } = await skep(['task', 'run', '-d', '--like', 'db']);
  expect(err).toMatch(/no access to GPUs or devices, because db is using them/);
  expect(tasks()[0]?.gpus).toBeUndefined();
});

test("tasks and schedules warn that they cannot access data in the image's VOLUME", async () => {
  await service({}, []);
  const imageData = { cellId: 'c-0', folders: [{ path: '/data', place: 'container' }] };
  await fixture.api.seed({ puts: [runningPut(db, 0, { cellId: 'c-0', imageData })] });
  const said = async (line: string) => (await skep(`${line} --like db -- tar /data`.split(' '))).err;
  for (const line of ['task run -d', 'schedule add night daily'])
    expect(await said(line)).toMatch(/cannot access the data that db stores in \/data.*--in/);
  expect(await said('task run -d -v other:/data')).not.toContain('cannot access');
});

const change = (fields: object) =>
  fixture.api.seed({ puts: [put(taskKey('t' as TaskGuid), { ...(tasks()[0] as Task), ...fields })] });
const refusal = (cause: object) => ({ placementError: { message: 'no', cells: 1, counts: {}, cause } });

test("waits while a backup holds the volume, then exits with the command's status", async () => {
  await service();
  const run = start(['task', 'run', 't', '--like', 'db', '--', 'false']);
  await eventually(() => expect(tasks()).toHaveLength(1));
  await change(refusal({ code: 'volume-held', wanted: ['data'], said: 'a backup' }));
  await eventually(() => expect(run.err.text).toMatch(/t is waiting: /));
  await change({ state: 'COMPLETED', failed: true, exitCode: 7 });
  expect(await run.code).toBe(7);
});

test('-i cancels an unschedulable task and rejects incompatible flags', async () => {
  await service();
  expect((await skep(['task', 'run', '-it', '--like', 'db'])).err).toMatch(/not a terminal/);
  expect((await skep(['task', 'run', '-i', '-d', '--like', 'db'])).err).toMatch(/remove -d/);
  const run = start(['task', 'run', 't', '-i', '--like', 'db', '--', 'cat']);
  await eventually(() => expect(tasks()).toHaveLength(1));
  await change(refusal({ code: 'volumes-apart' }));
  expect(await run.code).toBe(5);
  expect(tasks()).toMatchObject([{ interactive: true, state: 'COMPLETED', cause: { code: 'asked' } }]);
  expect((await skep(['task', 'logs', '-f', 't'])).err).toMatch(/has no log/);
});

const whole = { kind: 'exit', code: 0 };

test.each([
  [0, { text: 'plain' }, whole, false],
  [9, { text: 'PGDMP\uFFFD' }, whole, false],
  [0, { text: 'PGDMP\uFFFD' }, whole, true],
  [9, { text: 'OWNER TO [secret db_user];' }, whole, false],
  [9, { text: '[variable PASSWORD]' }, whole, false],
  [9, { text: '[password of the command]' }, whole, false],
  [9, { text: 'plain', isAfterGap: true }, whole, false],
  [9, { text: 'plain' }, { kind: 'error', code: 'NotRunning', message: 'its container has gone' }, false],
])('exits with %i after log frame %j and end frame %j (terminal: %s)', async (code, frame, end, terminal) => {
  await service();
  const run = start(['task', 'run', 't', '--like', 'db', '--', 'pg_dump'], { terminal });
  await eventually(() => expect(tasks()).toHaveLength(1));
  await change({ state: 'COMPLETED', cellId: 'c-0', attempt: 'a1' });
  await eventually(() => expect(fixture.api.opened).toHaveLength(1));
  const { cell } = fixture.api.opened[0] ?? {};
  await cell?.send(packFrame('stdout', Buffer.from(JSON.stringify({ at: 1, ...frame }))));
  await cell?.send(packFrame('control', Buffer.from(JSON.stringify(end))));
  expect([await run.code, /altered or incomplete.*add -i/.test(run.err.text)]).toEqual([code, code === 9]);
});

const withSidecar = (own: Partial<SidecarInput>) => ({
  domain: 'shop',
  sidecars: sidecarsSchema.parse([{ name: 'vpn', image: 'vpn', ...own }]),
});

test.each([{ capAdd: ['NET_ADMIN'] }, { capAdd: ['ALL'] }, { privileged: true }])(
  'requires confirmation to bypass a sidecar with %j',
  async (rights) => {
    await service(withSidecar(rights));
    const { code, err } = await skep('task run -d --like db -- curl'.split(' '));
    expect(err).toMatch(/without sidecar vpn of db.*bypass.*skep exec db.*--in db.*--yes/s);
    expect([code, tasks()]).toEqual([2, []]);
    expect(await like('-y', '--like', 'db', '--', 'curl')).toBeDefined();
  },
);

test('lists the omitted sidecars and rejects --like for a sidecar', async () => {
  await service(withSidecar({}));
  for (const name of ['shop_vpn', 'db:vpn'])
    expect((await skep(['task', 'run', '-d', '--like', name, '--', 'id'])).err).toMatch(
      new RegExp(`${name} is a sidecar.*--in ${name}`, 's'),
    );
  expect(tasks()).toEqual([]);
  expect((await skep('task run -d --like db -- id'.split(' '))).err).toContain(
    'without the sidecars of db (vpn)',
  );
});

test("--setup keeps the service's downloads, and --download keeps its setup commands", async () => {
  const download = (from: string) => ({ kind: 'download', from, to: '/app' }) as const;
  const run = (path: string) => ({ kind: 'run', path, args: [] }) as const;
  await service({ setup: serial(download('http://a/1'), run('make')) });
  expect((await like('--like', 'db', '--setup', 'mine')).setup).toEqual(
    serial(download('http://a/1'), run('mine')),
  );
  expect((await like('--like', 'db', '--download', 'http://a/2:/app')).setup).toEqual(
    serial(download('http://a/2'), run('make')),
  );
});

test('accepts network rule flags only without --like', async () => {
  await service();
  const own = await like('own', 'job:1', '--egress', 'none', '--may-reach', 'shop');
  expect(own.service).toEqual({ egress: [], mayReach: ['shop'] });
  expect((await skep('task run -d --like db --egress none'.split(' '))).err).toContain('and network rules');
});

test('warns about piped input without -i', async () => {
  await service();
  const args = 'task run -dq --like db -- psql'.split(' ');
  expect((await skep(args, { isPiped: true })).err).toMatch(/input is not passed.*-i/);
  expect((await skep(args)).err).toBe('');
});

test('skep cp suggests a task for accessing the volumes of a stopped or crashed service', async () => {
  const hintOf = async () => (await skep(['cp', 'db:/data/x', '-'])).err;
  await service({ mounts: [data], instances: 0 }, []);
  expect(await hintOf()).toContain('skep task run -it --like db/0 --entrypoint sh');
  await service({ mounts: [data] }, []);
  await fixture.api.seed({ puts: [runningPut(db, 0, { state: 'CRASHED', cellId: undefined })] });
  expect(await hintOf()).toContain('skep task run -it --like db/0 --entrypoint sh');
  expect(await like('--like', 'db/0', '--entrypoint', 'sh')).toMatchObject({
    mounts: [data],
    action: { args: [] },
  });
});
