/**
 * Everyday Compose-style commands, run in an application's directory. No leader is running, so the tests do not wait
 * for changes.
 */
import { beforeEach, expect, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { buildDesired, buildTask } from '../../../test/kit/builders.ts';
import { cliFixture, runningPut } from '../../../test/kit/cli/cli-fixture.ts';
import { inDirectory } from '../../../test/kit/cli/in-directory.ts';
import { eventually } from '../../../test/kit/wait.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { sidecarsSchema } from '../../model/sidecar.ts';
import { encode } from '../../store/core/codec.ts';
import { applicationKey } from '../../store/core/keys.ts';
import { namePlaces } from '../core/short-names.ts';
import { verbs } from '../run/all-verbs.ts';

const fixture = cliFixture();
const skep = (line: string) => fixture.skep(line.split(' '));
const lrp = (guid: string) => fixture.api.replica.state.desired.get(guid as ProcessGuid)?.value;
const file = `services:
  web: {image: "web:1", scale: 2, depends_on: [db]}
  db: {image: "db:1", environment: {ZONE: "\${ZONE:?is missing}"}}`;

async function seedService(name: string, instances: number): Promise<void> {
  const guid = `shop_${name}`;
  await fixture.seed({ desired: [buildDesired({ guid, domain: 'shop', instances })] });
  await fixture.api.seed({ puts: Array.from({ length: instances }, (_, index) => runningPut(guid, index)) });
}

// Only `up` gets the variable that the file requires. Other commands must work without it.
beforeEach(async () => {
  inDirectory(
    { 'compose.yml': file, 'src/main.js': '', '../other/x.yml': 'name: blog\nservices: {}' },
    'src',
  );
  await fixture.seed({ cells: [knowingCell('c-1')] });
  expect(await fixture.skep(['up', '-d', '--yes'], { env: { ZONE: 'UTC' } })).toMatchObject({ code: 0 });
  const record = fixture.api.replica.state.applications.get('shop')!.value;
  const steps = record.apply.steps.map((step) => ({ ...step, state: 'done' as const }));
  const value = encode('application', { ...record, apply: { ...record.apply, steps, endedAt: 1 } });
  await fixture.api.seed({ puts: [{ key: applicationKey('shop'), value }] });
  await seedService('db', 1);
  await seedService('web', 2);
  await fixture.seedLrp('alone', 1);
});

async function execRequest(line: string, terminal = false) {
  const run = fixture.start(line.split(' '), { terminal, env: { FROM_SHELL: 'x=y' } });
  await eventually(() => expect(fixture.api.opened, run.err.text).toHaveLength(1));
  const { request, cell } = fixture.api.opened.pop()!;
  cell.close(1011, 'over');
  await run.code;
  return { ...request, err: run.err.text };
}

test.each([
  ['ps db -o name', 'shop_db/0\n'],
  ['ps web/1 -o name', 'shop_web/1\n'],
  ['ps -o name', 'alone\nshop_db\nshop_web\n'],
  ['ps . -o name', 'shop_db\nshop_web\n'],
  ['apps . -o name', 'shop_db\nshop_web\n'],
  ['why . -o name', 'shop_db\nshop_web\n'],
  ['why shop -o name', 'shop_db\nshop_web\n'],
  ['ps shop -o name', 'shop_db\nshop_web\n'],
  ['-p shop ps -o name', 'shop_db\nshop_web\n'],
  ['-f ../../other/x.yml ps -o name', ''],
  ['scale web 3 -d -o name', 'shop_web\n'],
  ['history db -o name', '1\n'],
  ['history -o name', '1\n'],
])('skep %s resolves names using the Compose project', async (line, out) => {
  expect(await skep(line)).toMatchObject({ code: 0, out });
});

test('every command and flag in namePlaces exists', async () => {
  for (const [path, places] of Object.entries(namePlaces)) {
    const [verb, sub] = path.split(' ');
    const top = (await verbs.find(({ name }) => name === verb)?.load())?.({ io: {} as never, setExit() {} });
    const command = sub === undefined ? top : top?.commands.find((one) => one.name() === sub);
    expect(command?.registeredArguments.length, path).toBeGreaterThan(places?.argument ?? -1);
    expect(command?.options.map((one) => one.attributeName())).toEqual(
      expect.arrayContaining([...(places?.flags ?? [])]),
    );
  }
});

test("a name's cluster-wide meaning takes precedence over a short service name", async () => {
  await fixture.seedLrp('dbadmin', 1);
  expect(await skep('ps db -o name')).toEqual({
    code: 0,
    out: 'dbadmin/0\n',
    err: 'db refers to dbadmin. For the service in this directory, use shop_db.\n',
  });
  expect(await skep('scale db 1 -d -o name')).toMatchObject({ code: 0, out: 'shop_db\n' });
  await fixture.seedLrp('db', 1);
  expect((await skep('stop db -d')).code).toBe(0);
  expect([lrp('db')?.instances, lrp('shop_db')?.instances]).toEqual([0, 1]);
  await fixture.seed({ tasks: [buildTask({ guid: 'web' })] });
  expect((await skep('why web')).err).toContain('web refers to the task web');
  expect((await skep('ps web -o name')).out).toContain('shop_web/0');
});

test("stop prompts and runs in reverse dependency order, and start restores the file's replica counts", async () => {
  expect(await skep('stop')).toMatchObject({
    code: 2,
    err: expect.stringContaining('Stop shop_db, shop_web?'),
  });
  expect((await skep('stop --yes -d')).err).toMatch(/shop_web was kept.*shop_db was kept/s);
  expect(['shop_db', 'shop_web', 'alone'].map((guid) => lrp(guid)?.instances)).toEqual([0, 0, 1]);
  expect((await skep('restart')).err).toContain('no service in shop is running');
  expect((await skep('start -d')).err).toMatch(/Scaling shop_db to 1 instance.*Scaling shop_web to 2/s);
  expect((await skep('start web -d')).err).toBe('shop_web is not stopped.\n');
  await skep('stop alone db -d');
  await skep('start alone -d');
  expect(['shop_db', 'alone'].map((guid) => lrp(guid)?.instances)).toEqual([0, 1]);
});

test('starting a service also starts only its dependencies', async () => {
  await skep('stop --yes -d');
  await skep('start db -d');
  expect(['shop_db', 'shop_web'].map((guid) => lrp(guid)?.instances)).toEqual([1, 0]);
  await skep('stop db -d');
  expect((await skep('start web -d')).err).toMatch(/Scaling shop_db to 1 instance.*Scaling shop_web to 2/s);
});

test('stop and commands that need a running instance suggest skep start', async () => {
  expect((await skep('stop web -d')).err).toMatch(/To start the service again: skep start shop_web\n/);
  await fixture.seed({ desired: [buildDesired({ guid: 'shop_idle', domain: 'shop', instances: 0 })] });
  for (const line of ['exec idle id', 'cp idle:/etc/hosts .', 'forward idle :80'])
    expect((await skep(line)).err, line).toMatch(/shop_idle is stopped\n.*skep start shop_idle/);
});

test('the error for an unknown name mentions that the application is down', async () => {
  expect((await skep('exec cache id')).err).not.toContain('is down');
  const record = fixture.api.replica.state.applications.get('shop')!.value;
  const value = encode('application', { ...record, apply: { ...record.apply, kind: 'down' } });
  await fixture.api.seed({ puts: [{ key: applicationKey('shop'), value }] });
  expect(await skep('exec cache id')).toMatchObject({
    code: 3,
    err: expect.stringMatching(/shop is down.*skep up/s),
  });
});

test('the error for an unknown name suggests a similar service or points to an unreadable Compose file', async () => {
  expect(await skep('exec wbe id')).toMatchObject({ code: 3, err: expect.stringContaining('mean "web"?') });
  expect((await skep('-f gone.yml exec db id')).err).toContain('skep up --check');
  inDirectory({ 'compose.yml': 'name: [' });
  expect(await skep('exec db id')).toMatchObject({
    code: 3,
    err: expect.stringContaining('skep up --check'),
  });
  expect((await skep('ps alnoe')).err).toMatch(/did you mean "?alone/);
  inDirectory({ '.env': 'A=1' });
  expect((await skep('exec db id')).err).not.toContain('skep up --check');
});

test("run with an existing service's name prompts on a terminal and only warns otherwise", async () => {
  const run = fixture.start('run web migrate -d'.split(' '), { terminal: true });
  await expect.poll(() => run.err.text).toMatch(/task run --like web.*image migrate.*\[y\/N\]/s);
  run.signal('SIGINT');
  await run.code;
  expect(lrp('web')).toBeUndefined();
  expect(await skep('run web web:2 -d')).toMatchObject({
    code: 0,
    err: expect.stringContaining('task run --like web'),
  });
  expect(lrp('web')?.image).toBe('web:2');
  expect((await skep('run other web:2 -d')).err).not.toContain('--like');
});

test("forward to a sidecar does not default to the main container's port", async () => {
  const sidecars = sidecarsSchema.parse([{ name: 'cache', image: 'cache:1' }]);
  await fixture.seed({
    desired: [buildDesired({ guid: 'shop_db', domain: 'shop', instances: 1, sidecars })],
  });
  const run = fixture.start(['forward', 'cache']);
  await expect.poll(() => run.err.text + fixture.api.opened.length).not.toBe('0');
  expect(fixture.api.opened).toEqual([]);
  expect(await run.code).toBe(2);
  expect(run.err.text).toContain('which port belongs to sidecar cache');
});

test('forward defaults to the only TCP port, or lists the ports if there are several', async () => {
  const withPorts = (...ports: number[]) => {
    const exposed = [53, ...ports].map((containerPort, at) => ({
      containerPort,
      hostPort: 20_000 + at,
      protocol: at === 0 ? 'udp' : 'tcp',
    }));
    const netInfo = { address: '10.0.0.1', instanceAddress: '172.17.0.2', ports: [], exposed };
    return fixture.api.seed({ puts: [runningPut('shop_db', 0, { netInfo })] });
  };
  await withPorts();
  expect((await skep('forward db')).err).toContain('shop_db has no known TCP ports');
  await withPorts(80, 443);
  expect((await skep('forward db')).err).toMatch(/shop_db exposes 80, 443\n.*skep forward shop_db 8080:80/);
  await withPorts(5_432);
  expect(await execRequest('forward db')).toMatchObject({ kind: 'forward', port: 5_432 });
});

test('exec accepts task:NAME, but treats it as a sidecar if an LRP is named task', async () => {
  const running = { state: 'RUNNING', cellId: 'c-1', attempt: 'a-1' } as const;
  await fixture.seed({ tasks: [buildTask({ guid: 'long', ...running })] });
  for (const name of ['long', 'task:long'])
    expect(await execRequest(`exec ${name} id`)).toMatchObject({ instanceGuid: 'a-1', args: ['id'] });
  expect((await skep('exec task:proxy id')).err).toContain('task "proxy" not found');
  await fixture.seedLrp('task', 1);
  expect((await skep('exec task:proxy id')).err).toMatch(/task\/0 has no sidecar/);
});

test('a sidecar shell prints which instance it is in', async () => {
  const sidecars = sidecarsSchema.parse([{ name: 'tools', image: 'tools:1' }]);
  await fixture.seed({
    desired: [buildDesired({ guid: 'shop_web', domain: 'shop', instances: 2, sidecars })],
  });
  expect((await execRequest('exec shop_web:tools', true)).err).toContain('-- shell in shop_web/0:tools --');
});

test('rollback defaults to the current application', async () => {
  expect((await skep('rollback')).err).toContain('shop has no successful revision before 1');
});

test('an application rollback points out a service that was updated separately', async () => {
  await fixture.seed({ desired: [buildDesired({ guid: 'shop_web', domain: 'shop', generation: 2 })] });
  expect((await skep('rollback shop --plan')).err).toMatch(/a single service: skep rollback shop_web\n/);
});

test('restart without a name restarts every service, and skep cancel cancels one', async () => {
  const run = fixture.start(['restart']);
  const open = () =>
    [...fixture.api.replica.state.rollouts.values()].filter(({ value }) => value.ended === undefined);
  await eventually(() => expect(open(), run.err.text).toHaveLength(2));
  run.signal('SIGINT');
  await run.code;
  expect((await skep('cancel web')).err).toContain('Cancelled the restart of shop_web');
});

test.each(['logs', 'logs shop', 'logs .'])(
  'skep %s reads the logs of the whole application',
  async (line) => {
    const run = fixture.start(line.split(' '));
    await eventually(() => {
      // The name could also be a removed LRP, so the command searches the stored logs first.
      for (const { request, cell } of fixture.api.opened)
        if (request.kind !== 'logs') cell.close(1011, 'none');
      const logs = fixture.api.opened.filter(({ request }) => request.kind === 'logs');
      expect(logs, run.err.text).toHaveLength(3);
    });
    for (const { cell } of fixture.api.opened) cell.close(1011, 'over');
    await run.code;
    expect(run.err.text).not.toContain('alone');
  },
);

test('down defaults to the current application and rejects a service name', async () => {
  expect((await skep('down db --yes')).err).toContain('skep stop db');
  expect((await skep('down --remove-orphans --yes -d')).code).toBe(0);
  expect((await skep('stop --yes')).err).toContain('shop has a deployment in progress');
});

test('requires a name outside a project directory or with an unreadable Compose file', async () => {
  for (const files of [{ note: '' }, { 'compose.yml': 'name: [' }]) {
    inDirectory(files);
    for (const verb of ['logs', 'stop', 'start', 'restart', 'down', 'history', 'rollback'])
      expect(await skep(`${verb} --yes`)).toMatchObject({
        code: 2,
        err: expect.stringMatching(/NAME is required/),
      });
    expect((await skep('ps db')).code).toBe(3);
    expect((await skep('ps alone')).code).toBe(0);
  }
});

test("exec uses Compose's defaults with a short name and its original defaults with a full name", async () => {
  expect(await execRequest('exec db sh', true)).toMatchObject({ args: ['sh'], tty: true, stdin: true });
  expect(await execRequest('exec db ls -l')).toMatchObject({ args: ['ls', '-l'], tty: false, stdin: true });
  expect(await execRequest('exec -T shop_db cat', true)).toMatchObject({ tty: false, stdin: true });
  expect(await execRequest('exec shop_db sh', true)).toMatchObject({ tty: false, stdin: false });
  expect(await execRequest('exec shop_db grep -i x')).toMatchObject({
    args: ['grep', 'x'],
    stdin: true,
    err: expect.stringContaining(
      '-i was interpreted by Skep. To pass it to the command, put -- before the command.',
    ),
  });
});

test.each(['sed -i s/a/b/ f', 'nginx -t', 'pg_dump -h localhost', 'grep -q x f'])(
  "exec with a short name requires -- if Skep would consume the command's flags: %s",
  async (line) => {
    const err = expect.stringMatching(/put -- before the command.*was not run/s);
    expect(await skep(`exec db ${line}`)).toEqual({ code: 2, out: '', err });
    expect(fixture.api.opened).toEqual([]);
    expect(await execRequest(`exec db -- ${line}`)).toMatchObject({ args: line.split(' ') });
  },
);

test('exec with a full name still treats a trailing -h as help', async () => {
  expect(await skep('exec shop_db df -h')).toMatchObject({ code: 0, out: expect.stringContaining('Usage:') });
  expect(fixture.api.opened).toEqual([]);
});

test('exec supports -u, -e and -w, and keeps values out of the audit log', async () => {
  expect(await execRequest('exec -u 70 -e KEY=s3cret -e FROM_SHELL -w /srv db env')).toMatchObject({
    args: ['env'],
    user: '70',
    dir: '/srv',
    env: [
      { name: 'KEY', value: 's3cret' },
      { name: 'FROM_SHELL', value: 'x=y' },
    ],
  });
  const events = JSON.stringify([...fixture.api.replica.state.events.values()]);
  expect([events.includes('requested to run'), events.includes('s3cret')]).toEqual([true, false]);
  expect((await skep('exec -w srv db ls')).err).toContain('an absolute path');
});

test.each([
  ['up --build --wait --remove-orphans --plan', 'shop', ['db', 'web']],
  ['up -p second --plan', 'second', ['db', 'web']],
  ['-p second up db --plan', 'second', ['db']],
  ['--file=../compose.yml up db --plan', 'shop', ['db']],
])('skep %s plans the selected project and services', async (line, name, changed) => {
  const { out } = await fixture.skep([...line.split(' '), '-o', 'json'], { env: { ZONE: 'CET' } });
  const plan = JSON.parse(out) as { name: string; services: { name: string; action: string }[] };
  expect([plan.name, plan.services.flatMap((one) => (one.action === 'keep' ? [] : one.name))]).toEqual([
    name,
    changed,
  ]);
});

test.each([
  ['up --force-recreate', 'skep restart --recreate'],
  ['up --scale=web=2', 'skep scale'],
  ['exec --index 2 web id', 'NAME/INDEX'],
  ['restart -t 5', 'stop_grace_period'],
  ['cp db:/etc/hosts', 'TARGET is missing: local path'],
  ['forward db:5432', 'skep forward shop_db 5432'],
  ['forward db 1500:1 1500:2', 'local port 1500 is specified twice'],
  ['cp -r src db:/srv', 'directories are always copied recursively'],
  ['exec -d db sleep 9', 'skep console'],
  ['logs -p shop', 'skep -p NAME logs'],
  ['exec db nginx -t', 'skep exec db -- nginx'],
  ['up --pull always --yes', '--pull takes no value'],
  ['up -f ../compose.yml --pull missing --yes', '--pull takes no value'],
  ['up --pull=always', '--pull takes no value'],
  ['down -v', 'skep volume rm'],
  ['run --rm web migrate', 'skep task run --like'],
  ['pull', 'skep up --pull'],
  ['config', 'skep up --check'],
  ['kill', 'skep stop'],
  ['pause', 'skep stop'],
  ['watch', 'skep up'],
  ['constructor', 'to list the commands'],
])('skep %s fails and mentions %s', async (line, way) => {
  expect(await skep(line)).toMatchObject({ code: 2, err: expect.stringContaining(way) });
});
