/** Runs `skep cell` and `skep brain` in-process, with the test acting as the brain. */
import { beforeEach, describe, expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, buildDrained } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { eventually } from '../../../test/kit/wait.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { actualKey, restoredKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const { start, skep, seed } = fixture;
beforeEach(() => seed({ cells: [buildCell('a', { zone: 'z1' }), buildCell('b', { zone: 'z2' })] }));

const specOf = (cellId: string) => fixture.api.replica.state.cellSpecs.get(cellId as CellId)?.value;
const web = 'web' as ProcessGuid;
const onA = (presence: 'ORDINARY' | 'EVACUATING') =>
  buildActual({ state: 'RUNNING', cellId: 'a', routable: true, presence });

test('shell reports an unknown cell before a missing terminal', async () => {
  expect(await skep(['cell', 'shell', 'nope'])).toMatchObject({
    code: 3,
    err: expect.stringMatching(/^skep: host "nope" not found/),
  });
  expect((await skep(['cell', 'shell', 'a'])).err).toMatch(/a console requires an interactive terminal/);
});

describe('a lost cell', () => {
  const lostAt = Date.now() - 12 * 60_000;
  const cells = [buildCell('a', { zone: 'z1' })];
  const roster = { v: 1, cells: { a: { zone: 'z1' }, gone: { zone: 'z2', lostAt, settled: true } } } as const;
  beforeEach(() => seed({ cells, roster }));

  test('is listed and reported as a problem until it is forgotten', async () => {
    expect((await skep(['status'])).out).toMatch(
      /PROBLEM +1 host is down: gone for 12 min\n +Try: power it on.*\n +or: remove the host .*: skep host forget gone/,
    );
    expect((await skep(['cells'])).out).toMatch(/^gone +lost +z2 .*not seen for 12m/m);
    expect(JSON.parse((await skep(['cells', '-o', 'json'])).out)).toHaveLength(2);
    expect(await skep(['cell', 'forget', 'gone'])).toMatchObject({
      code: 0,
      err: 'gone was removed from the host list.\n',
    });
    expect((await skep(['cells'])).out).not.toMatch(/gone/);
    expect((await skep(['status'])).out).not.toMatch(/away/);
    expect((await skep(['events'])).out).toMatch(/cell\.forgotten +gone/);
  });

  test('cannot be forgotten while connected, or before its workloads are replaced', async () => {
    expect(await skep(['cell', 'forget', 'a'])).toMatchObject({
      code: 4,
      err: expect.stringMatching(/cannot forget host a while it is connected\n.*skep host drain a/),
    });
    expect(await skep(['cell', 'forget', 'never'])).toMatchObject({ code: 3 });
    await seed({ actual: [buildActual({ state: 'RUNNING', cellId: 'gone', presence: 'SUSPECT' })] });
    expect(await skep(['cell', 'forget', 'gone'])).toMatchObject({
      code: 4,
      err: expect.stringMatching(/some instances or tasks on host gone have not been replaced yet: 1 left/),
    });
  });
});

test('lists an offline drained cell with its reason, without suggesting to forget it', async () => {
  const drained = { by: 'root', reason: 'kernel update' };
  await seed({ cells: [], specs: [buildDrained('h3', drained)] });
  expect((await skep(['cell', 'ls'])).out).toMatch(/^h3 +drained, off .*by root: kernel update/m);
  const status = (await skep(['status'])).out;
  expect(status).toMatch(/^NOTE +h3 is offline, drained by root: kernel update$/m);
  expect(status).not.toMatch(/forget|lost|away/);
});

test('after a restore, shows a cell that has not reconnected as not seen, and its instances as suspect', async () => {
  const at = Date.now() - 5_000;
  const roster = {
    v: 1,
    cells: { a: { zone: 'z' }, h2: { zone: 'z', lostAt: at, awaitedSince: 0 } },
  } as const;
  const on = (cellId: string, index: number) =>
    buildActual({ index, state: 'RUNNING', cellId, routable: true });
  await seed({ roster, desired: [buildDesired({ instances: 2 })], actual: [on('a', 0), on('h2', 1)] });
  const restored = { v: 1, from: 'backup', at, asOf: 1, revision: 1, keepUntil: at + 60_000 } as const;
  await fixture.api.seed({ puts: [{ key: restoredKey, value: encode('restored', restored) }] });
  expect((await skep(['cells'])).out).toMatch(/^h2 +not seen +z .*since the restore, \ds ago/m);
  expect((await skep(['ps'])).out).toMatch(/^web +1\/2 +1 suspect/m);
  expect((await skep(['ps', 'web'])).out).toMatch(/^web\/1 +running \(suspect\) +h2/m);
  const status = (await skep(['status'])).out;
  expect(status).toMatch(
    /PROBLEM +not connected since the restore or recovery: h2\. Nothing is scheduled there/,
  );
  expect(status).toMatch(/1 of 2 instances running, 1 suspect/);
});

describe('usage', () => {
  test('every command has help with an example', async () => {
    const cell = ['ls', 'show', 'cordon', 'uncordon', 'drain', 'undrain', 'forget'].map((verb) => [
      'cell',
      verb,
    ]);
    const brain = [['settings'], ['settings'], ['brain', 'confirm-loss']];
    for (const args of [['cell'], ['brain'], ...cell, ...brain]) {
      const help = await skep([...args, '--help']);
      expect({ args, code: help.code }).toEqual({ args, code: 0 });
      expect(help.out, args.join(' ')).toMatch(/Examples?:\n[\s\S]*\$ skep/);
    }
  });
  test.each([
    [['cell', 'drain'], 2, 'specify the hosts to drain'],
    [['cell', 'drain', '--zone', 'nowhere'], 3, 'zone "nowhere"'],
    [['cell', 'drain', 'nope'], 3, 'host "nope" not found'],
    [['cell', 'drain', 'a', '--deadline', 'soon'], 2, '--deadline: "soon"'],
    [['cell', 'drain', '--watch'], 3, 'no drain is in progress'],
    [['cell', 'show', 'nope'], 3, 'host "nope" not found'],
    [['settings', 'maxStartin=3'], 2, 'did you mean "maxStarting"'],
    [['settings', 'maxStarting=lots'], 2, 'maxStarting: "lots" is not a non-negative number'],
    [['settings', 'preemption=1'], 2, 'is not true or false'],
  ])('rejects %j with status %d', async (args, code, message) => {
    const run = await skep(args);
    expect(run.err).toContain(message);
    expect(run.code).toBe(code);
  });
});

describe('cordon', () => {
  test('is listed with its author and reason until uncordoned', async () => {
    expect((await skep(['cell', 'cordon', 'a', '--reason', 'noises'])).code).toBe(0);
    const { out } = await skep(['cells']);
    expect(out).toMatch(/^a +cordoned .* by uid \d+.*: noises$/m);
    expect((await skep(['cell', 'uncordon', 'a'])).code).toBe(0);
    expect((await skep(['cell', 'ls'])).out).toMatch(/^a +ready /m);
  });
  test('cordons the other cells if one is rejected', async () => {
    const run = await skep(['cell', 'cordon', 'a', 'nope']);
    expect(run.err).toContain('nope: host "nope" not found');
    expect([run.code, specOf('a')?.cordon !== undefined]).toEqual([9, true]);
  });
});

describe('drain', () => {
  test("[diego 253] shows each instance's progress, and ends with a summary once the cell is empty", async () => {
    await seed({ desired: [buildDesired()], actual: [onA('ORDINARY')] });
    const run = start(['cell', 'drain', 'a', '--reason', 'disk', '--deadline', '10m']);
    await eventually(() =>
      expect(run.err.text).toContain('web/0 is waiting for its replacement to be scheduled'),
    );
    expect(specOf('a')?.drain).toMatchObject({ reason: 'disk', force: false });
    await seed({ actual: [onA('EVACUATING'), buildActual({ state: 'CLAIMED', cellId: 'b' })] });
    await eventually(() => expect(run.err.text).toContain('web/0 is starting on b'));
    await seed({ actual: [buildActual({ state: 'RUNNING', cellId: 'b', routable: true })] });
    await eventually(() => expect(run.err.text).toContain('web/0 is healthy on b'));
    await fixture.api.seed({ deletes: [actualKey(web, 0, 'evacuating')] });
    expect(await run.code).toBe(0);
    expect(run.err.text).toContain('web/0 has moved to b\na is drained: 1 instance moved.\n');
  });

  test('Ctrl-C only stops watching, and --watch resumes from any terminal', async () => {
    await seed({ desired: [buildDesired()], actual: [onA('ORDINARY')] });
    const run = start(['cell', 'drain', 'a']);
    await eventually(() => expect(run.err.text).toContain('web/0'));
    run.signal('SIGINT');
    expect(await run.code).toBe(130);
    expect(run.err.text).toContain('the drain continues: skep host drain --watch a');
    expect(specOf('a')?.drain).toBeDefined();
    const again = start(['cell', 'drain', '--watch']);
    await eventually(() => expect(again.err.text).toContain('web/0 is waiting'));
    expect((await skep(['cell', 'undrain', 'a'])).code).toBe(0);
    expect(await again.code).toBe(1);
    expect(again.err.text).toContain('The drain of a was cancelled');
  });

  test('rejects a drain whose instances fit nowhere else, giving the shared reason once', async () => {
    const on = (index: number) => buildActual({ index, state: 'RUNNING', cellId: 'a', routable: true });
    await seed({ desired: [buildDesired({ instances: 2 })], actual: [on(0), on(1)] });
    const { code, err } = await skep(['cell', 'drain', 'a', 'b']);
    expect(code).toBe(5);
    expect(err.match(/cannot be scheduled elsewhere/g)).toHaveLength(1);
    expect(err).toMatch(/2 instances on a, b cannot be scheduled elsewhere: web\/0, web\/1 \(found no/);
  });

  test('--max-parallel limits concurrency and must be an integer', async () => {
    const run = await skep(['cell', 'drain', 'a', '--max-parallel', '2', '--detach']);
    expect([run.code, specOf('a')?.drain?.maxParallel]).toEqual([0, 2]);
    expect(await skep(['cell', 'drain', 'a', '--max-parallel', 'many'])).toMatchObject({ code: 2 });
  });

  test("--zone drains the zone's cells, and --detach does not wait", async () => {
    const run = await skep(['cell', 'drain', '--zone', 'z1', '--no-deadline', '--detach']);
    expect(run).toMatchObject({ code: 0, err: expect.stringContaining('skep host drain --watch a') });
    expect([specOf('a')?.drain?.deadlineAt, specOf('b')]).toEqual([undefined, undefined]);
    expect((await skep(['cells'])).out).toMatch(/^a +drained /m);
  });

  test('redraws rows in place on a terminal', async () => {
    await seed({ desired: [buildDesired()], actual: [onA('ORDINARY')] });
    const run = start(['cell', 'drain', 'a'], { terminal: true });
    await eventually(() => expect(run.err.text).toContain('a: 1 instance and 0 tasks left, 1 waiting'));
    await fixture.api.seed({ deletes: [actualKey(web, 0)] });
    expect(await run.code).toBe(0);
    expect(run.err.text).toContain('\u001b[2A\u001b[J');
  });

  test('-o json prints only the drain status to standard output', async () => {
    const { out } = await skep(['cell', 'drain', 'a', '-o', 'json']);
    expect(JSON.parse(out)).toMatchObject([{ cellId: 'a', done: true }]);
  });
});

test('show prints the pace of a drain and the per-container overhead', async () => {
  await seed({
    desired: [buildDesired({ memoryMb: 100 })],
    actual: [onA('ORDINARY')],
    cells: [buildCell('a', { overheadMemoryMb: 16 })],
    specs: [buildDrained('a', { at: Date.now() - 60_000, instances: 2, maxParallel: 1 })],
  });
  const { out } = await skep(['cell', 'show', 'a']);
  expect(out).toMatch(/^Overhead: +16M of memory per container$/m);
  expect(out).toMatch(/^Memory: +884M of 1000M unreserved$/m);
  expect(out).toMatch(/^Pace: +1 at a time, about 1m\d*s? to go$/m);
  expect(out).toContain('  web/0 is queued');
});

test("show prints a cell's drain status and remaining workloads", async () => {
  await seed({ desired: [buildDesired()], actual: [onA('ORDINARY')] });
  await skep(['cell', 'drain', 'a', '--reason', 'disk', '--detach']);
  const { out } = await skep(['cell', 'show', 'a']);
  expect(out).toMatch(/^Host: +a$/m);
  expect(out).toMatch(/^State: +draining$/m);
  expect(out).toMatch(/^Unschedulable: being drained, requested .* by uid .*: disk$/m);
  expect(out).toMatch(/^Remaining workloads will be stopped in 59m/m);
  expect(out).toContain('  web/0 is waiting for its replacement to be scheduled');
});

describe('brain', () => {
  test('skep brain settings is an alias of skep settings', async () => {
    expect((await skep(['settings', 'maxStarting=7'])).out).toMatch(/^maxStarting +7$/m);
    expect((await skep(['settings', 'maxStartingPerCell=3'])).out).toMatch(/^maxStarting +7$/m);
    const { out } = await skep(['settings', '-o', 'json']);
    expect(JSON.parse(out)).toMatchObject({ maxStarting: 7, maxStartingPerCell: 3 });
    expect((await skep(['settings', '-o', 'json'])).out).toBe(out);
  });

  test('shows settings, changes them by name, and records the change as an event', async () => {
    expect((await skep(['settings', 'maxStarting=20', 'preemption=true'])).out).toMatch(/^maxStarting +20$/m);
    expect(JSON.parse((await skep(['settings', '-o', 'json'])).out)).toMatchObject({
      maxStarting: 20,
      preemption: true,
      binPackWeight: 0,
    });
    expect((await skep(['events'])).out).toContain('set maxStarting to 20, preemption to true');
  });
  test('confirm-loss temporarily overrides the storm guard', async () => {
    const run = await skep(['brain', 'confirm-loss', '--for', '1h']);
    expect(run).toMatchObject({ code: 0, err: expect.stringContaining('lost in the next 1h') });
    expect(fixture.api.replica.state.settings?.value.stormConfirmedUntil).toBeGreaterThan(0);
  });
});
