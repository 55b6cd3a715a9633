import { expect, test } from 'vitest';
import { AlertWorld, fullDisk, urlOf } from '../../../test/kit/alerts/alert-world.ts';
import { paths } from '../../api/paths.ts';
import { channelsMax } from '../../model/alert.ts';
import { root } from '../../store/core/keys.ts';
import { operations } from '../http/operations.ts';
import { alertProblems } from './problems.ts';
import { targetKey } from './records.ts';

const ops = { params: { name: 'ops' } };
const tested = (world: AlertWorld) => world.done(operations.testAlertChannel(world.context, ops, world.call));
const problemsOf = (world: AlertWorld) => alertProblems(world.context.replica.state).map(({ code }) => code);

test('adding, testing and removing channels requires the admin role', () => {
  const { addAlertChannel, testAlertChannel, removeAlertChannel } = paths;
  expect([addAlertChannel, testAlertChannel, removeAlertChannel].map(({ right }) => right)).toEqual(
    Array(3).fill('admin'),
  );
});

test('keeps the URL and signing key out of records and listings, and leaves only events after removal', async () => {
  const world = await AlertWorld.start();
  const { signingKey = '' } = await world.add('ops');
  await tested(world);
  expect(world.sender.delivered).toMatchObject([
    { target: { url: urlOf('ops'), signingKey }, message: { state: 'test' } },
  ]);
  const dump = await world.done(
    operations.debugState(world.context, { query: { limit: 1_000 } }, world.call),
  );
  expect(dump.rows.map(({ key }) => key)).toContain(`${root}alert/channel/ops`);
  const all = JSON.stringify([world.bbs.store.list(root), await world.list(), dump]);
  expect(all).toContain('ops.test');
  for (const secret of ['s3cret', signingKey]) expect(all).not.toContain(secret);
  await world.done(operations.removeAlertChannel(world.context, ops, world.call));
  expect(world.bbs.store.list(root).filter(({ key }) => key.includes('alert/'))).toEqual([]);
  const events = [...world.context.replica.state.events.values()].map(
    ({ actor, message }) => `${actor} ${message}`,
  );
  expect(events.sort()).toEqual([
    'ann added the webhook channel https://ops.test/...',
    'ann removed the channel',
    'ann tested the channel',
  ]);
  await expect(tested(world)).rejects.toThrow('channel "ops" not found');
});

test('a channel is named after its kind, and the same one is not added twice', async () => {
  const world = await AlertWorld.start();
  const add = async (host: string) => (await world.add(host, { name: undefined })).channel.name;
  expect([await add('one'), await add('two')]).toEqual(['webhook', 'webhook-2']);
  await expect(add('two')).rejects.toThrow('channel webhook-2 already uses this URL');
  await expect(world.add('webhook')).rejects.toThrow('channel webhook already exists');
  for (let n = 2; n < channelsMax; n++) await add(`host${n}`);
  await expect(add('more')).rejects.toThrow('at most 20 channels');
});

test('a replaced channel keeps its signing key and gets no duplicate alerts', async () => {
  const world = await AlertWorld.start();
  const { signingKey } = await world.add('ops');
  world.troubles = [fullDisk()];
  await world.seconds(60);
  expect(await world.add('ops', { url: urlOf('new'), replace: true })).not.toHaveProperty('signingKey');
  await world.seconds(60);
  world.troubles = [];
  await world.seconds(90);
  expect(world.got('new')).toEqual(['resolved disk.full']);
  expect(world.sender.delivered.at(-1)?.target.signingKey).toBe(signingKey);
});

test('reports a failed channel test as a problem until a test passes', async () => {
  const world = await AlertWorld.start();
  await world.add('ops');
  world.sender.behave(urlOf('ops'), { does: 'hang' });
  expect(await tested(world)).toMatchObject({ failure: 'no response within 15 s', server: 's1' });
  expect(problemsOf(world)).toEqual(['alert.channel']);
  world.sender.behave(urlOf('ops'), { does: 'accept' });
  expect(await tested(world)).not.toHaveProperty('failure');
  expect(problemsOf(world)).toEqual([]);
});

test('a URL that cannot be decrypted, as after a restore without the key, makes its channel fail', async () => {
  const world = await AlertWorld.start();
  await world.add('ops');
  world.store({ key: targetKey('ops'), value: '1.0123456789abcdef.AAAA' });
  world.troubles = [fullDisk()];
  await world.seconds(90);
  expect(problemsOf(world)).toEqual(['alert.channel']);
  expect(await world.add('ops', { replace: true })).toHaveProperty('signingKey');
  await world.seconds(5);
  expect(world.got('ops')).toEqual(['firing disk.full']);
});

test('a mute replaces an earlier one for its target, notes unknown targets and can be ended', async () => {
  const world = await AlertWorld.start();
  const mute = (target: string, forMs: number) =>
    world.done(operations.muteAlerts(world.context, { body: { target, forMs } }, world.call));
  const unmute = (target?: string) =>
    world.done(operations.unmuteAlerts(world.context, { query: { target } }, world.call));
  expect((await mute('a', 60_000)).notes).toEqual([]);
  expect((await mute('typo', 60_000)).notes).toHaveLength(1);
  await mute('a', 120_000);
  expect((await world.list()).mutes.map(({ target, at, until }) => [target, until - at])).toEqual([
    ['typo', 60_000],
    ['a', 120_000],
  ]);
  expect((await unmute('typo')).ended).toMatchObject([{ target: 'typo' }]);
  await expect(unmute('typo')).rejects.toThrow('no mute rule found for typo');
  expect((await unmute()).ended).toMatchObject([{ target: 'a' }]);
});

test('rejects filters on a heartbeat, and a CA that is not a certificate', async () => {
  const world = await AlertWorld.start();
  await expect(world.add('ping', { kind: 'heartbeat', severity: 'error' })).rejects.toThrow(
    'alert filters do not apply',
  );
  await expect(world.add('ops', { ca: 'none' })).rejects.toMatchObject({ code: 'InvalidRequest' });
  expect((await world.add('ops', { applications: ['shop'] })).notes).toEqual([
    'application shop does not exist yet',
  ]);
});

test('a second channel with the same URL gets a note', async () => {
  const world = await AlertWorld.start();
  await world.add('ops');
  expect((await world.add('ops', { replace: true })).notes).toEqual([]);
  expect((await world.add('twin', { url: urlOf('ops') })).notes).toEqual([
    'channel ops has the same URL, so you may receive duplicate messages',
  ]);
});
