/**
 * Crashes between every two writes: one story of a cluster is told again and again, and each time the leader dies
 * after another one of its writes, or an agent after another one of its engine's deeds, before it hears of it. In
 * the end everything is as wanted, each index runs exactly once, and nothing is left over.
 */
import { expect, test } from 'vitest';
import type { ProcessGuid } from '../../src/model/ids.ts';
import { operations } from '../../src/server/http/operations.ts';
import { situation } from './liveness.ts';
import { call, drain, Scenario } from './scenario.ts';

/** Four instances are wanted, scaled down, and one cell is drained; asked of a server that is not the leader. */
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

/** What died comes back; then everything must be as wanted. */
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

test('the leader dies after each of its writes in turn', async () => {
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

test('an agent dies after each deed of its engine in turn', async () => {
  for (const cellId of ['c1', 'c2']) {
    let hasDied = true;
    for (let count = 1; hasDied; count++) {
      const scenario = await open();
      const host = scenario.host(cellId);
      const { agent } = host;
      host.dieAfterEngineCalls(count);
      const restart = (): void => host.startAgent();
      // A host brings its agent up again after three seconds; without, a drain of it would wait for ever.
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

test('an agent dies after each call of its engine, while an instance with sidecars starts and crashes', async () => {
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
