/** Tests `skep up` and related commands against an in-memory API. There is no leader, so deployments never progress. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { scheduleSchema } from '../../model/schedule.ts';
import { scheduleKey } from '../../server/schedules/records.ts';
import { put } from '../../server/write.ts';
import { applicationKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
beforeEach(() => fixture.seed({ cells: [knowingCell('c-1')] }));

const file =
  'services: { web: { image: "web:1", restart: always, environment: { API_TOKEN: never-shown } } }';

async function up(flags: string, text = file, env = {}) {
  const run = fixture.start(['up', '-f', '-', 'shop', ...flags.split(' ').filter(Boolean)], { env });
  run.stdin.type(text);
  run.stdin.type(undefined);
  return { code: await run.code, out: run.out.text, err: run.err.text };
}

test('--plan exits with 11 and changes nothing, and deploying without a terminal requires --yes', async () => {
  const plan = await up('--plan -o json');
  expect(plan.code).toBe(11);
  expect(JSON.parse(plan.out)).toMatchObject({
    services: [{ guid: 'shop_web', action: 'create', moves: [{ to: 'c-1' }] }],
  });
  expect(plan.out + plan.err).not.toContain('never-shown');
  expect(await up('')).toMatchObject({ code: 2, err: expect.stringContaining('add --yes') });
  expect(await up('--yes', 'services: { web: { ports: [80] } }')).toMatchObject({
    code: 2,
    err: expect.stringContaining('nothing was changed'),
  });
  expect([fixture.api.replica.state.applications.size, fixture.api.replica.state.secrets.size]).toEqual([
    0, 0,
  ]);
});

test('--check prints no password', async () => {
  const { code, out, err } = await up('--check');
  expect([code, out]).toEqual([0, expect.stringContaining('API_TOKEN: (hidden)')]);
  expect(out + err).not.toContain('never-shown');
});

test('the plan and --check end with the lines for agent.yaml, until a cell has them', async () => {
  const text = 'services: { web: { image: "web:1", cap_add: [NET_ADMIN] } }';
  const end =
    /a host requires these settings.*systemctl reload skep\ncell:\n {2}allowCapabilities: \[NET_ADMIN\]\n$/s;
  expect(await up('--check -q', text)).toMatchObject({ code: 0 });
  expect((await up('--check', text)).err).toMatch(end);
  expect((await up('--plan', text)).out).toMatch(end);
  const allowed = { allowPrivileged: false, allowDockerRights: true, allowCapabilities: ['NET_ADMIN'] };
  await fixture.seed({ cells: [{ ...knowingCell('c-2'), allowed }] });
  expect((await up('--plan', text)).out).not.toContain('agent.yaml');
  expect((await up('--plan')).out).not.toContain('Skep restarts');
});

test('reports that the deployment continues after a timeout or Ctrl-C', async () => {
  expect(await up('--yes --timeout 1s')).toMatchObject({
    code: 6,
    err: expect.stringMatching(/web +waiting.*the deployment of shop continues.*: skep apps shop/s),
  });
  expect((await fixture.skep(['apps'])).out).toMatch(/shop +changing .*0 of 1 steps completed/);
  const down = fixture.start(['down', 'shop', '--yes']);
  await expect.poll(() => down.err.text).toContain('waiting');
  down.signal('SIGINT');
  expect([await down.code, down.err.text]).toEqual([
    130,
    expect.stringContaining('Stopped watching; the deployment of shop continues'),
  ]);
});

test('a name matching both an application and an LRP requires --app or --lrp', async () => {
  expect((await up('--yes -d --message first')).code).toBe(0);
  expect((await fixture.skep(['history', 'shop'])).out).toMatch(/1 +deploying .*first +web added/);
  await fixture.seed({ desired: [buildDesired({ guid: 'shop' })] });
  for (const verb of ['history', 'rollback'])
    expect(await fixture.skep([verb, 'shop'])).toMatchObject({
      code: 2,
      err: expect.stringContaining('add --app for the application, or --lrp'),
    });
  expect((await fixture.skep(['history', 'shop', '--lrp'])).out).toMatch(/^NUMBER/);
  expect(await fixture.skep(['rollback', 'shop', '--app'])).toMatchObject({
    code: 3,
    err: expect.stringContaining('shop has no successful revision before 1'),
  });
});

test('rejects a file name as the application name, and suggests -f', async () => {
  expect(await fixture.skep(['up', 'stack.yml', '--yes'])).toMatchObject({
    code: 2,
    err: expect.stringContaining('skep up -f stack.yml'),
  });
});

test('services may have dots, capitals and underscores in their names', async () => {
  const text = 'services: { Web.App: { image: a, depends_on: [my_DB] }, my_DB: { image: b } }';
  const { code, out } = await up('--plan -o json', text);
  expect([code, out]).toEqual([11, expect.stringMatching(/"shop_my_DB".*"shop_Web-App"/s)]);
});

test('a service that references a built image uses the build result', async () => {
  const build = '{ context: /nowhere, dockerfile_inline: FROM scratch }';
  const text = `services: { web: { build: ${build}, image: app }, worker: { image: "app:latest" }, db: { image: db } }`;
  const [web, ...others] = (await up('--plan', text)).out.match(/(?<=image: ).*/g) ?? [];
  expect([web, others]).toEqual([expect.stringMatching(/^app:built-[a-f\d]{16}$/), [web, 'db']]);
});

test('fails if another command removes the application during the deployment', async () => {
  const run = fixture.start(['up', '-f', '-', 'shop', '--yes']);
  run.stdin.type(file);
  run.stdin.type(undefined);
  await expect.poll(() => run.err.text).toContain('waiting');
  const { signal } = new AbortController();
  await fixture.api.bbs.commit([{ compare: [], puts: [], deletes: [applicationKey('shop')] }], { signal });
  expect([await run.code, run.err.text]).toEqual([
    3,
    expect.stringContaining('shop was removed by another command'),
  ]);
});

test('an encrypted network needs a mesh', async () => {
  const text = 'services: {a: {image: a, networks: [n]}}\nnetworks: {n: {driver_opts: {encrypted: ""}}}';
  expect(await up('--plan', text)).toMatchObject({ code: 2, err: expect.stringMatching(/refused.*--mesh/) });
  expect((await up('--check', text)).err).toMatch(/warning.*mesh/);
  await fixture.seed({ cells: [{ ...knowingCell('c-1'), outerAddress: '192.0.2.1' }] });
  expect(await up('--plan', text)).toMatchObject({ code: 11, err: '' });
});

test.each([
  ['x-a:\n  cron: */5 * * * *', /"\*" starts an alias.*in quotes/],
  ['x-a:\n  cron: * * * * *', /"\*" starts an alias.*in quotes/],
  ['volumes: {v: {x-skep: {standby: {everyMs: 5m}}}}', /standby.everyMs: It must be a number/],
])('explains why %j is rejected', async (text, cause) => {
  expect((await up('--check', `services: {a: {image: a, volumes: ["v:/v"]}}\n${text}`)).err).toMatch(cause);
});

test('rejects an unknown external network at its line, and the suggested fix works', async () => {
  const stack =
    'services:\n  web: {image: "web:1", networks: [front]}\nnetworks:\n  front: {external: true, name: public}\n';
  const { code, err } = await up('--yes', stack);
  expect([code, err]).toEqual([
    3,
    expect.stringMatching(/:4: network public is declared as external, but was not found/),
  ]);
  const way = /skep (settings \S+)/.exec(err)?.[1] ?? '';
  expect((await fixture.skep(way.split(' '))).code).toBe(0);
  expect((await up('--plan', stack)).code).toBe(11);
});

test("--empty accepts a volume's key or name", async () => {
  const text = 'services: {db: {image: "db:1"}}\nvolumes: {x: {name: pg}}';
  for (const name of ['x', 'pg']) expect((await up(`--plan --empty ${name}`, text)).code).toBe(11);
  expect((await up('--plan --empty nope', text)).err).toContain('shop has no volume nope');
});

describe('service names', () => {
  const text = `name: shop
services:
  db: {image: "db:\${TAG:-1}"}
  web: {image: "web:\${TAG:-1}", depends_on: [db]}
  my.worker: {image: "worker:\${TAG:-1}", build: .}
  tool: {image: "tool:\${TAG:-1}", profiles: [tools]}
  broken: {image: a, profiles: [other], env_file: gone}`;
  async function skep(line: string, TAG = '2') {
    const folder = mkdtempSync(join(tmpdir(), 'skep-up-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, 'c.yml'), TAG === '1' ? text.replace(', build: .', '') : text);
    const env = { COMPOSE_FILE: join(folder, 'c.yml'), PATH: folder, TAG };
    const run = fixture.start(line.replace('FILE', env.COMPOSE_FILE).split(' '), { env });
    return { code: await run.code, out: run.out.text, err: run.err.text };
  }
  async function planned(names: string): Promise<string> {
    const { name, services }: ApplicationPlan = JSON.parse((await skep(`up --plan -o json ${names}`)).out);
    return `${name}: ${services
      .map((one) => one.name)
      .sort()
      .join(' ')}`;
  }

  test('treats NAME as a service only without -f, if the application is running and no application has that name', async () => {
    const all = 'db my.worker web';
    expect(await planned('web')).toBe(`web: ${all}`);
    expect((await skep('up --plan web')).err).toContain('only the service: skep up shop web');
    expect(await planned('shop web')).toBe('shop: db web');
    await skep('up --yes -d', '1');
    expect(await planned('web')).toBe('shop: db web');
    expect(await planned('my.worker tool')).toBe('shop: my.worker tool');
    expect(await planned('-f FILE web')).toBe(`web: ${all}`);
    expect((await skep('up --plan wbe')).err).toContain('wbe is treated as the name of a new application');
    expect(await skep('up --plan web wbe')).toMatchObject({ code: 2, err: expect.stringContaining('"web"') });
    await skep('up -f FILE web --yes -d', '1');
    expect(await planned('web')).toBe(`web: ${all}`);
  });

  test('an error in the named service does not create a second application', async () => {
    await skep('up --yes -d', '1');
    expect(await skep('up --plan broken')).toMatchObject({
      code: 2,
      err: expect.stringContaining('gone does not exist'),
    });
  });

  test('nothing is built for the other services', async () => {
    expect((await skep('up shop web --yes -d')).code).toBe(0);
    expect((await skep('up my.worker --yes -d')).err).toContain('requires docker');
  });

  test('keeps a service whose profile is disabled', async () => {
    await skep('up --profile tools --yes -d', '1');
    await fixture.seed({ desired: [buildDesired({ guid: 'shop_tool', domain: 'shop' })] });
    const { out, err } = await skep('up --plan');
    expect(err).toContain('tool is left unchanged because its profile is not enabled');
    expect(out).toContain('unchanged: tool');
  });
});

test('down lists the schedules that it removes and those that will fail', async () => {
  await up('--yes -d');
  const schedule = (name: string, service: string, more = {}) => {
    const job = { kind: 'in', service, args: ['dump'] };
    const record = { v: 1, name, cron: 'daily', job, changedAt: 1, changedBy: 'ann', doneUntil: 1, runs: [] };
    return put(scheduleKey(name), scheduleSchema.parse({ ...record, ...more }));
  };
  const own = schedule('shop_web_night', 'shop_web', { application: 'shop' });
  await fixture.api.seed({ puts: [own, schedule('dump', 'shop_web'), schedule('other', 'mail')] });
  const { err } = await fixture.skep(['down', 'shop', '--yes', '-d']);
  expect(err).toContain('removed: shop_web_night\n');
  expect(err).toMatch(/will fail.*: dump\. /);
});

test('repeats a negative failover verdict after deploying, and still exits with 0', async () => {
  const { code, err } = await up('--yes -d', `x-skep: {failover: 15m}\n${file}`);

  expect(code, err).toBe(0);
  expect(err).toMatch(
    /Failover: shop would not survive.*Warning: shop would not survive.*fewer than three servers/s,
  );
});
