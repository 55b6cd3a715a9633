/** Tests what `skep up` reports when a deployment fails. There is no leader, so each test ends the deployment itself. */
import { expect, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { eventually } from '../../../test/kit/wait.ts';
import type { Step } from '../../model/application-record.ts';
import { endRollout, type RolloutProblem, rolloutSchema } from '../../model/rollout.ts';
import { encode } from '../../store/core/codec.ts';
import { applicationKey, rolloutKey } from '../../store/core/keys.ts';

const fixture = cliFixture();

const startedUpdate = () =>
  rolloutSchema.parse({
    v: 1,
    guid: 'shop_web',
    id: 'r1',
    kind: 'update',
    by: 'admin',
    at: 1,
    atOnce: 1,
    timeoutMs: 300_000,
    turns: [],
    change: { from: 2, to: 3, steadyMs: 10_000, watchMs: 60_000, stopFirst: false },
  });

async function seedEndedUpdate(problem?: RolloutProblem): Promise<void> {
  const ended = endRollout(startedUpdate(), { done: 1, skipped: 0, of: 1 }, 2, problem);
  await fixture.api.seed({ puts: [{ key: rolloutKey(ended.guid), value: encode('rollout', ended) }] });
}

async function failDeployment(action: 'create' | 'update', more: Partial<Step> = {}): Promise<void> {
  const record = fixture.api.replica.state.applications.get('shop')!.value;
  const steps = record.apply.steps.map((step) => ({ ...step, action, state: 'failed' as const, ...more }));
  const value = encode('application', { ...record, apply: { ...record.apply, steps, endedAt: 2 } });
  await fixture.api.seed({ puts: [{ key: applicationKey('shop'), value }] });
}

async function startDeployment() {
  await fixture.seed({ cells: [knowingCell('c-1')] });
  const run = fixture.start(['up', '-f', '-', 'shop', '--yes']);
  run.stdin.type('services: { web: { image: "web:1", restart: always } }');
  run.stdin.type(undefined);
  await eventually(() => expect(fixture.api.replica.state.applications.has('shop')).toBe(true));

  await fixture.seed({ desired: [buildDesired({ guid: 'shop_web', domain: 'shop' })] });
  return run;
}

// `--previous` only searches the instance's current host, and a failed replacement usually ran on another.
test.each([
  ['update', "'skep logs shop_web --definition 3'"],
  ['create', "'skep logs shop_web'"],
] as const)('after a failed %s, suggests %s', async (action, hint) => {
  const run = await startDeployment();
  if (action === 'update') await seedEndedUpdate({ code: 'crashed', text: 'exit 3' });
  await failDeployment(action);

  expect(await run.code).toBe(1);
  expect(run.err.text).toContain(hint);
});

test.each([
  ['a paused update that has since finished', 'its update is paused: unhealthy', 3, true],
  ['a paused update that another one replaced', 'its update is paused: unhealthy', 2, false],
  ['another failure', 'it did not become healthy', 3, false],
])('after %s, says whether the service has recovered', async (_name, text, definition, hasRecovered) => {
  const run = await startDeployment();
  await seedEndedUpdate();
  await failDeployment('update', { text, definition });

  expect(await run.code).toBe(1);
  expect(run.err.text.includes("run 'skep up' again")).toBe(hasRecovered);
  expect(run.err.text.includes('skep why')).toBe(!hasRecovered);
});
