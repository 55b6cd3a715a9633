/** `skep restart` sends a request and watches its progress. The tests simulate the brain. */
import { expect, test } from 'vitest';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { eventually } from '../../../test/kit/wait.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { endRollout, type Rollout, type RolloutProblem } from '../../model/rollout.ts';
import { encode } from '../../store/core/codec.ts';
import { rolloutKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const rollout = (guid = 'web'): Rollout | undefined =>
  fixture.api.replica.state.rollouts.get(guid as ProcessGuid)?.value;

/** Waits for the requested restart to be stored and returns it. */
async function begun(guid = 'web'): Promise<Rollout> {
  await eventually(() => expect(rollout(guid)).toBeDefined());
  return rollout(guid) as Rollout;
}

const put = (value: Rollout): Promise<void> =>
  fixture.api.seed({ puts: [{ key: rolloutKey(value.guid), value: encode('rollout', value) }] });

const end = (value: Rollout, done: number, of: number, problem?: RolloutProblem): Promise<void> =>
  put(endRollout(value, { done, skipped: 0, of }, Date.now(), problem));

test('shows progress until the restart finishes', async () => {
  await fixture.seedLrp('web', 2);
  const run = fixture.start(['restart', 'web', '--max-parallel', '2', '--ready-within', '90s']);
  const asked = await begun();
  expect(asked).toMatchObject({ kind: 'restart', atOnce: 2, timeoutMs: 90_000, turns: [] });
  expect(asked).not.toHaveProperty('indexes');
  await put({ ...asked, turns: [{ index: 0, since: 1 }] });
  await eventually(() => expect(run.err.text).toContain('web/0 is being replaced'));
  await end(asked, 2, 2);
  expect(await run.code).toBe(0);
  expect(run.out.text).toBe('web: 2 of 2 replaced\n');
});

test('deduplicates instances and restarts LRPs in sequence', async () => {
  await fixture.seedLrp('web', 3);
  await fixture.seedLrp('db', 1);
  const run = fixture.start(['restart', 'web/2', 'web/0', 'web/2', 'db', 'db/0', '-o', 'json']);
  const [web, db] = [await begun(), await begun('db')];
  expect([web.indexes, db.indexes, db.after]).toEqual([[2, 0], undefined, { guid: 'web', id: web.id }]);
  await end(web, 2, 2);
  await end(db, 1, 1);
  expect(await run.code).toBe(0);
  expect(run.out.text).toContain('"guid": "web",\n  "wanted": 2,\n  "replaced": 2,\n  "skipped": 0');
  expect(run.out.text).toContain('"guid": "db"');
});

test.each([
  ['crashed', 1],
  ['late', 6],
  ['no-place', 5],
])('a restart stopped by problem %s exits %i', async (code, status) => {
  await fixture.seedLrp('web', 2);
  const run = fixture.start(['restart', 'web']);
  await end(await begun(), 0, 2, { code, index: 0, text: 'the replacement of web/0 \u001b[31mcrashed' });
  expect(await run.code).toBe(status);
  expect(run.err.text).toContain('crashed: skep events web\n');
  expect(run.err.text).not.toContain('\u001b[31m');
  expect(run.err.text).toContain('web: 0 of 2 instances replaced; the rest are unchanged');
});

test('restarting a stopped LRP suggests skep start', async () => {
  await fixture.seedLrp('web', 0);
  const run = fixture.start(['restart', 'web']);
  await end(await begun(), 0, 0);
  expect(await run.code).toBe(0);
  expect(run.err.text).toContain('skep start web');
});

test('Ctrl-C stops only the command and shows how to cancel the restart', async () => {
  await fixture.seedLrp('web', 2);
  const run = fixture.start(['restart', 'web']);
  await put({ ...(await begun()), turns: [{ index: 0, since: 1 }] });
  await eventually(() => expect(run.err.text).toContain('web/0 is being replaced'));
  run.signal('SIGINT');
  expect(await run.code).toBe(130);
  expect(run.err.text).toContain('the restart continues: skep ps -w web\nTo cancel it: skep cancel web');
  expect(rollout()?.ended).toBeUndefined();
  const stopped = await fixture.skep(['cancel', 'web']);
  expect(stopped).toMatchObject({
    code: 0,
    err: 'Cancelled the restart of web: 0 of 2 instances replaced.\n',
  });
  expect(rollout()?.ended?.problem?.code).toBe('stopped');
});

test.each([
  [['web', 'web/7'], 3, 'valid indexes: 0 to 1'],
  [['web/7'], 3, 'valid indexes: 0 to 1'],
  [['web', 'nothing'], 3, 'nothing'],
])('rejects %j without starting a restart', async (names, code, said) => {
  await fixture.seedLrp('web', 2);
  const refused = await fixture.skep(['restart', ...names]);
  expect(refused).toMatchObject({ code, err: expect.stringContaining(said) as string });
  expect(rollout()).toBeUndefined();
});

test('rejects a second restart and describes the one in progress', async () => {
  await fixture.seedLrp('web', 2);
  const first = fixture.start(['restart', 'web']);
  const asked = await begun();
  const second = await fixture.skep(['restart', 'web/1']);
  expect(second.code).toBe(4);
  expect(second.err).toMatch(/a restart of "web" by .* is in progress: 0 of 2[\s\S]*skep cancel web/);
  await end(asked, 2, 2);
  expect(await first.code).toBe(0);
});
