/** In-process tests of how `skep run`, `scale`, `stop` and `rm` wait and exit. */
import { describe, expect, test } from 'vitest';
import { buildActual, buildCell } from '../../../test/kit/builders.ts';
import { cliFixture, runningPut } from '../../../test/kit/cli/cli-fixture.ts';
import { eventually } from '../../../test/kit/wait.ts';
import type { CellId, InstanceGuid, ProcessGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { actualKey, desiredKey, presenceKey, restoredKey, straysKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const { start, skep, seedLrp } = fixture;

describe('run and scale', () => {
  test('wait until every instance is ready', async () => {
    const run = start([
      'run',
      'web',
      'busybox',
      '-n',
      '2',
      '-p',
      '80',
      '-e',
      'A=1',
      '-m',
      '64',
      '--check',
      'tcp:80',
      '--',
      'sleep',
      '9',
    ]);
    await eventually(() => expect(fixture.api.replica.state.desired.size).toBe(1));
    const desired = fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value;
    expect(desired).toMatchObject({
      instances: 2,
      ports: [80],
      memoryMb: 64,
      env: [{ name: 'A', value: '1' }],
    });
    expect(desired?.action).toMatchObject({ args: ['sleep', '9'] });
    const starting = buildActual({ state: 'CLAIMED', cellId: 'c-1' });
    await fixture.api.seed({
      puts: [{ key: actualKey('web' as ProcessGuid, 0), value: encode('actual', starting) }],
    });
    await eventually(() => expect(run.err.text).toMatch(/web\/0 is starting on c-1/));
    await fixture.api.seed({ puts: [runningPut('web', 0)] });
    await eventually(() => expect(run.err.text).toMatch(/web\/0 is running on c-1 at 10\.0\.0\.1:61001/));
    await fixture.api.seed({ puts: [runningPut('web', 1)] });
    expect(await run.code).toBe(0);
    expect(run.out.text).toBe('web: 2 of 2 ready\n');
  });

  test('reject an invalid check timeout and name the flag', async () => {
    const { err } = await skep(['run', 'web', 'busybox', '--check', 'http,timeout=0:80/']);
    expect(err).toMatch(/--check timeout in ms: must be at least 1/);
  });

  test('override the entrypoint and warn if it contains a space', async () => {
    const flags = ['--entrypoint', '/bin/sh -c', '-d', '--', 'ls'];
    const { code, err } = await skep(['run', 'web', 'busybox', ...flags]);
    expect([code, err]).toEqual([
      0,
      expect.stringMatching(/"\/bin\/sh -c" is treated as a single executable name/),
    ]);
    expect(fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value).toMatchObject({
      entrypoint: ['/bin/sh -c'],
      action: { args: ['ls'] },
    });
    const empty = await skep(['run', 'other', 'busybox', '--entrypoint', '']);
    expect(empty).toMatchObject({
      code: 2,
      err: 'skep: --entrypoint: "" is not an executable such as /bin/sh\n',
    });
  });

  test('warn that a password in an environment variable is stored unencrypted', async () => {
    const { code, err } = await skep('run web busybox -d -e DB_PASSWORD=hunter2 -e LEVEL=info'.split(' '));
    expect([code, err.includes('hunter2')]).toEqual([0, false]);
    expect(err).toMatch(/value of DB_PASSWORD is stored unencrypted.* --secret NAME,env=DB_PASSWORD/);
  });

  test('warn once about quoted values in env files', async () => {
    const files = { 'a.env': `A="x"\nB='y'\n`, 'b.env': 'C="z"\nD="w"\nE=1\n' };
    const { code, err } = await skep(
      ['run', 'web', 'busybox', '-d', '--env-file', 'a.env', '--env-file', 'b.env'],
      { files },
    );
    expect([code, err.match(/quotes/g)]).toEqual([0, ['quotes']]);
    expect(err).toMatch(/around the value of A, B, C and 1 more are part of the value/);
    expect(fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value.env[0]).toEqual({
      name: 'A',
      value: '"x"',
    });
  });

  test('exit 5 for an unschedulable service, showing the reason and the closest cell', async () => {
    const run = start(['run', 'huge', 'busybox', '-m', '900000']);
    await eventually(() => expect(fixture.api.replica.state.desired.size).toBe(1));
    const placementError = {
      message: 'insufficient resources: memory',
      cells: 1,
      counts: { memory: 1 },
      nearest: { cellId: 'c-1' as CellId, lacks: '1 GiB' },
    };
    const actual = buildActual({ guid: 'huge', placementError });
    await fixture.api.seed({
      puts: [{ key: actualKey('huge' as ProcessGuid, 0), value: encode('actual', actual) }],
    });
    expect(await run.code).toBe(5);
    expect(run.err.text).toMatch(
      /insufficient resources: memory; the closest match is c-1, which lacks 1 GiB/,
    );
    expect(run.err.text).toMatch(/as soon as a host has enough capacity.*To undo: skep rm huge/);
  });

  test('suggest scaling back rather than removing the service when capacity runs out', async () => {
    await seedLrp('web', 1);
    const run = start(['scale', 'web', '2']);
    await eventually(() =>
      expect(fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value.instances).toBe(2),
    );
    const placementError = { message: 'insufficient resources: memory', cells: 1, counts: { memory: 1 } };
    const value = encode('actual', buildActual({ guid: 'web', index: 1, placementError }));
    await fixture.api.seed({ puts: [{ key: actualKey('web' as ProcessGuid, 1), value }] });
    expect(await run.code).toBe(5);
    expect(run.err.text).toContain('To undo: skep scale web 1');
    expect(run.err.text).not.toContain('skep rm');
  });

  test.each([
    ['Exited with status 17', false],
    ['Exited with status 0', true],
  ])('exit 1 on a crash (%s) and suggest a task only after a clean exit', async (crashReason, isTask) => {
    await seedLrp('web', 1);
    const run = start(['scale', 'web', '2']);
    const crashed = buildActual({
      index: 1,
      state: 'CRASHED',
      crashCount: 3,
      crashReason,
    });
    await fixture.api.seed({
      puts: [{ key: actualKey('web' as ProcessGuid, 1), value: encode('actual', crashed) }],
    });
    expect(await run.code).toBe(1);
    expect(run.err.text).toContain(`web/1 crashed 3 times: ${crashReason}`);
    expect(run.err.text.includes('skep task run')).toBe(isTask);
  });

  test('exit 6 on timeout and only stop watching on Ctrl-C', async () => {
    await seedLrp('web', 1);
    const late = await skep(['scale', 'web', '2', '--timeout', '50ms']);
    expect(late).toMatchObject({ code: 6, err: expect.stringMatching(/stopped waiting after/) });
    const run = start(['scale', 'web', '3']);
    await fixture.api.seed({ puts: [runningPut('web', 1, { routable: false })] });
    await eventually(() => expect(run.err.text).toMatch(/web\/1 is running \(not ready yet\)/));
    run.signal('SIGINT');
    expect(await run.code).toBe(130);
    expect(run.err.text).toMatch(/Stopped watching/);
    expect(fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value.instances).toBe(3);
  });

  test('exit 4 for an existing name and return immediately with --detach', async () => {
    await seedLrp('web', 1);
    expect(await skep(['run', 'web', 'busybox'])).toMatchObject({
      code: 4,
      err: expect.stringMatching(/exists/),
    });
    expect(await skep(['run', 'other', 'busybox', '-d', '-o', 'name'])).toMatchObject({
      code: 0,
      out: 'other\n',
    });
    expect(await skep(['scale', 'nothing', '3'])).toMatchObject({
      code: 3,
      err: expect.stringMatching(/"nothing"/),
    });
  });
});

describe('stop and rm', () => {
  test('stop keeps the definition and shows how to start the service again', async () => {
    await seedLrp('web', 3);
    const { code, err } = await skep(['stop', 'web', '-d']);
    expect({ code, err }).toEqual({
      code: 0,
      err: 'The configuration of web was kept. To start the service again: skep start web, or to restore the previous instance count: skep scale web 3\n',
    });
    expect(fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value.instances).toBe(0);
  });

  test('stop retires a single instance and lists the valid indexes for an unknown one', async () => {
    await fixture.api.seed({
      puts: [{ key: presenceKey('c-1' as CellId), value: encode('presence', buildCell('c-1')) }],
    });
    await seedLrp('web', 2);
    expect(await skep(['stop', 'web/1'])).toMatchObject({
      code: 0,
      err: expect.stringMatching(/will replace it/),
    });
    expect(
      fixture.api.replica.state.actual.get('web' as ProcessGuid)?.get(1)?.ordinary?.value.retire,
    ).toBeDefined();
    expect(await skep(['stop', 'web/7'])).toMatchObject({ code: 3, err: expect.stringMatching(/0.*1/s) });
  });

  test('rm prompts on a terminal and defaults to no', async () => {
    await seedLrp('web', 1);
    const run = start(['rm', 'web'], { terminal: true });
    await eventually(() => expect(run.err.text).toMatch(/Remove web \(1 instance\)\? \[y\/N\] $/));
    run.stdin.type('\n');
    expect(await run.code).toBe(10);
    expect(fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value.removedAt).toBeUndefined();
  });

  test.each([
    ['without a terminal', {}],
    ['with SKEP_NO_INPUT', { terminal: true, env: { SKEP_NO_INPUT: '1' } }],
  ])('rm %s requires --yes', async (_, options) => {
    await seedLrp('web', 1);
    expect(await skep(['rm', 'web'], options)).toMatchObject({
      code: 2,
      err: expect.stringMatching(/--yes/),
    });
  });

  test('rm waits until the service is removed', async () => {
    await seedLrp('web', 0);
    const run = start(['rm', 'web', '--yes']);
    await eventually(() =>
      expect(fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value.removedAt).toBeDefined(),
    );
    await fixture.api.seed({ deletes: [desiredKey('web' as ProcessGuid)] });
    expect(await run.code).toBe(0);
    expect(run.err.text).toMatch(/web has been removed/);
  });

  test('rm stops containers missing from the restored state and reports any left on down hosts', async () => {
    const at = Date.now();
    const restored = { v: 1, from: 'backup', at, asOf: 1, revision: 1, keepUntil: at + 60_000 } as const;
    const late = 'late' as ProcessGuid;
    const on = (name: string, index: number) => {
      const instances = [{ guid: late, index, instanceGuid: `i${index}` as InstanceGuid }];
      const cellId = name as CellId;
      return {
        key: straysKey(cellId),
        value: encode('strays', { v: 1, cellId, epoch: at, instances, tasks: [] }),
      };
    };
    const h4 = { zone: 'z', lostAt: at, awaitedSince: 0 };
    await fixture.seed({ cells: ['h2'], roster: { v: 1, cells: { ['h4' as CellId]: h4 } } });
    await fixture.api.seed({
      puts: [{ key: restoredKey, value: encode('restored', restored) }, on('h2', 0), on('h3', 1)],
    });
    expect((await skep(['status'])).out).toMatch(
      /^NOTE +restored at \d\d:\d\d UTC; unknown containers still running: 1 \(late\/0\); run 'skep rm late' to stop them$/m,
    );
    expect(await skep(['why', 'late'])).toMatchObject({
      code: 3,
      err: expect.stringMatching(
        /"late" is not in the restored cluster state.*late\/0 on h2, late\/1 on h3\n.*skep rm late/,
      ),
    });
    const run = start(['rm', 'late', '--yes']);
    await eventually(() => expect(fixture.api.replica.state.strayEnds.has(late)).toBe(true));
    await eventually(() =>
      expect(run.err.text).toContain('waiting for 1 older container to stop: late/0 on h2'),
    );
    expect(run.err.text).not.toContain('removed');
    expect((await skep(['events'])).out).toContain('removed; stopping 2 instances');
    await fixture.api.seed({ deletes: [straysKey('h2' as CellId)] });
    expect(await run.code).toBe(0);
    expect(run.err.text).toMatch(
      /late has been removed\.\nThese hosts have not connected since the cluster was restored: h4\. .*\nAn older container is on .* down.*: late\/1 on h3/,
    );
  });
});

test('stop reports containers that are missing from the restored state', async () => {
  const [at, cellId] = [Date.now(), 'h2' as CellId];
  const restored = { v: 1, from: 'backup', at, asOf: 0, revision: 1, keepUntil: at + 3_600_000 } as const;
  const instances = [{ guid: 'web' as ProcessGuid, index: 0, instanceGuid: 'newer' as InstanceGuid }];
  await skep(['run', 'web', 'busybox', '--detach']);
  await fixture.api.seed({
    puts: [
      { key: restoredKey, value: encode('restored', restored) },
      { key: straysKey(cellId), value: encode('strays', { v: 1, cellId, epoch: at, instances, tasks: [] }) },
    ],
  });

  expect((await skep(['stop', 'web'])).err).toContain('are still running: web/0 on h2');
});
