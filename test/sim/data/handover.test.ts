/** Docker is down on a home whose agent is up. The write checker fails any test that loses a write without consent. */
import { describe, expect, test } from 'vitest';
import { incidentsOf } from '../../../src/server/incidents/incidents.ts';
import { findProblems } from '../../../src/server/status/problems.ts';
import { blockedPairOf } from '../../../src/store/core/failover.ts';
import type { SimHost } from '../host.ts';
import { openChain } from './chain.ts';
import { runSkep } from './shop-cli.ts';
import { service } from './shop-file.ts';

async function withoutDocker({ survive = false } = {}) {
  const chain = await openChain([service('web', {})]);
  const { shop } = chain;
  const home = shop.host(shop.instance('web')?.cellId);
  await chain.place(home.name, home.name);
  await shop.settle();
  const volume = () => shop.volume('shop/data') ?? expect.unreachable();
  const standby = shop.host(volume().failover?.pair?.standby.cellId);

  home.engine.fault('down');
  if (!survive) for (const { id } of home.engine.running()) home.engine.exit(id, 137);

  const runsOn = ({ name }: SimHost) =>
    shop.instance('db')?.cellId === name && shop.instance('db')?.state === 'RUNNING';
  return {
    ...chain,
    home,
    standby,
    volume,
    stage: shop.stage,
    untilOn: (host: SimHost) => shop.stage.until(() => runsOn(host), 300_000),
    problems: async () => (await shop.problemsOf('shop/data')).join('\n'),
  };
}

function restartAgent(host: SimHost): void {
  host.killAgent();
  host.startAgent();
}

describe('if no process remains', () => {
  test('the application moves after two minutes, with every write', async () => {
    const { shop, stage, home, standby, homes, problems, expectOrderedRestart } = await withoutDocker();
    const since = stage.now;
    await stage.advance(110_000);
    expect(await problems()).toMatch(/^Docker is down on its host .*may not be running/);
    expect((await runSkep(shop, `volume move shop/data ${standby.name}`)).err).toContain(
      'Docker is not responding',
    );
    expect((await runSkep(shop, 'volume takeover shop/data --yes')).err).toContain('has not been down for');
    expect(homes()).toEqual([home.name, home.name]);

    await expectOrderedRestart(since);
    expect(homes()).toEqual([standby.name, standby.name]);
    expect(shop.instance('web')).toMatchObject({
      state: 'RUNNING',
      cellId: expect.not.stringMatching(home.name),
    });

    home.engine.fault('none');
    await stage.advance(30_000);
    expect([home.engine.running(), home.failover.fenced]).toEqual([[], []]);
  });

  test.for(['the leader and the agent restart', 'Docker returns'])(
    'the move finishes if %s',
    async (fault) => {
      const { stage, home, volume, homes, expectOrderedRestart } = await withoutDocker();
      const since = stage.now;
      await stage.until(() => blockedPairOf(volume()) !== undefined, 200_000);

      if (fault === 'Docker returns') home.engine.fault('none');
      else {
        stage.cluster.servers.find(({ isLeading }) => isLeading)?.kill();
        restartAgent(home);
      }
      await expectOrderedRestart(since);
      expect(homes(), volume().ended?.['move']?.text).not.toContain(home.name);
    },
  );

  test('a drained host keeps its volumes', async () => {
    const { shop, stage, home, homes } = await withoutDocker();
    await shop.ask('drainCell', { params: { id: home.name }, body: { anyway: true } });
    await stage.advance(160_000);
    expect([homes(), home.failover.hasEverFenced]).toEqual([[home.name, home.name], false]);
  });

  test('without a standby host, the instance no longer counts as running, and resumes with Docker', async () => {
    const { shop, stage, home, standby, problems, untilOn } = await withoutDocker();
    standby.lose();
    await stage.advance(150_000);
    expect(await problems()).toContain(`cannot move: host ${standby.name} is down`);
    expect(shop.instance('db')?.state).toBe('UNCLAIMED');

    home.engine.fault('none');
    await untilOn(home);
    await stage.advance(5_000);
    expect(home.failover.fenced).toEqual([]);
  });
});

test('surviving processes raise an alert, and a manual takeover fences them for good', async () => {
  const { shop, stage, home, standby, homes, untilOn } = await withoutDocker({ survive: true });
  await stage.advance(150_000);
  expect([homes(), home.failover.hasEverFenced]).toEqual([[home.name, home.name], false]);

  expect((await shop.ask('status', {})).verdict?.items[0]?.text).toContain('shop cannot fail over');
  const found = findProblems(
    shop.api,
    shop.state,
    { servers: [], statuses: undefined, reason: '' },
    stage.now,
  );
  expect(found.map(({ code }) => code)).not.toContain('volume.separated');
  const alert = incidentsOf(shop.state, found, stage.now).find(({ code }) => code === 'engine.down');
  expect(JSON.stringify(alert)).toMatch(/may still be running.*restart Docker.*skep volume takeover/);

  shop.writes.agreeToLeave('db');
  const { code, out, err } = await runSkep(shop, 'volume takeover shop/data --yes');
  expect([code, out + err]).toEqual([0, expect.stringContaining('fences the containers')]);
  expect(home.failover.fenced).toHaveLength(1);
  await untilOn(standby);

  restartAgent(home);
  home.failover.isLiftRequested = true;
  await stage.advance(40_000);
  expect(home.failover.fenced).toHaveLength(1);

  home.engine.fault('none');
  await stage.advance(40_000);
  expect(home.engine.running().map(({ spec }) => spec.identity.guid)).toEqual(['shop_app']);
});
