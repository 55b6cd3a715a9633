/** Warnings, errors and exit statuses must not mislead a tired operator. */
import { expect, test } from 'vitest';
import { buildActual } from '../../test/kit/builders.ts';
import { cliFixture } from '../../test/kit/cli/cli-fixture.ts';
import { runCli } from '../../test/kit/cli/cli-run.ts';
import type { ProcessGuid } from '../model/ids.ts';
import { encode } from '../store/core/codec.ts';
import { actualKey } from '../store/core/keys.ts';

const fixture = cliFixture();
const { skep } = fixture;
const seedLrp = (guid: string) => fixture.seedLrp(guid, 1);

test('warns once on stderr that responses may be stale without quorum', async () => {
  await seedLrp('web');
  await fixture.api.loseQuorum();
  try {
    const { code, out, err } = await skep(['ps', 'web']);
    expect({ code, lines: out.split('\n').length }).toEqual({ code: 0, lines: 3 });
    expect(err.match(/^Warning: this response may be out of date/gm)).toHaveLength(1);
    const status = await skep(['status']);
    expect(status.err).toBe('');
    expect(status.out.match(/may be stale/g)).toHaveLength(1);
  } finally {
    fixture.api.bbs.setAvailable(true);
  }
  await expect.poll(async () => (await skep(['ps', 'web'])).err).toBe('');
});

test.each([[['rm', 'web', '--yes']], [['stop', 'web']], [['stop', 'web/0']], [['scale', 'web', '0']]])(
  '%j does not affect web-admin when web does not exist',
  async (args) => {
    await seedLrp('web-admin');
    const { code, err } = await skep(args);
    expect(code).toBe(2);
    expect(err).toMatch(/"web" is a prefix of web-admin[^]*use the full name: web-admin/);
    expect(fixture.api.replica.state.desired.get('web-admin' as ProcessGuid)?.value).toMatchObject({
      instances: 1,
    });
    expect((await skep(['ps', 'web'])).code).toBe(0);
  },
);

test('ps and logs exit 3 for an unknown instance', async () => {
  await seedLrp('web');
  for (const verb of ['ps', 'logs']) {
    const { code, err } = await skep([verb, 'web/7']);
    expect({ verb, code }).toEqual({ verb, code: 3 });
    expect(err).toMatch(/web\/7 does not exist\n {2}hint: web has index 0/);
  }
});

test('ps -w NAME/INDEX shows that instance only', async () => {
  await seedLrp('web');
  const other = buildActual({ guid: 'web', index: 1, state: 'CLAIMED', cellId: 'c-1' });
  await fixture.api.seed({
    puts: [{ key: actualKey('web' as ProcessGuid, 1), value: encode('actual', other) }],
  });
  const run = runCli(['ps', '-w', 'web/1'], { server: fixture.api.socketPath });
  await expect.poll(() => run.out.text).toContain('web/1');
  run.signal('SIGINT');
  expect(await run.code).toBe(130);
  expect(run.out.text).not.toContain('web/0');
});

test('validation errors name the argument or flag once', async () => {
  expect((await skep(['run', '', 'busybox'])).err).toBe('skep: NAME: must not be empty (got "")\n');
  expect((await skep(['run', 'web', ''])).err).toBe('skep: IMAGE: must not be empty (got "")\n');
  expect((await skep(['run', 'web', 'busybox', '-m', '4000T'])).err).toMatch(
    /^skep: --memory in MiB: must be/,
  );
  expect((await skep(['rm'])).err).toMatch(
    /^skep: NAME is missing: .*\n {2}hint: usage: skep rm \[OPTIONS\] NAME.* \(see skep rm --help\)\n$/,
  );
});

test('exec requires a command when there is no terminal', async () => {
  await seedLrp('web');
  const { code, err } = await skep(['exec', 'web']);
  expect(code).toBe(2);
  expect(err).toMatch(/a command is required/);
});

test('events reports when a name has no events', async () => {
  expect((await skep(['events', 'nobody'])).err).toMatch(/No events for nobody/);
});

test('summarizes progress for 300 instances instead of listing each', async () => {
  await seedLrp('web');
  const run = runCli(['scale', 'web', '300', '--timeout', '2m'], { server: fixture.api.socketPath });
  await expect
    .poll(() => fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value.instances)
    .toBe(300);
  const put = (index: number, state: 'CLAIMED' | 'RUNNING') => ({
    key: actualKey('web' as ProcessGuid, index),
    value: encode(
      'actual',
      buildActual({ guid: 'web', index, state, cellId: 'c-1', routable: state === 'RUNNING' }),
    ),
  });
  const indexes = Array.from({ length: 300 }, (_, index) => index);
  await fixture.api.seed({ puts: indexes.map((index) => put(index, 'CLAIMED')) });
  for (const index of indexes) await fixture.api.seed({ puts: [put(index, 'RUNNING')] });
  expect(await run.code).toBe(0);
  expect(run.err.text).toMatch(/^web: \d+ of 300 ready/m);
  // At most one line per second. Reporting each change would print 600.
  expect(run.err.text.split('\n').length).toBeLessThan(150);
  expect(run.out.text).toBe('web: 300 of 300 ready\n');
});

test('a watch reports when its data is stale and when it is current again', async () => {
  await seedLrp('web');
  const run = runCli(['ps', '-w', 'web'], { server: fixture.api.socketPath });
  await expect.poll(() => run.out.text).toContain('web/0');
  fixture.api.bbs.setAvailable(false);
  await expect.poll(() => run.err.text).toMatch(/may be stale/);
  fixture.api.bbs.setAvailable(true);
  await expect.poll(() => run.err.text).toMatch(/up to date again/);
  run.signal('SIGINT');
  expect(await run.code).toBe(130);
});

test('scale exits 4 if someone else scales the service while it waits', async () => {
  await seedLrp('web');
  const run = runCli(['scale', 'web', '6'], { server: fixture.api.socketPath });
  await expect
    .poll(() => fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value.instances)
    .toBe(6);
  expect((await skep(['scale', 'web', '0', '-d'])).code).toBe(0);
  expect(await run.code).toBe(4);
  expect(run.err.text).toMatch(/web: someone else scaled it to 0 .*: skep events web/);
});
