/**
 * Replays one scenario with a crash at every point: the leader dies after each write in turn, or an agent after each
 * engine call, before seeing the result. The cluster must converge, with each index running once and nothing left over.
 */
import { expect, test } from 'vitest';
import type { ProcessGuid } from '../../src/model/ids.ts';
import { operations } from '../../src/server/http/operations.ts';
import { situation } from './liveness.ts';
import { call, drain, Scenario } from './scenario.ts';

/** Starts four instances, scales down and drains a cell, all through a follower. */
async function tell(scenario: Scenario): Promise<void> {
  const { leader } = scenario;
  const asked = scenario.cluster.servers.find((one) => one !== leader) ?? leader;
  await scenario.want(4, 'web', asked);
  await scenario.advance(1_500);
  const api = asked.running?.api;
  if (api === undefined) throw new Error('no server to ask');
  const params = { guid: 'lrp1' as ProcessGuid };
  await scenario.asked(operations.updateLrp(api, { params, query: {}, body: { instances: 3 } }, call));
  await scenario.advance(1_500);
  await drain(scenario, 'c1', {}, asked);
  await scenario.advance(5_000);
}

/** Restarts whatever died, and asserts that the cluster converges. */
async function settle(scenario: Scenario): Promise<void> {
  for (const server of scenario.cluster.servers) server.start();
  for (const host of scenario.cluster.hosts) host.startAgent();
  const [asked] = scenario.cluster.servers;
  const api = asked?.running?.api;
  if (api === undefined) throw new Error('no server to ask');
  await scenario.until(
    () => scenario.leads && scenario.running.length === 3 && scenario.holding('c1') === 0,
    90_000,
  );
  await scenario.asked(operations.undrainCell(api, { params: { id: scenario.host('c1').cellId } }, call));
  const isWell = (): boolean => situation(scenario.cluster).problems.length === 0;
  await scenario.until(isWell, 90_000);
  const runs = scenario.cluster.hosts.flatMap(({ engine }) => engine.running());
  expect(runs.map(({ spec }) => spec.identity.index).sort((a, b) => a - b)).toEqual([0, 1, 2]);
}

const open = (): Promise<Scenario> => Scenario.open({ servers: 2, cells: 3 });

test('converges whichever write the leader dies after', async () => {
  const calm = await open();
  const { leader } = calm;
  const before = leader.writes;
  await tell(calm);
  const writes = leader.writes - before;
  expect(writes).toBeGreaterThan(10);
  await settle(calm);
  for (let count = 1; count <= writes; count++) {
    const scenario = await open();
    const first = scenario.leader;
    const { running } = first;
    first.dieAfterWrites(count);
    await tell(scenario);
    first.dieAfterWrites(Number.POSITIVE_INFINITY);
    expect(first.running === running, `write ${count} of ${writes} did not kill it`).toBe(false);
    await settle(scenario);
  }
});

test('converges whichever engine call an agent dies after', async () => {
  for (const cellId of ['c1', 'c2']) {
    let hasDied = true;
    for (let count = 1; hasDied; count++) {
      const scenario = await open();
      const host = scenario.host(cellId);
      const { agent } = host;
      host.dieAfterEngineCalls(count);
      const restart = (): void => host.startAgent();
      // Restart a dead agent every three seconds. Otherwise draining its host would never finish.
      const revive = (): void => {
        if (host.agent === undefined) restart();
        scenario.after(3_000, revive);
      };
      revive();
      await tell(scenario);
      hasDied = host.agent !== agent;
      if (count === 1) expect(hasDied).toBe(true);
      host.dieAfterEngineCalls(Number.POSITIVE_INFINITY);
      await settle(scenario);
    }
  }
});

test('a crashing instance with sidecars recovers whichever engine call its agent dies after', async () => {
  const small = { image: 'web', memoryMb: 10, diskMb: 10 };
  const sidecars = [
    { ...small, name: 'vpn' },
    { ...small, name: 'proxy', after: 'started' },
  ];
  let hasDied = true;
  for (let count = 1; hasDied; count++) {
    const scenario = await Scenario.open({ servers: 1, cells: 1 });
    const host = scenario.host('c1');
    const { agent, engine } = host;
    const revive = (): void => {
      if (host.agent === undefined) host.startAgent();
      scenario.after(1_000, revive);
    };
    revive();
    host.dieAfterEngineCalls(count);
    await scenario.want(1, 'web', scenario.leader, { sidecars });
    await scenario.until(() => scenario.running.length === 1, 60_000);
    engine.exit(engine.running()[0]?.id ?? '', 1);
    await scenario.until(() => scenario.running[0]?.crashCount === 1, 90_000);
    hasDied = host.agent !== agent;
    if (count === 1) expect(hasDied).toBe(true);
    host.dieAfterEngineCalls(Number.POSITIVE_INFINITY);
    await scenario.until(() => situation(scenario.cluster).problems.length === 0, 90_000);
    expect(engine.running().map(({ spec }) => spec.identity.sidecar)).toEqual(['vpn', undefined, 'proxy']);
  }
});
