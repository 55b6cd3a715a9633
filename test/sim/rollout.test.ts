/**
 * Restarts and updates survive a leader failover after any write. Every index keeps a serving instance throughout, and
 * the cluster converges.
 */
import { expect, test } from 'vitest';
import type { ProcessGuid } from '../../src/model/ids.ts';
import { operations } from '../../src/server/http/operations.ts';
import { situation } from './liveness.ts';
import { call, Scenario } from './scenario.ts';
import type { SimServer } from './server.ts';

const guid = 'lrp1' as ProcessGuid;
const count = 2;
const limits = { atOnce: 1, timeoutMs: 300_000 };

type Ask = (api: NonNullable<SimServer['running']>['api']) => Promise<unknown>;

const updateTo = (image: string): Ask => {
  const request = { message: '', takeOver: false, steadyMs: 1_000, watchMs: 3_000, stopFirst: false };
  const body = { change: { image }, ...limits, ...request };
  return (api) => operations.startUpdate(api, { params: { guid }, body }, call);
};

async function begin(ask: Ask): Promise<{ scene: Scenario; old: ReadonlySet<string | undefined> }> {
  const scene = await Scenario.open({ servers: 2, cells: 2 });
  await scene.run(count);
  const old = new Set(scene.running.map(({ instanceGuid }) => instanceGuid));
  const asked = scene.cluster.servers.find((one) => one !== scene.leader) ?? scene.leader;
  const api = asked.running?.api;
  if (api === undefined) throw new Error('no server to ask');
  await scene.asked(ask(api));
  return { scene, old };
}

const serving = (scenario: Scenario): number =>
  new Set(scenario.records.filter(({ routable }) => routable).map(({ index }) => index)).size;

/** Waits for the rollout to end. Returns the number of old instances still running. */
async function end(scenario: Scenario, old: ReadonlySet<string | undefined>): Promise<number> {
  let least = count;
  await scenario.until(() => {
    least = Math.min(least, serving(scenario));
    return scenario.cluster.checker.rollouts.size === 0;
  }, 120_000);
  expect(least).toBe(count);
  await scenario.until(() => situation(scenario.cluster).problems.length === 0, 90_000);
  return scenario.running.filter(({ instanceGuid }) => old.has(instanceGuid)).length;
}

test.each<[string, number, Ask]>([
  ['a restart', 0, (api) => operations.restart(api, { body: { lrps: [{ guid }], ...limits } }, call)],
  ['an update', 0, updateTo('stubborn')],
  ['an update whose image cannot be pulled', count, updateTo('missing')],
])('%s ends without downtime whichever write the leader dies after', async (_, kept, ask) => {
  const calm = await begin(ask);
  const { leader } = calm.scene;
  const before = leader.writes;
  expect(await end(calm.scene, calm.old)).toBe(kept);
  const writes = leader.writes - before;
  expect(writes).toBeGreaterThan(4);
  for (let write = 1; write <= writes; write++) {
    const { scene, old } = await begin(ask);
    const first = scene.leader;
    first.dieAfterWrites(write);
    scene.after(20_000, () => {
      first.dieAfterWrites(Number.POSITIVE_INFINITY);
      first.start();
    });
    expect(await end(scene, old)).toBe(kept);
  }
});
