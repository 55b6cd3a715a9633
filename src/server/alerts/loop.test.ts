import { expect, test } from 'vitest';
import { AlertWorld, fullDisk, urlOf } from '../../../test/kit/alerts/alert-world.ts';
import { crashedOn, lrp, running, update } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import { type ClusterRecords, clusterRecords } from '../../../test/kit/builders.ts';
import { restoredKey } from '../../store/core/keys.ts';
import { operations } from '../http/operations.ts';
import { put } from '../write.ts';
import { alertProblems } from './problems.ts';
import { alertStateKey, targetKey } from './records.ts';

const both = ['firing disk.full', 'resolved disk.full'];

async function withChannel(): Promise<AlertWorld> {
  const world = await AlertWorld.start();
  await world.add('ops');
  await world.seconds(130);
  return world;
}

test('sends an alert once within a minute, and once more when it resolves', async () => {
  const world = await withChannel();
  world.troubles = [fullDisk()];
  await world.seconds(10);
  expect(world.got('ops')).toEqual([]);
  await world.seconds(50);
  expect(world.messages('ops')).toMatchObject([
    { state: 'firing', subject: 'a:/data', severity: 'error', server: 's1' },
  ]);
  expect((await world.list()).firing).toMatchObject([{ code: 'disk.full', sentTo: ['ops'], waitsFor: [] }]);
  await world.seconds(600);
  world.troubles = [];
  await world.seconds(1_000);
  expect(world.got('ops')).toEqual(both);
  expect(world.context.replica.state.alertState?.value.alerts).toEqual([]);
  const events = [...world.context.replica.state.events.values()].filter(({ type }) => type === 'alert.sent');
  expect(events.map(({ message }) => message)).toEqual([
    'sent: error: a disk full',
    'sent: resolved: a disk full',
  ]);
});

test('only a channel that asks for log lines gets container output', async () => {
  const world = await withChannel();
  await world.add('team', { logLines: true });
  const crashCause = { code: 'exited', status: 3, said: 'reset-token' } as const;
  const text = 'api/0 crashed: exited with status 3; last output: other-token';
  const records = [
    lrp('web', [{ ...crashedOn('a'), crashCause }]),
    lrp('api', [running]),
    update('api', { back: { at: world.clock.now(), problem: { code: 'crashed', text } } }),
  ];
  world.store(...records.flatMap((one) => clusterRecords(one)).map(([key, value]) => ({ key, value })));
  await world.seconds(60);

  expect(world.got('ops')).toEqual(world.got('team'));
  for (const output of ['reset-token', 'other-token']) {
    expect(JSON.stringify(world.messages('team'))).toContain(output);
    expect(JSON.stringify(world.messages('ops'))).not.toContain(output);
  }
});

test('lists an alert as ending once its problem is gone, and does not queue it for new channels', async () => {
  const world = await withChannel();
  world.troubles = [fullDisk()];
  await world.seconds(60);
  expect((await world.list()).firing).toMatchObject([{ isEnding: false }]);
  world.troubles = [];
  await world.seconds(10);
  await world.add('late');
  await world.seconds(10);
  expect((await world.list()).firing).toMatchObject([{ isEnding: true, sentTo: ['ops'], waitsFor: [] }]);
});

test.each(['removed', 'stopped'])('the resolution states that the service was %s', async (how) => {
  const world = await withChannel();
  const store = (records: ClusterRecords) =>
    world.store(...clusterRecords(records).map(([key, value]) => ({ key, value })));
  store(lrp('web', [crashedOn('a')]));
  await world.seconds(60);
  store(lrp('web', [], how === 'removed' ? { removedAt: world.clock.now() } : {}));
  await world.seconds(120);
  expect(world.messages('ops').map(({ state, title }) => [state, title])).toEqual([
    ['firing', expect.stringContaining('web')],
    ['resolved', `web was ${how}`],
  ]);
});

test('writes nothing to the store while healthy, during an unchanged problem or for heartbeats', async () => {
  const world = await withChannel();
  await world.add('ping', { kind: 'heartbeat' });
  const writesIn = async (seconds: number): Promise<number> => {
    const before = world.bbs.store.revision;
    await world.seconds(seconds);
    return world.bbs.store.revision - before;
  };
  await world.seconds(10);
  expect(await writesIn(600)).toBe(0);
  world.troubles = [fullDisk()];
  expect(await writesIn(60)).toBe(2);
  expect(await writesIn(600)).toBe(0);
});

test('a new leader sends the resolution without repeating the alert', async () => {
  const world = await withChannel();
  world.troubles = [fullDisk()];
  await world.seconds(60);
  world.stopServer('s1');
  world.elect('s2');
  await world.seconds(300);
  world.troubles = [];
  await world.seconds(90);
  expect(world.got('ops')).toEqual(both);
  expect(world.messages('ops').map(({ server }) => server)).toEqual(['s1', 's2']);
});

test('a new leader sends pending messages with their original IDs', async () => {
  const world = await withChannel();
  world.sender.behave(urlOf('ops'), { does: 'refuse' });
  world.troubles = [fullDisk()];
  await world.seconds(60);
  world.sender.behave(urlOf('ops'), { does: 'accept' });
  world.elect('s2');
  await world.seconds(10);
  expect(world.got('ops')).toEqual(['firing disk.full']);
  expect(new Set(world.sender.attempts.map(({ message }) => message.id)).size).toBe(1);
});

test('a leader that is cut off right after its write leaves the message to the next one', async () => {
  const world = await withChannel();
  const commit = world.bbs.commit.bind(world.bbs);
  let isCut = false;
  const { replica } = world.context;
  Object.defineProperty(replica, 'staleReason', { get: () => (isCut ? 'the watch was cut off' : '') });
  world.bbs.commit = (...args) => {
    isCut = true;
    return commit(...args);
  };
  world.troubles = [fullDisk()];
  await world.clock.advanceUntil(() => isCut, 60_000);
  await world.seconds(5);
  world.elect('s2');
  await world.seconds(10);
  expect(world.messages('ops').map(({ server }) => server)).toEqual(['s2']);
});

test('a new leader resolves nothing until the cells have had time to report', async () => {
  const world = await withChannel();
  world.troubles = [fullDisk()];
  await world.seconds(60);
  world.elect('s2');
  world.troubles = [];
  await world.seconds(100);
  world.troubles = [fullDisk()];
  await world.seconds(600);
  expect(world.got('ops')).toEqual(['firing disk.full']);
});

test.each([-1, 1])('a clock that jumps by %i years changes nothing', async (years) => {
  const world = await withChannel();
  const jump = async (expected: string[]): Promise<void> => {
    await world.seconds(6);
    world.clock.set(years * 365 * 86_400_000);
    await world.seconds(6);
    expect(world.got('ops')).toEqual(expected);
    await world.seconds(60);
  };
  world.troubles = [fullDisk()];
  await jump([]);
  world.troubles = [];
  await jump(['firing disk.full']);
  expect(world.got('ops')).toEqual(both);
});

test.each(['hang', 'refuse', 'redirect'] as const)(
  'a failing channel (%s) does not delay the others, is reported to them and gets the alert on recovery',
  async (does) => {
    const world = await withChannel();
    await world.add('dead');
    world.sender.behave(urlOf('dead'), { does });
    world.troubles = [fullDisk()];
    await world.seconds(30);
    expect(world.got('ops')).toEqual(['firing disk.full']);
    await world.seconds(900);
    expect(world.messages('ops').slice(1)).toMatchObject([{ code: 'alert.channel', subject: 'dead' }]);
    expect((await world.list()).channels).toMatchObject([
      { health: 'failing', waiting: 1 },
      { health: 'ok' },
    ]);
    expect(world.sender.attempts.length).toBeLessThan(20);
    world.sender.behave(urlOf('dead'), { does: 'accept' });
    await world.seconds(240);
    expect(world.got('dead')).toEqual(['firing disk.full']);
    expect(world.got('ops').slice(2)).toEqual(['resolved alert.channel']);
  },
);

test('honours Retry-After, and does not mark a channel as failing after one failure', async () => {
  const world = await withChannel();
  await world.done(operations.testAlertChannel(world.context, { params: { name: 'ops' } }, world.call));
  world.sender.behave(urlOf('ops'), { does: 'refuse', retryAfterMs: 200_000 });
  world.troubles = [fullDisk()];
  await world.seconds(200);
  expect(world.sender.attempts).toHaveLength(2);
  expect((await world.list()).channels).toMatchObject([{ health: 'ok', waiting: 1 }]);
});

test('a channel that has never worked fails with its first message', async () => {
  const world = await withChannel();
  world.sender.behave(urlOf('ops'), { does: 'refuse', retryAfterMs: 200_000 });
  world.troubles = [fullDisk()];
  await world.seconds(60);
  expect((await world.list()).channels).toMatchObject([{ health: 'failing' }]);
});

test('reports a channel that the leader cannot decrypt before any alert, until the key is available', async () => {
  const world = await withChannel();
  await world.done(operations.testAlertChannel(world.context, { params: { name: 'ops' } }, world.call));
  const value = world.bbs.store.get(targetKey('ops'))?.value ?? '';
  world.store({ key: targetKey('ops'), value: '1.0123456789abcdef.AAAA' });
  world.elect('s2');
  await world.seconds(10);
  expect((await world.list()).channels).toMatchObject([{ health: 'failing' }]);
  expect(alertProblems(world.context.replica.state)).toMatchObject([
    { code: 'alert.channel', hint: 'skep alert add URL --name ops --replace' },
  ]);
  const { revision } = world.bbs.store;
  await world.seconds(5);
  expect(world.bbs.store.revision).toBe(revision);
  world.store({ key: targetKey('ops'), value });
  world.elect('s1');
  await world.seconds(10);
  expect((await world.list()).channels).toMatchObject([{ health: 'ok' }]);
});

test('notifies every channel once after a restore, since alert state was lost', async () => {
  const world = await withChannel();
  await world.add('pager', { severity: 'error', applications: ['shop'] });
  const at = world.clock.now();
  world.store(put(restoredKey, { v: 1, from: 'backup', at, asOf: 0, revision: 1, keepUntil: at }));
  await world.seconds(30);
  expect(world.messages('ops')).toMatchObject([
    { text: expect.stringContaining('will not be marked as resolved') },
  ]);
  world.elect('s2');
  await world.seconds(3_700);
  expect([world.got('ops'), world.got('pager')]).toEqual(Array(2).fill(['firing store.restored']));
  expect((await world.list()).firing).toEqual([]);
});

test('a channel that was down throughout a problem gets only the resolution', async () => {
  const world = await withChannel();
  world.sender.behave(urlOf('ops'), { does: 'refuse' });
  world.troubles = [fullDisk()];
  await world.seconds(30);
  world.troubles = [];
  await world.seconds(5);
  world.sender.behave(urlOf('ops'), { does: 'accept' });
  await world.seconds(300);
  expect(world.got('ops')).toEqual(['resolved disk.full']);
});

test('combines 100 simultaneous problems into one alert and one resolution', async () => {
  const world = await withChannel();
  world.troubles = Array.from({ length: 100 }, (_, n) => fullDisk(`/d${n}`));
  await world.seconds(600);
  world.troubles = [];
  await world.seconds(600);
  expect(world.got('ops')).toEqual(['firing alert.many', 'resolved alert.many']);
  expect(world.messages('ops')[0]).toMatchObject({
    title: '100 problems',
    more: 80,
    affected: { length: 20 },
  });
});

test('limits a stream of problems to ten messages, then one a minute, without omitting any', async () => {
  const world = await withChannel();
  for (let n = 0; n < 96; n++) {
    world.troubles = [...world.troubles, fullDisk(`/d${n}`)];
    await world.seconds(5);
  }
  await world.seconds(120);
  const messages = world.messages('ops');
  expect(messages.length).toBeLessThanOrEqual(10 + 10);
  const counts = messages.map(({ code, title }) => (code === 'alert.many' ? Number.parseInt(title, 10) : 1));
  expect(counts.reduce((sum, count) => sum + count)).toBe(96);
});

test('suppresses an alert until its mute expires', async () => {
  const world = await withChannel();
  await world.done(
    operations.muteAlerts(world.context, { body: { target: 'a', forMs: 600_000 } }, world.call),
  );
  world.troubles = [fullDisk()];
  await world.seconds(590);
  expect(world.got('ops')).toEqual([]);
  expect((await world.list()).firing).toMatchObject([{ isMuted: true, sentTo: [] }]);
  await world.seconds(20);
  expect(world.got('ops')).toEqual(['firing disk.full']);
  expect((await world.list()).mutes).toEqual([]);
});

test('calls a heartbeat every minute, sends it no alerts and stops without quorum', async () => {
  const world = await AlertWorld.start();
  await world.add('ping', { kind: 'heartbeat' });
  world.troubles = [fullDisk()];
  await world.seconds(600);
  const times = world.sender.delivered.map(({ at }) => at);
  const gaps = times.slice(1).map((at, n) => at - (times[n] ?? 0));
  expect(gaps.length).toBeGreaterThanOrEqual(9);
  expect(gaps.filter((ms) => ms < 55_000 || ms > 61_000)).toEqual([]);
  world.bbs.setAvailable(false);
  await world.seconds(600);
  expect(world.sender.attempts).toHaveLength(times.length);
  world.bbs.setAvailable(true);
  await world.seconds(20);
  expect(world.sender.attempts).toHaveLength(times.length + 1);
});

test('a corrupt alert state record does not silence alerts', async () => {
  const world = await withChannel();
  world.store({ key: alertStateKey, value: '{' });
  world.troubles = [fullDisk()];
  await world.seconds(60);
  expect(world.got('ops')).toContain('firing disk.full');
});
