/** `skep update` sends a request and watches its progress. The tests simulate the brain. */
import { beforeEach, describe, expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { eventually } from '../../../test/kit/wait.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { endRollout, type Rollout, type RolloutChange } from '../../model/rollout.ts';
import { encode } from '../../store/core/codec.ts';
import { rolloutKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const { skep, start } = fixture;
const web = 'web' as ProcessGuid;
const desired = () => fixture.api.replica.state.desired.get(web)?.value;
const rollout = () => fixture.api.replica.state.rollouts.get(web)?.value;

beforeEach(async () => {
  await fixture.seedLrp('web', 2);
  await fixture.seed({ cells: ['c-1', 'c-2'].map((id) => buildCell(id)) });
});

type Update = Rollout & { readonly change: RolloutChange };

async function begun(): Promise<Update> {
  await eventually(() => expect(rollout()?.change).toBeDefined());
  return rollout() as Update;
}

const put = (value: Rollout): Promise<void> =>
  fixture.api.seed({ puts: [{ key: rolloutKey(web), value: encode('rollout', value) }] });
const end = (value: Rollout, done = 2, problem?: RolloutChange['back']): Promise<void> =>
  put(endRollout(value, { done, skipped: 0, of: 2 }, Date.now(), problem?.problem));

const crash = { at: 1, problem: { code: 'crashed', index: 0, text: 'the new web/0 crashed: exit 3' } };

describe('skep update', () => {
  test('shows the plan, then starts and watches the rollout to completion', async () => {
    const run = start([
      'update',
      'web',
      '-e',
      'MODE=secret',
      '-y',
      '--max-parallel',
      '2',
      '--healthy-for',
      '3s',
    ]);
    const asked = await begun();
    expect(run.err.text).toMatch(
      /^Changes to web:\n {2}env MODE added\n\n2 instances of web would be replaced/,
    );
    expect(run.err.text).not.toContain('secret');
    expect(asked).toMatchObject({ kind: 'update', atOnce: 2, change: { from: 1, to: 2, steadyMs: 3_000 } });
    await put({ ...asked, turns: [{ index: 0, since: 1 }] });
    await eventually(() => expect(run.err.text).toContain('web/0 is being replaced'));
    await end(asked);
    expect(await run.code).toBe(0);
    expect(run.out.text).toBe('web: 2 of 2 running version 2\n');
  });

  async function watched(flags: string[], options: Parameters<typeof start>[1]) {
    const run = start(['update', 'web', '-e', 'A=b', '-y', ...flags], options);
    const asked = await begun();
    await put({ ...asked, change: { ...asked.change, replacedAt: Date.now() } });
    return { run, asked };
  }

  test.each([
    [[], { terminal: true }],
    [['--until', 'healthy'], {}],
  ])('with %j and %j, returns before the monitoring period ends', async (flags, options) => {
    const { run } = await watched(flags, options);
    expect(await run.code).toBe(0);
    expect(run.err.text).toMatch(/The cluster will monitor .*: skep update --watch web/);
  });

  test.each([
    [[], {}],
    [[], { terminal: true, env: { CI: 'true' } }],
    [['-o', 'json'], { terminal: true }],
    [['--until', 'watched'], { terminal: true }],
  ])('with %j and %j, fails if an instance crashes during monitoring', async (flags, options) => {
    const { run, asked } = await watched(flags, options);
    await eventually(() => expect(run.err.text).toContain('Monitoring them'));
    await end(asked, 2, crash);
    expect(await run.code).toBe(1);
  });

  test("rerunning the command during monitoring returns the update's status", async () => {
    const { run, asked } = await watched([], { terminal: true });
    await run.code;
    const fresh = { state: 'RUNNING', cellId: 'c-1', routable: true, definition: 2 } as const;
    await fixture.seed({ actual: [0, 1].map((index) => buildActual({ ...fresh, index })) });
    const same = ['update', 'web', '-e', 'A=b', '-y'];
    expect(await skep([...same, '-d'])).toMatchObject({ code: 0, out: '' });
    const early = await skep([...same, '--until', 'healthy', '-o', 'json']);
    expect(JSON.parse(early.out)).toMatchObject({ definition: 2, fields: [], phase: 'watching' });
    const again = start(same);
    await eventually(() => expect(again.err.text).toContain('Monitoring them'));
    await end(asked, 2, crash);
    expect(await again.code).toBe(1);
  });

  test('appears as "monitoring" in the history', async () => {
    await (await watched([], { terminal: true })).run.code;
    const { out } = await skep(['history', 'web']);
    expect(out).toContain('monitoring');
    expect(out).not.toContain('being replaced');
  });

  test('restart warns that it ends the monitoring period', async () => {
    await (await watched([], { terminal: true })).run.code;
    const run = start(['restart', 'web']);
    await eventually(() => expect(rollout()?.kind).toBe('restart'));
    await end(rollout() as Rollout);
    expect(await run.code).toBe(0);
    expect(run.err.text).toContain('restarting web ends the monitoring period');
    expect(run.err.text).toContain('skep rollback web 1');
  });

  test('each run option changes only its own field', async () => {
    const flags = ['-m', '64', '-p', '81', '--tag', 'edge', '--label', 'a=b', '--no-disk', '--user', 'www'];
    const more = ['--before', 'bin/migrate --all', '--canary', '1', '--message', 'smaller', '-n', '3'];
    const { code, err } = await skep(['update', 'web', ...flags, ...more, '-dy', '--', 'serve', '-v']);
    expect(err).toContain('To follow its progress: skep update --watch web');
    expect(code).toBe(0);
    expect(desired()).toMatchObject({
      image: 'busybox:latest',
      instances: 3,
      memoryMb: 64,
      ports: [81],
      labels: { a: 'b' },
      placement: { tags: ['edge'] },
      action: { args: ['serve', '-v'], user: 'www' },
    });
    expect(rollout()?.change).toMatchObject({
      canary: 1,
      before: { args: ['/bin/sh', '-c', 'bin/migrate --all'] },
    });
  });

  test.each([
    ['pg_dump | gzip >dump.gz', true],
    ['set -o pipefail; pg_dump | gzip >dump.gz', false],
    ['migrate || exit 1', false],
    ['dump; migrate', true],
    ['set -e; dump; migrate', false],
    ['su postgres -c "pg_dump | gzip >dump.gz"', true],
  ])('--before "%s" warns about hidden failures: %s', async (before, warns) => {
    const { code, err } = await skep(['update', 'web', '-m', '64', '--before', before, '-dy']);
    expect([code, err.includes('last command in --before')]).toEqual([0, warns]);
  });

  test('prompts for confirmation and can be declined', async () => {
    const run = start(['update', 'web', '-m', '64'], { terminal: true });
    await eventually(() => expect(run.err.text).toMatch(/Update web\? \[y\/N\] $/));
    run.stdin.type('n\n');
    expect(await run.code).toBe(10);
    const unasked = await skep(['update', 'web', '-m', '64']);
    expect(unasked).toMatchObject({
      code: 2,
      err: expect.stringMatching(/without a terminal.\n {2}hint: add --yes/),
    });
    expect(rollout()).toBeUndefined();
  });

  test('changes nothing with --plan or when already up to date', async () => {
    const { code, out } = await skep(['update', 'web', '-m', '64', '--plan']);
    expect([code, out]).toEqual([0, expect.stringContaining('memory 128 MiB → 64 MiB')]);
    const same = await skep(['update', 'web', '-m', '128']);
    expect(same).toEqual({ code: 0, out: '', err: 'web is up to date: nothing was changed\n' });
    expect(rollout()).toBeUndefined();
  });

  test('requires typing the name, not just --yes, to discard anonymous volume data', async () => {
    const running = buildActual({ guid: 'db', state: 'RUNNING', cellId: 'c-1', routable: true });
    await fixture.seed({ desired: [buildDesired({ guid: 'db', image: 'db:1' })], actual: [running] });
    const platform = { os: 'linux', arch: 'x64' };
    const volumes = ['/var/lib/db'];
    fixture.api.heldImage = { id: 'i', isFromRegistry: false, platform, volumes, entrypoint: [] };
    const unasked = await skep(['update', 'db', '-m', '64', '-y']);
    expect(unasked.err).toMatch(
      /db will start without its existing data in \/var\/lib\/db[\s\S]*7 days[\s\S]*add --delete-data --yes/,
    );
    expect(unasked.code).toBe(2);
    const typed = async (name: string): Promise<number> => {
      const run = start(['update', 'db', '-m', '64', '-d'], { terminal: true });
      await eventually(() => expect(run.err.text).toMatch(/type the name db: $/));
      run.stdin.type(`${name}\n`);
      return await run.code;
    };
    expect([await typed('y'), await typed('db')]).toEqual([10, 0]);
    expect((await skep(['update', 'db', '-m', '65', '-dy', '--take-over', '--delete-data'])).code).toBe(0);
  });

  test.each([
    [
      'returned',
      1,
      /^web was rolled back: 2 of 2 running version 1$/m,
      /^Reason: the new web\/0 crashed: exit 3$/m,
    ],
    [
      'paused',
      9,
      /^web: the update is paused with 0 of 2 instances replaced: the new web\/0 crashed/m,
      /skep resume web/,
    ],
  ])('reports the outcome %s with status %i', async (how, status, said, advice) => {
    const run = start(['update', 'web', '-m', '64', '-y']);
    const asked = await begun();
    if (how === 'returned') await end({ ...asked, change: { ...asked.change, back: crash } }, 2, crash);
    else await put({ ...asked, change: { ...asked.change, pause: crash } });
    expect(await run.code).toBe(status);
    expect(run.err.text).toMatch(said);
    expect(run.err.text).toMatch(advice);
  });

  test('survives Ctrl-C and can be paused, resumed and aborted from another terminal', async () => {
    const run = start(['update', 'web', '-m', '64', '-y']);
    await put({ ...(await begun()), turns: [{ index: 0, since: 1 }] });
    await eventually(() => expect(run.err.text).toContain('web/0 is being replaced'));
    run.signal('SIGINT');
    expect(await run.code).toBe(130);
    expect(run.err.text).toContain('the update continues: skep update --watch web');
    const paused = await skep(['pause', 'web']);
    expect([paused.code, rollout()?.change?.pause]).toEqual([0, expect.anything()]);
    expect((await skep(['update', '--watch', 'web'])).code).toBe(9);
    expect((await skep(['resume', 'web', '-d'])).code).toBe(0);
    expect(rollout()?.change?.pause).toBeUndefined();
    const aborting = start(['cancel', 'web']);
    await eventually(() => expect(aborting.err.text).toMatch(/web is rolling back to version 1/));
    await end(rollout() as Rollout, 2, rollout()?.change?.back);
    expect(await aborting.code).toBe(0);
    expect(aborting.out.text).toBe('web was rolled back: 2 of 2 running version 1\n');
  });

  test('rejects a concurrent update unless --take-over is given', async () => {
    const first = start(['update', 'web', '-m', '64', '-y']);
    const { id } = await begun();
    await eventually(() => expect(fixture.api.replica.state.rollouts.size).toBe(1));
    const second = await skep(['update', 'web', '-m', '65', '-y']);
    expect(second).toMatchObject({ code: 4, err: expect.stringMatching(/is in progress[\s\S]*--take-over/) });
    const third = await skep(['update', 'web', '-m', '65', '-yd', '--take-over']);
    expect([third.code, rollout()?.id === id]).toEqual([0, false]);
    expect(await first.code).toBe(4);
    expect(first.err.text).toContain('someone else started another update');
  });
});

describe('rejects invalid commands without starting an update', () => {
  test.each([
    [['web'], 2, /no changes specified for web[\s\S]*--image IMAGE/],
    [['web', 'nginx:1.28'], 2, /"nginx:1.28" is an image[\s\S]*hint: skep update web --image nginx:1.28/],
    [['we', '-m', '64'], 2, /use the full name: web/],
    [['nothing', '-m', '64'], 3, /service "nothing" not found/],
    [['web', '--before', ' ', '-m', '64'], 2, /--before: " " is not a command/],
    [['web', '--watch'], 3, /no update of web is in progress/],
    [['web', '-p', '7404:8080'], 2, /reserved for Skep\s+hint: choose a different host port/],
    [['web', '--memory', 'much'], 2, /-m: "much" is not a size/],
    [['web', '--canary', '0', '-m', '64'], 2, /--canary: "0"/],
    [['web', '--image', 'Bad Image'], 2, /^skep: --image: has an invalid path component "Bad Image"/],
    [['web', '-p', '81', '--ready-within', '5ms'], 2, /^skep: --ready-within in ms: must be at least 1000/],
  ])('%j', async (args, code, said) => {
    const refused = await skep(['update', ...args, '-y']);
    expect(refused.err).toMatch(said);
    expect(refused.code).toBe(code);
    expect(rollout()).toBeUndefined();
  });
});

test('`rollout status` without an update succeeds only if the service is ready', async () => {
  expect(await skep(['rollout', 'status', 'web'])).toMatchObject({
    code: 0,
    out: 'web: 2 of 2 ready; no update is in progress\n',
  });
  await fixture.seed({ desired: [buildDesired({ guid: 'web', instances: 3 })] });
  expect((await skep(['rollout', 'status', 'web'])).code).toBe(1);
});

test('`why` describes a command change and a group of instances', async () => {
  expect((await skep(['why', 'web'])).out).toContain('running (2 instances)');
  await skep(['update', 'web', '-dy', '--', 'serve']);
  expect((await skep(['why', 'web'])).out).toContain('update to version 2: command changed');
});
