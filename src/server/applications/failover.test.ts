import { expect, test } from 'vitest';
import { ApplicationWorld } from '../../../test/kit/applications/application-world.ts';
import { lineOf, specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { buildVolume } from '../../../test/kit/volumes/volume-play.ts';
import type { CellId } from '../../model/ids.ts';
import { withFailover } from '../../rules/failover-setting.ts';
import { rankCells } from '../../rules/standby.ts';
import { encode } from '../../store/core/codec.ts';
import { volumeKey } from '../../store/core/keys.ts';
import { companionHosts } from '../../store/core/recovery-groups.ts';

const file = ({ top = 'failover: 15m', db = '', data = '', logs = '' } = {}): string => `
x-skep: {${top}}
services:
  db: {image: "db:1", restart: always, volumes: ["data:/data", "logs:/logs", "/srv/conf:/conf"], ${db}}
volumes:
  data: {${data}}
  logs: {${logs}}
`;
const spec = (parts?: Parameters<typeof file>[0]) => specOf(translated(file(parts)));

async function cluster(servers = 3) {
  const world = await ApplicationWorld.begin();
  await world.setCell('a', true, {
    hostMounts: { writable: ['/srv'], readOnly: [], sockets: [], own: [], allowDockerSocket: false },
  });
  await world.addServers(servers);
  return world;
}

test.each([
  ['1h30m', { maxLossMs: 5_400_000 }],
  ['{maxLoss: 3m, mirror: false}', { maxLossMs: 180_000, mirror: false }],
  ['15min', { maxLossMs: 900_000 }],
  ['{maxLoss: 1 hour, mirror: true}', { maxLossMs: 3_600_000, mirror: true }],
  ['{maxLoss: 3m, mirror: "false"}', { maxLossMs: 180_000, mirror: false }],
  ['lossless', { maxLossMs: 0 }],
  ['off', false],
  ['false', false],
])('reads failover: %s', (value, setting) => {
  expect(spec({ top: `failover: ${value}` }).failover).toEqual(setting);
});

test.each([
  ['15', 'must be a duration such as 15m'],
  ['true', 'must be a duration such as 15m'],
  ['0s', 'at least 3m'],
  ['{maxLoss: lossless, mirror: false}', 'cannot be lossless without a mirror'],
  ['30s', 'at least 3m'],
  ['{maxLoss: 1m}', 'at least 3m'],
  ['{maxLoss: 15m, mirror: maybe}', 'true or false'],
  ['{maxLoss: lossless, mirror: "false"}', 'cannot be lossless'],
  ['15m, mirror: false', 'belongs inside failover'],
  ['3 months', 'must be a duration'],
])('rejects failover: %s', (value, reason) => {
  const { spec, findings } = translated(file({ top: `failover: ${value}` }));
  expect([spec, findings.map(lineOf).join()]).toEqual([undefined, expect.stringContaining(reason)]);
});

test('points to the right place for a failover setting in a service or included file', () => {
  expect(
    translated(file({ db: 'x-skep: {failover: 15m}' }))
      .findings.map(lineOf)
      .join(),
  ).toContain("the top-level x-skep or a volume's x-skep");

  const { spec, findings } = translated({ 'compose.yml': 'include: [db.yaml]', 'db.yaml': file() });
  expect(spec).toBeDefined();
  expect(findings.map(lineOf).join()).toMatch(
    /2 warning x-skep.failover: .*ignored in an included file.*compose.yml/,
  );
});

test('the plan states the loss, the costs and the limits', async () => {
  const { volumes, warnings } = await (await cluster()).plan(spec({ logs: 'x-skep: {failover: 1h}' }));

  expect(volumes).toMatchObject(
    ['15m', '1h'].map((limit) => ({
      differences: [{ field: 'failover', after: expect.stringContaining(limit) }],
      failover: expect.stringContaining('disk space'),
      pause: expect.stringContaining('pauses the containers'),
    })),
  );
  expect(warnings.join()).toMatch(/skep unfence.*db cannot fail over.*bind mount \/srv\/conf/);
});

test.each([
  [{ db: 'network_mode: host' }, 'uses host networking'],
  [{ logs: 'x-skep: {failover: off}' }, 'mounted together with logs'],
  [{ logs: 'driver_opts: {type: nfs, o: addr=nas, device: ":/logs"}' }, 'external volume'],
  [{ data: 'x-skep: {failover: 5m, standby: false}' }, 'standby copy is disabled'],
  [{ data: 'x-skep: {failover: 5m}', db: 'deploy: {mode: global}' }, 'runs on every host'],
])('the plan rejects %j', async (parts, reason) => {
  await expect((await cluster()).plan(spec(parts))).rejects.toThrow(reason);
});

test('the plan rejects failover with only two servers', async () => {
  await expect((await cluster(2)).plan(spec())).rejects.toThrow('at least three servers');
});

test('the setting is applied once, and removing the line warns that it stays', async () => {
  const world = await cluster();
  await world.up(spec());
  expect([...world.state.volumes.all.values()].map(({ value }) => value.failover?.maxLossMs)).toEqual([
    900_000, 900_000,
  ]);
  expect((await world.plan(spec())).volumes).toEqual([]);

  expect((await world.plan(spec({ top: '' }))).warnings.join()).toContain(
    'failover stays enabled for volume data',
  );
});

test('data that is renamed onto an unused volume inherits its setting', async () => {
  const world = await cluster();
  const [from, to] = [buildVolume('rescue', 'a'), buildVolume('data', undefined, { isNew: true })];
  for (const volume of [from, withFailover(to, { maxLossMs: 900_000 }, 0)])
    await world.server.put(volumeKey(volume), encode('volume', volume));

  await world.call('renameVolume', { params: from, body: { domain: to.domain, name: to.name } });
  expect(world.state.volumes.all.get(volumeKey(to))?.value).toMatchObject({
    id: from.id,
    failover: { maxLossMs: 900_000 },
  });
});

test('an application user can enable failover, which does not widen their grants', async () => {
  const world = await cluster();
  await world.call('changeGrants', { params: { name: 'shop' }, body: { add: { images: ['*'] } } });
  const ci = { kind: 'user', name: 'ci', roles: ['deployer'], application: 'shop' } as never;
  const plan = (text: string) =>
    world.call('planApplication', { params: { name: 'shop' }, body: { spec: specOf(translated(text)) } }, ci);

  await expect(plan(file())).rejects.toThrow('/srv/conf');
  const { volumes } = await plan(file().replace(', "/srv/conf:/conf"', ''));
  expect(volumes[0]?.differences).toMatchObject([{ field: 'failover' }]);
});

test('the plan explains the choice between keeping every commit and recovering all volumes to the same point in time', async () => {
  const world = await cluster();
  const notesWith = async (failover: string) => {
    const text = `
x-skep: {failover: ${failover}}
services:
  db: {image: "postgres:17", volumes: ["db:/var/lib/postgresql/data"]}
  web: {image: "web:1", volumes: ["files:/files"]}
volumes: {db: , files: }`;
    return (await world.plan(specOf(translated(text)))).failover?.notes;
  };

  expect(await notesWith('15m')).toEqual([]);
  expect(await notesWith('{maxLoss: 15m, mirror: true}')).toEqual([
    expect.stringMatching(/db keeps every commit.*\{maxLoss: 15m, mirror: false\}/),
  ]);
  expect(await notesWith('{maxLoss: 15m, mirror: false}')).toEqual([]);
});

test('a route needs a second edge host', async () => {
  const world = await cluster();
  const text =
    'x-skep: {failover: 15m}\nservices: {web: {image: "web:1", expose: [80], x-skep: {routes: [shop.test]}}}';
  const obstaclesWith = async (hosts: string[]) => {
    await world.call('setEdge', { body: { hosts } });
    return (await world.plan(specOf(translated(text)))).failover?.obstacles;
  };

  expect(await obstaclesWith(['a'])).toMatchObject([
    { text: 'no other edge host would serve route shop.test' },
  ]);
  expect(await obstaclesWith(['a', 'b'])).toEqual([]);
});

test("a mirror and its application's files prefer the same standby host", async () => {
  const world = await cluster();
  await world.apply(spec());
  const [b, c] = ['b', 'c'] as [CellId, CellId];
  const setting = { maxLossMs: 900_000 };
  const mirror = { term: 1, followers: [{ id: 'f', cellId: c }] };
  const db = { ...withFailover(buildVolume('pg', 'a'), setting, 0), domain: 'shop', mirror };
  const files = { ...withFailover(buildVolume('files', 'a'), setting, 0), domain: 'shop' };
  for (const volume of [db, files]) await world.server.put(volumeKey(volume), encode('volume', volume));
  await world.pass(250);

  const hosts = [
    { cellId: b, zone: '', freeMb: 2 },
    { cellId: c, zone: '', freeMb: 1 },
  ];
  expect(rankCells(files, '', hosts, companionHosts(world.state, files))).toEqual([c, b]);
});

test('simulating the loss of two servers says that nothing would move', async () => {
  const world = await cluster();
  for (const host of ['host-a', 'host-b']) await world.setCell(host, true);
  const summaryOf = async (...cells: string[]) =>
    (await world.call('plan', { body: { kind: 'loseCells', cells } })).summary;

  expect(await summaryOf('host-a')).not.toContain('quorum');
  expect(await summaryOf('host-a', 'host-b')).toContain('would lose quorum, so nothing would move');
});
