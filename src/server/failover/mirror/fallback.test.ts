import { describe, expect, test } from 'vitest';
import { databaseSpec, MirrorWorld } from '../../../../test/kit/mirror/mirror-world.ts';
import type { FailoverPair } from '../../../model/volume-failover.ts';
import { protectionOf } from '../../../model/volume-protection.ts';
import { withRetiredSettled } from '../../../rules/mirror-fallback.ts';
import { droppedCopies } from '../../../rules/volume-jobs.ts';
import { incidentsOf } from '../../incidents/incidents.ts';
import { findProblems } from '../../status/problems.ts';
import { mirrorNotes } from '../../volumes/failover-problems.ts';
import { standbyKind } from '../../volumes/standby.ts';

const reason = 'it has additional tablespaces';
const unsupported = { state: 'unsupported', reason } as const;
const spec = databaseSpec('15m');
const kindOf = ({ volume }: MirrorWorld) => protectionOf(volume).kind;

function alertsOf({ app: { context, state } }: MirrorWorld): string[] {
  const [now, health] = [context.clock.now(), { servers: [], statuses: undefined, reason: '' }];
  return incidentsOf(state, findProblems(context, state, health, now), now).map(({ code }) => code);
}

async function fallenBack() {
  const scene = await MirrorWorld.paired();
  const { world, app } = scene;
  const [healthy, follower] = [world.primary, world.followers[0]?.id];
  world.primary = unsupported;
  await app.until(() => kindOf(world) === 'copies');
  return { ...scene, healthy, follower };
}

describe('a database that cannot be mirrored', () => {
  test('gets copies, which the plan and the status explain', async () => {
    const world = await MirrorWorld.begin();
    world.primary = unsupported;
    const { volumes, warnings } = await world.app.plan(spec);
    expect(volumes[0]?.differences).toMatchObject([{ after: expect.stringContaining('at most 15m') }]);
    expect(warnings.join()).toContain(`periodic copies, because it cannot be mirrored: ${reason}`);

    await world.app.up(spec);
    await world.app.pass(20_000);
    expect(protectionOf(world.volume)).toMatchObject({ kind: 'copies', fallbackReason: reason });
    expect(mirrorNotes(world.app.state).join()).toContain(reason);
    expect(alertsOf(world)).not.toContain('volume.fallback');
    expect((await world.app.plan(spec)).hasChanges).toBe(false);
  });

  test('raises an alert if it had a mirror, until the file accepts the copies', async () => {
    const { world, app } = await fallenBack();
    expect(standbyKind.due?.(app.state, world.volume, 0)).toBeDefined();
    expect(alertsOf(world)).toContain('volume.fallback');
    expect(JSON.stringify(await app.call('getVolume', { params: world.params }))).not.toContain('owner');

    await app.up(databaseSpec('{maxLoss: 15m, mirror: false}'));
    expect(alertsOf(world)).not.toContain('volume.fallback');
  });

  test('still reports commits that wait for its former mirror', async () => {
    const { world, app } = await fallenBack();
    world.primary = { ...unsupported, outage: 'commits wait' };
    await app.pass(10_000);
    expect(alertsOf(world)).toContain('volume.blocked');
  });

  test('and that 0.4.0 left unprotected falls back at the next deployment', async () => {
    const { world, app } = await MirrorWorld.paired();
    world.primary = unsupported;
    await world.store({ ...world.volume, mirror: { term: 1, followers: [] } });
    await app.pass(30_000);
    expect([kindOf(world), await world.problems()]).toEqual(['mirror', expect.stringContaining('skep up')]);

    const { volumes, warnings } = await app.plan(spec);
    expect(volumes[0]?.pause).toContain('pauses the containers');
    expect(warnings.join()).toMatch(/tablespaces.*skep unfence.*own replicas.*archive WAL/);
    await app.up(spec);
    await app.until(() => kindOf(world) === 'copies');
  });
});

test.for(['unresponsive', 'stopped', 'lost follower', 'brief cause'] as const)(
  'no fallback: %s',
  async (state) => {
    const { world, app, mirror } = await MirrorWorld.paired();
    const healthy = world.primary;
    if (state === 'lost follower') await world.setHost(mirror, false);
    else world.primary = state === 'brief cause' ? unsupported : { state, reason: 'timed out' };
    await world.request({ kind: 'unpair' });
    await app.pass(6_000);
    if (state === 'brief cause') world.primary = healthy;

    await app.pass(40_000);
    expect(kindOf(world)).toBe('mirror');
  },
);

describe('the last follower', () => {
  test('is deleted only once a newer, intact copy is paired and checked', async () => {
    const { world, app, third, follower } = await fallenBack();
    const copy = { id: 'c', kind: 'standby', cellId: third, epoch: 1, at: app.context.clock.now() } as const;
    const deleted = (set: object, status: object, isInPrimary?: boolean) => {
      const failover = { maxLossMs: 900_000, pair: {} as FailoverPair, isReady: true, ...status };
      const volume = { ...world.volume, failover, sets: [{ ...copy, ...set }] };
      return droppedCopies(volume, withRetiredSettled(volume, isInPrimary)).map(({ id }) => id);
    };

    expect([app.state.volumes.discards.size, deleted({}, {}, true)]).toEqual([0, [follower]]);
    expect([
      ...deleted({ at: 0 }, {}, true),
      ...deleted({ damage: {} }, {}, true),
      ...deleted({}, { isReady: false }, true),
      ...deleted({}, { pair: undefined }, true),
      ...deleted({}, {}, false),
      ...deleted({}, {}),
    ]).toEqual([]);
  });

  test('is offered if the primary is lost before the first copy', async () => {
    const { world, app, home, follower } = await fallenBack();
    await world.setHost(home, false);
    await expect(app.call('removeFailover', { params: world.params })).rejects.toThrow('only current copy');
    await app.pass(90_000);

    expect(world.volume.home).toBe(home);
    expect(await app.call('getTakeover', { params: world.params })).toMatchObject({
      copies: [{ id: follower }],
    });
  });

  test('is sealed and never deleted if the primary lacks its history', async () => {
    const { world, app, follower } = await fallenBack();
    world.primary = { ...unsupported, hasRetiredHistory: false };
    await app.pass(10_000);
    expect(await world.problems()).toContain('may have commits that the database lacks');

    await app.until(() => world.volume.fallback?.retired === undefined);
    expect([world.sealed, app.state.volumes.discards.size]).toEqual([[follower], 0]);
  });
});

describe('the return to a mirror', () => {
  test.for(['up', 'volume failover'])('waits for skep %s', async (command) => {
    const { world, app, healthy, follower } = await fallenBack();
    world.primary = healthy;
    await app.pass(30_000);
    expect(kindOf(world)).toBe('copies');
    expect((await app.plan(spec)).volumes[0]?.differences[0]).toMatchObject({ after: 'mirror' });

    if (command === 'up') await app.up(spec);
    else await app.call('setFailover', { params: world.params, body: { maxLossMs: 900_000 } });
    await app.until(() => world.followers.length > 0);
    expect(world.volume.mirror?.retired?.id).toBe(follower);
    await world.pair();
    expect(await world.problems()).toBe('[]');
  });

  test('is refused if the plan did not show it', async () => {
    const { world, app, healthy } = await fallenBack();
    world.primary = { state: 'unresponsive', reason: 'timed out' };
    const { basis } = await app.plan(spec);
    world.primary = healthy;

    const applying = app.call('applyApplication', { params: { name: 'shop' }, body: { spec, basis } });
    await expect(applying).rejects.toThrow('has changed since the plan');
  });

  test('follows the update that removes the cause', async () => {
    const { world, app } = await MirrorWorld.paired();
    const shared = databaseSpec('15m', { others: 'job: {image: "j:1", volumes: ["data:/d"]}' });
    expect((await app.plan(shared)).warnings.join()).toMatch(/periodic copies.*with write access/);
    await app.up(shared);
    await app.until(() => kindOf(world) === 'copies');

    await app.up(spec);
    await app.pass(30_000);
    expect([kindOf(world), world.followers.length]).toEqual(['mirror', 1]);
  });
});
