/** `skep up` and its neighbours against an API in memory. No leader applies anything, so they only plan and ask. */
import { beforeEach, expect, test } from 'vitest';
import { knowingCell } from '../../../test/kit/application-world.ts';
import { buildDesired } from '../../../test/kit/builders.ts';
import { cliScene } from '../../../test/kit/cli-scene.ts';

const scene = cliScene();
beforeEach(() => scene.seed({ cells: [knowingCell('c-1')] }));

const file =
  'services: { web: { image: "web:1", restart: always, environment: { API_TOKEN: never-shown } } }';

async function up(flags: string, text = file) {
  const run = scene.start(['up', '-f', '-', 'shop', ...flags.split(' ').filter(Boolean)]);
  run.stdin.type(text);
  run.stdin.type(undefined);
  return { code: await run.code, out: run.out.text, err: run.err.text };
}

test('--plan ends with 11 and changes nothing, and without a terminal it needs --yes', async () => {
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
  expect([scene.api.replica.state.applications.size, scene.api.replica.state.secrets.size]).toEqual([0, 0]);
});

test('after the time is over or Ctrl-C, it says that the cluster goes on', async () => {
  expect(await up('--yes --timeout 1s')).toMatchObject({
    code: 6,
    err: expect.stringMatching(/web +waiting.*the cluster goes on/s),
  });
  expect((await scene.skep(['apps'])).out).toMatch(/shop +changing .*0 of 1 steps are done/);
  const down = scene.start(['down', 'shop', '--yes']);
  await expect.poll(() => down.err.text, { timeout: 60_000 }).toContain('waiting');
  down.signal('SIGINT');
  expect([await down.code, down.err.text]).toEqual([
    130,
    expect.stringContaining('The cluster goes on with shop'),
  ]);
});

test('a name of an application and of an LRP needs --app or --lrp', async () => {
  expect((await up('--yes -d --message first')).code).toBe(0);
  expect((await scene.skep(['history', 'shop'])).out).toMatch(/1 +being applied .*first +web added/);
  await scene.seed({ desired: [buildDesired({ guid: 'shop' })] });
  for (const verb of ['history', 'rollback'])
    expect(await scene.skep([verb, 'shop'])).toMatchObject({
      code: 2,
      err: expect.stringContaining('add --app or --lrp'),
    });
  expect((await scene.skep(['history', 'shop', '--lrp'])).out).toMatch(/^NUMBER/);
  expect(await scene.skep(['rollback', 'shop', '--app'])).toMatchObject({
    code: 3,
    err: expect.stringContaining('no revision of shop before 1 has worked'),
  });
});
