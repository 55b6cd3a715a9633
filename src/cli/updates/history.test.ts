/** In-process tests of `skep history`, `diff` and `rollback`. */
import { beforeEach, expect, test } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { eventually } from '../../../test/kit/wait.ts';
import type { Definition } from '../../model/definition.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { endRollout, type Rollout } from '../../model/rollout.ts';
import { encode } from '../../store/core/codec.ts';
import { definitionKey, rolloutKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const { skep, start } = fixture;
const web = 'web' as ProcessGuid;
const desired = () => fixture.api.replica.state.desired.get(web)?.value;
const rollout = () => fixture.api.replica.state.rollouts.get(web)?.value as Rollout;
const end = (): Promise<void> => {
  const value = encode('rollout', endRollout(rollout(), { done: 1, skipped: 0, of: 1 }, Date.now()));
  return fixture.api.seed({ puts: [{ key: rolloutKey(web), value }] });
};

/** Definition 1 has 128 MiB, 2 has 64 and failed, 3 has 256 and runs. */
beforeEach(async () => {
  await fixture.seedLrp('web', 1);
  await fixture.seed({ cells: ['c-1', 'c-2'].map((id) => buildCell(id)) });
  for (const [memory, message] of [
    ['64', 'smaller'],
    ['256', 'larger \u001b[2J'],
  ] as const) {
    expect((await skep(['update', 'web', '-m', memory, '--message', message, '-yd'])).code).toBe(0);
    await end();
  }
  const second = fixture.api.replica.state.definitions.get(web)?.get(2)?.value as Definition;
  const failed = { ...second, failed: { at: 1, text: 'web/0 crashed: exit 3' } };
  await fixture.api.seed({ puts: [{ key: definitionKey(web, 2), value: encode('definition', failed) }] });
});

test('history lists definitions with their state and failure reason', async () => {
  const { code, out } = await skep(['history', 'web']);
  expect(code).toBe(0);
  expect(out).toMatch(/^NUMBER +STATE +RUNS +IMAGE +BY +AGE +MESSAGE +WHY$/m);
  expect(out).toMatch(/^ +3 +current +0 +busybox:latest .* larger \^\[\[2J +-$/m);
  expect(out).toMatch(/^ +2 +failed +0 .* smaller +web\/0 crashed: exit 3$/m);
  expect(out).toMatch(/^ +1 +- +1 /m);
  expect(JSON.parse((await skep(['history', 'web', '-o', 'json'])).out)).toMatchObject([
    { number: 3, isWanted: true },
    { number: 2, failed: { text: 'web/0 crashed: exit 3' } },
    { number: 1, instances: 1 },
  ]);
});

test.each([
  [['web'], 'memory 128 MiB → 256 MiB\n', 'web, from version 1 to 3:\n'],
  [['web', '2'], 'memory 128 MiB → 64 MiB\n', 'web, from version 1 to 2:\n'],
  [['web', '3', '2'], 'memory 64 MiB → 256 MiB\n', 'web, from version 2 to 3:\n'],
  [['web', '1', '1'], '', 'web, from version 1 to 1:\nNo differences.\n'],
])('diff %j compares the selected definitions', async (args, out, err) => {
  expect(await skep(['diff', ...args])).toEqual({ code: 0, out, err });
});

test('diff supports JSON output', async () => {
  expect(JSON.parse((await skep(['diff', 'web', '-o', 'json'])).out)).toEqual({
    guid: 'web',
    from: 1,
    to: 3,
    differences: [{ field: 'memory', before: '128 MiB', after: '256 MiB' }],
  });
});

test('rollback defaults to the latest earlier definition that did not fail', async () => {
  const back = await skep(['rollback', 'web', '-yd']);
  expect(back.err).toMatch(/^Version 1 was created .* ago by /);
  expect([back.code, desired()?.generation, desired()?.memoryMb]).toEqual([0, 1, 128]);
  await end();
  const failed = await skep(['rollback', 'web', '2', '-yd']);
  expect(failed.err).toMatch(/It failed previously: web\/0 crashed: exit 3/);
  expect([failed.code, desired()?.generation]).toEqual([0, 2]);
});

test('rollback during an update aborts it', async () => {
  await skep(['update', 'web', '-m', '32', '-yd']);
  const run = start(['rollback', 'web', '-y']);
  await eventually(() => expect(run.err.text).toMatch(/web is rolling back to version 3/));
  expect(desired()).toMatchObject({ generation: 3, memoryMb: 256 });
  await end();
  expect(await run.code).toBe(0);
});

test.each([
  [
    ['diff', 'web', '9'],
    3,
    /web has no version 9; available: 3, 2, 1\n {2}hint: to list its versions: skep history web/,
  ],
  [
    ['diff', 'web', '1'],
    3,
    /web has no successfully deployed version earlier than version 1\n {2}hint: to list versions: skep history web\n/,
  ],
  [['diff', 'web', 'x'], 2, /NUMBER: "x" is not a whole number/],
  [['history', 'nothing'], 3, /service "nothing" not found/],
  [['rollback', 'web', '9'], 3, /web has no version 9/],
  [['rollback', 'web', '3'], 2, /web is already running version 3/],
  [['rollback', 'we'], 2, /use the full name: web/],
])('rejects %j', async (args, code, said) => {
  const refused = await skep([...args, '-y']);
  expect(refused.err).toMatch(said);
  expect(refused.code).toBe(code);
  expect(desired()?.generation).toBe(3);
});
