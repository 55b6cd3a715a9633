/** In-process tests of CLI usage errors, listings and cluster commands. */
import { describe, expect, test } from 'vitest';
import { buildActual, buildCell, buildTask } from '../../test/kit/builders.ts';
import { cliFixture, runningPut } from '../../test/kit/cli/cli-fixture.ts';
import { eventually } from '../../test/kit/wait.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../model/ids.ts';
import { encode } from '../store/core/codec.ts';
import { actualKey, desiredKey, presenceKey, taskKey } from '../store/core/keys.ts';
import { withSize } from './main.ts';

const fixture = cliFixture();
const { start, skep, seedLrp } = fixture;

describe('usage', () => {
  test.each([
    [['frobnicate'], /unknown command "frobnicate"/],
    [['pss'], /did you mean "ps"/],
    [['get', 'all'], /hint: to list resources/],
    [['stack', 'deploy'], /hint: use 'skep up -f FILE/],
    [['env', 'web'], /hint: .*skep update NAME --env KEY=VALUE/],
    [['ps', '--frob'], /--frob/],
    [['run', 'web'], /^skep: IMAGE is missing.*\n {2}hint: usage: skep run \[OPTIONS\] NAME IMAGE /],
    [['run', 'web', 'busybox', '-n', '-3'], /-3/],
    [['run', 'web', 'busybox', '-n', '99999999999'], /100000/],
    [['run', 'web', 'busybox', '-m', '12potatoes'], /12potatoes/],
    [['run', 'web', 'busybox', '-p', '0'], /-p: "0"/],
    [['run', 'web', 'busybox', '--check', 'udp:1'], /--check/],
    [['run', 'web', 'busybox', '--env-file', 'none'], /--env-file: ENOENT/],
    [['run', 'we b', 'busybox'], /letters, digits/],
    [['run', 'web', 'Bad Image'], /IMAGE: has an invalid/],
    [['scale', 'web', 'lots'], /lots/],
    [['scale', 'web=abc'], /N: "abc" is not a whole number/],
    [['scale', 'web=-1'], /N: "-1" is not a whole number/],
    [['scale', 'web=3', 'db=2'], /one service at a time: skep scale web 3/],
    [['ps', '-o', 'xml'], /-o: "xml" is not one of/],
    [['logs', 'web', '--grep', '('], /--grep/],
    [['delete', 'web'], /Remove web \(1 instance\)\? Cannot prompt/],
    [['ps', '--server', 'a:b:c'], /--server: "a:b:c" is not/],
    [['ps', '--color', 'maybe'], /^skep: --color: "maybe" is not one of auto, always, never\n$/],
    [
      ['ps', '--no-header'],
      /unknown option '--no-header'\n {2}hint: did you mean --no-headers\? usage: skep ps /,
    ],
    [['logs', 'web', '--stream', 'in'], /--stream: "in" is not one of out, err/],
    [['logs', 'web', '-n'], /-n, --lines <n> requires a value/],
    [['status', 'web', 'now'], /skep status takes no arguments, but got "web" "now"/],
    [['scale', 'web', '1', '2'], /skep scale takes at most 2 arguments; unexpected: "2"/],
    [['task', 'lss'], /unknown command "task lss"\n {2}hint: did you mean ls\?/],
    [['token', 'create'], /--role is missing: one of server, cell/],
    [['user', 'add', 'eve', '--role', 'boss', '--file', 'f'], /"boss" is not one of viewer, operator, admin/],
    [['server', 'auto', '4'], /^skep: WHAT: "4" is not one of on, off, 1, 3, 5\n$/],
    [['agent', '--server', 'maybe'], /--server: "maybe" is not one of true, false, auto/],
    [['dev', '--cells', '99'], /--cells: "99" is not a whole number from 1 to 20/],
  ])('rejects %j with status 2', async (args, message) => {
    await seedLrp('web', 1);
    const { code, out, err } = await skep(args);
    expect(err).toMatch(message);
    expect({ code, out }).toEqual({ code: 2, out: '' });
  });

  test('help COMMAND is equivalent to COMMAND --help', async () => {
    expect(await skep(['help', 'run'])).toEqual(await skep(['run', '--help']));
    expect(await skep(['help'])).toEqual(await skep([]));
  });

  test('accepts global flags before the command', async () => {
    await seedLrp('web', 1);
    expect(await skep(['--no-headers', '-o', 'name', 'ps'])).toEqual({ code: 0, out: 'web\n', err: '' });
    await fixture.api.seed({
      puts: [{ key: taskKey('t' as TaskGuid), value: encode('task', buildTask({ guid: 't' })) }],
    });
    expect(await skep(['-o', 'name', 'task', 'ls'])).toMatchObject({ code: 0, out: 't\n' });
  });

  test('exits 7 and shows how to start the agent when no server responds', async () => {
    const { code, err } = await skep(['ps'], { server: '/nonexistent/skep.sock' });
    expect(code).toBe(7);
    expect(err).toMatch(/skep agent/);
  });
});

describe('ps', () => {
  test('does not show a crash-looping LRP as running', async () => {
    await seedLrp('web', 2);
    const crashed = { crashCount: 4, crashReason: 'Exited with status 1', since: Date.now() };
    await fixture.api.seed({ puts: [runningPut('web', 1, crashed)] });
    expect((await skep(['ps'])).out).toMatch(/^web +2\/2 +1 keeps crashing /m);
    await fixture.api.seed({ puts: [runningPut('web', 1, { ...crashed, since: Date.now() - 3_600_000 })] });
    expect((await skep(['ps'])).out).toMatch(/^web +2\/2 +running /m);
  });

  test("lists LRPs, or an LRP's instances with their failure reasons", async () => {
    await seedLrp('web', 2);
    const crashed = buildActual({
      index: 1,
      state: 'CRASHED',
      crashCount: 3,
      crashReason: 'Exited \u001b[2J 17',
    });
    await fixture.api.seed({
      puts: [{ key: actualKey('web' as ProcessGuid, 1), value: encode('actual', crashed) }],
    });
    const list = await skep(['ps']);
    expect(list.out).toMatch(/^NAME +READY +STATE/);
    expect(list.out).toMatch(/^web +1\/2 +1 crashed +busybox:latest/m);
    const one = await skep(['ps', 'web', '--no-headers']);
    expect(one.out).toMatch(/^web\/0 +running +c-1 +10\.0\.0\.1:61001/);
    expect(one.out).toMatch(/^web\/1 +crashed .*Exited \^\[\[2J 17; about to restart/m);
    expect((await skep(['ps', 'web/1', '-o', 'name'])).out).toBe('web/1\n');
    const old = buildActual({
      guid: 'web',
      index: 1,
      state: 'RUNNING',
      cellId: 'c-1',
      presence: 'EVACUATING',
    });
    await fixture.api.seed({
      puts: [{ key: actualKey('web' as ProcessGuid, 1, 'evacuating'), value: encode('actual', old) }],
    });
    expect((await skep(['ps'])).out).toContain('1 being replaced');
    expect((await skep(['ps', 'web'])).out).toContain('(being replaced)');
  });

  test("shows each instance's definition while two are running", async () => {
    await seedLrp('web', 2);
    expect((await skep(['ps', 'web'])).out).not.toContain('DEFINITION');
    await fixture.api.seed({ puts: [runningPut('web', 1, { definition: 2 })] });
    const { out } = await skep(['ps', 'web']);
    expect(out).toMatch(/^INSTANCE +STATE +DEFINITION +CELL/);
    expect(out).toMatch(/^web\/0 +running +1 +c-1/m);
    expect(out).toMatch(/^web\/1 +running +2 +c-1/m);
  });

  test('prints JSON and YAML', async () => {
    await seedLrp('web', 1);
    expect(JSON.parse((await skep(['ps', '-o', 'json'])).out)).toMatchObject([{ desired: { guid: 'web' } }]);
    expect((await skep(['ps', '-o', 'yaml'])).out).toMatch(/guid: web/);
  });

  test('resolves prefixes, lists ambiguous matches and suggests similar names', async () => {
    await seedLrp('web', 1);
    await seedLrp('web-admin', 1);
    await seedLrp('worker', 1);
    expect((await skep(['ps', 'wor', '-o', 'name'])).out).toBe('worker/0\n');
    expect(await skep(['ps', 'w'])).toMatchObject({
      code: 2,
      err: expect.stringMatching(/web, web-admin, worker/),
    });
    expect(await skep(['ps', 'wroker'])).toMatchObject({
      code: 3,
      err: expect.stringMatching(/did you mean "worker"/),
    });
  });

  test('-w prints changes until Ctrl-C', async () => {
    await seedLrp('web', 1);
    const run = start(['ps', '-w', 'web', '--no-headers']);
    await eventually(() => expect(run.out.text).toMatch(/web\/0 +running/));
    await fixture.api.seed({ puts: [runningPut('web', 0, { routable: false })] });
    await eventually(() => expect(run.out.text).toMatch(/web\/0 +not ready/));
    run.signal('SIGINT');
    expect(await run.code).toBe(130);
  });
});

describe('cluster commands', () => {
  test('cells, status, events, why and version report the cluster state', async () => {
    await seedLrp('web', 1);
    const value = encode(
      'presence',
      buildCell('c-1', { engine: { ok: false, name: 'docker', reason: 'no socket' } }),
    );
    await fixture.api.seed({ puts: [{ key: presenceKey('c-1' as CellId), value }] });
    await fixture.api.seed({ puts: [{ key: desiredKey('bad' as ProcessGuid), value: '{' }] });
    await skep(['scale', 'web', '2', '-d']);
    expect((await skep(['cells'])).out).toMatch(/^c-1 +engine down .*no socket$/m);
    expect((await skep(['status'])).out).toContain(desiredKey('bad' as ProcessGuid));
    expect((await skep(['why', 'web'])).out).toMatch(/web/);
    expect((await skep(['why', 'nothing'])).code).toBe(3);
    expect((await skep(['events', '--utc'])).out).toMatch(/lrp\.changed +web/);
    expect(JSON.parse((await skep(['events', '-o', 'json'])).out)).toHaveLength(1);
    expect((await skep(['version'])).out).toMatch(
      /skep +0\.0\.0-test\nserver +0\.0\.0-test \(host-a, API 1\)/,
    );
  });

  test('events -f streams until terminated', async () => {
    await seedLrp('web', 1);
    const run = start(['events', '-f', '-o', 'jsonl']);
    await eventually(() => expect(fixture.api.replica.state.events.size).toBe(0));
    await eventually(async () => {
      await skep(['scale', 'web', '2', '-d']);
      expect(run.out.text).toMatch(/"lrp.changed"/);
    });
    run.signal('SIGTERM');
    expect(await run.code).toBe(143);
  });
});

test.each([
  [{ isTTY: true, columns: 0, rows: 0 }, [80, 24]],
  [{ isTTY: true, columns: 120, rows: 40 }, [120, 40]],
  [{ columns: undefined, rows: undefined }, [undefined, undefined]],
])('defaults to 80×24 only for a terminal that reports no size: %j', (given, size) => {
  const { columns, rows } = withSize({ ...given, write: () => true, once: () => undefined });
  expect([columns, rows]).toEqual(size);
});
