/** `skep run`, `scale`, `stop` and `rm`, with what they wait for and how they end, in this process. */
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

  test('refuse the pace of a check by its flag', async () => {
    const { err } = await skep(['run', 'web', 'busybox', '--check', 'http,timeout=0:80/']);
    expect(err).toMatch(/--check timeout in ms: must be at least 1/);
  });

  test('run another program than the image, and say what a space in its name means', async () => {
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

  test('say that a password that is only a variable is not encrypted', async () => {
    const { code, err } = await skep('run web busybox -d -e DB_PASSWORD=hunter2 -e LEVEL=info'.split(' '));
    expect([code, err.includes('hunter2')]).toEqual([0, false]);
    expect(err).toMatch(/value of DB_PASSWORD is stored unencrypted.* --secret NAME,env=DB_PASSWORD/);
  });

  test('say once which values of env files keep their quotes', async () => {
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

  test('without a place: status 5, the reason and the nearest cell, and it is kept', async () => {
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

  test('scaled to more than fits: what takes it back is the number before, not the removal of what runs', async () => {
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
  ])(
    'crashing: status 1 with the reason (%s), and whether it should be a task',
    async (crashReason, isTask) => {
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
    },
  );

  test('in vain: status 6; Ctrl-C stops the watching only', async () => {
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

  test('a name that exists: status 4; --detach does not wait', async () => {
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
  test('stop keeps the definition and says how to bring it back', async () => {
    await seedLrp('web', 3);
    const { code, err } = await skep(['stop', 'web', '-d']);
    expect({ code, err }).toEqual({
      code: 0,
      err: 'The configuration of web was kept. To start the service again: skep start web, or to restore the previous instance count: skep scale web 3\n',
    });
    expect(fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value.instances).toBe(0);
  });

  test('stop of one instance retires it; an index out of range names those that are not', async () => {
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

  test('rm asks on a terminal, and no is no', async () => {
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
  ])('rm %s names the flag', async (_, options) => {
    await seedLrp('web', 1);
    expect(await skep(['rm', 'web'], options)).toMatchObject({
      code: 2,
      err: expect.stringMatching(/--yes/),
    });
  });

  test('rm waits until it has gone', async () => {
    await seedLrp('web', 0);
    const run = start(['rm', 'web', '--yes']);
    await eventually(() =>
      expect(fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value.removedAt).toBeDefined(),
    );
    await fixture.api.seed({ deletes: [desiredKey('web' as ProcessGuid)] });
    expect(await run.code).toBe(0);
    expect(run.err.text).toMatch(/web has been removed/);
  });

  test('rm ends what a restored state does not know, and says what is left where', async () => {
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

test('stop reports containers that the restored state does not know', async () => {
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
