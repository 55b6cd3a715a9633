import { expect, test } from 'vitest';
import { specOf, translated } from '../../../../test/kit/applications/compose-apps.ts';
import { MirrorWorld } from '../../../../test/kit/mirror/mirror-world.ts';
import { buildVolume } from '../../../../test/kit/volumes/volume-play.ts';
import { protectionOf } from '../../../model/volume-protection.ts';
import { encode } from '../../../store/core/codec.ts';

const uploads = 'image: "web:1", volumes: ["files:/files"]';
const line = '{maxLoss: 15m, mirror: true}';

/** The other service starts last, so the database runs before Skep has seen it. */
const shop = (other: string, failover = '15m') =>
  specOf(
    translated(`
x-skep: {failover: ${failover}}
services:
  db: {image: "db:1", restart: always, volumes: ["data:/var/lib/postgresql/data"]}
  other: {restart: always, depends_on: [db], ${other}}
volumes: {data: , files: }`),
  );

async function protectionAfter(world: MirrorWorld, spec: ReturnType<typeof shop>) {
  await world.app.up(spec);
  await world.app.pass(30_000);
  expect((await world.app.plan(spec)).hasChanges).toBe(false);
  return protectionOf(world.volume).kind;
}

test('a database with other protected data gets copies, until the file has the line from the plan', async () => {
  const world = await MirrorWorld.begin();
  expect((await world.app.plan(shop(uploads))).warnings.join()).toContain(`failover: ${line}`);
  expect(await protectionAfter(world, shop(uploads))).toBe('copies');
  expect(await protectionAfter(world, shop(uploads, line))).toBe('mirror');
  expect(JSON.parse(encode('volume', world.volume))).toMatchObject({ v: 7 });
});

test.each([
  ['mirror', 'image: "redis:7", volumes: ["files:/data"]'],
  ['mirror', 'image: "web:1", volumes: ["files:/var/cache/nginx"]'],
  ['mirror', 'image: "web:1", volumes: ["files:/files:ro"]'],
  ['copies', 'image: "redis:7", command: --appendonly yes, volumes: ["files:/data"]'],
])('chooses %s next to %s', async (kind, other) => {
  expect(await protectionAfter(await MirrorWorld.begin(), shop(other))).toBe(kind);
});

test.each([
  ['mirror', '/etc/web'],
  ['copies', '/app/uploads'],
])('chooses %s next to a directory that was just uploaded to %s', async (kind, path) => {
  const world = await MirrorWorld.begin();
  const plain = shop(`image: "web:1", volumes: ["files:${path}"]`);
  const fill = { folder: 'files', digest: 'abc' };
  const spec = {
    ...plain,
    volumes: plain.volumes.map((one) => (one.name === 'files' ? { ...one, fill } : one)),
  };
  await world.store({
    ...buildVolume('shop/files', world.volume.home),
    createdAt: world.app.context.clock.now(),
  });

  const { warnings } = await world.app.plan({ spec, refill: ['files'] });
  expect(warnings.join().includes('volume shop/data uses periodic copies')).toBe(kind === 'copies');
  await world.app.up({ spec, refill: ['files'] });
  await world.app.pass(30_000);
  expect(protectionOf(world.volume).kind).toBe(kind);
});

test.each([
  ['mirror', []],
  ['copies', [{ name: 'a.pdf', type: 'file', bytes: 1, mode: 0o644, uid: 0, gid: 0, modifiedAt: 1 }]],
] as const)('chooses %s next to an earlier upload with the changes %j', async (kind, changed) => {
  const world = await MirrorWorld.begin();
  const withUpload = (failover: string) => {
    const plain = shop('image: "web:1", volumes: ["files:/etc/web"]', failover);
    const fill = { folder: 'files', digest: 'abc' };
    return { ...plain, volumes: plain.volumes.map((one) => (one.name === 'files' ? { ...one, fill } : one)) };
  };
  const ended = { import: { id: 'upload', at: 1, outcome: 'done', text: '' } } as const;
  await world.store({ ...buildVolume('shop/files', world.volume.home), ended });
  await world.app.up({ spec: withUpload('off'), refill: ['files'] });

  world.app.changedFiles = changed;
  const { warnings } = await world.app.plan(withUpload('15m'));
  expect(warnings.join().includes('volume shop/data uses periodic copies')).toBe(kind === 'copies');
  expect(await protectionAfter(world, withUpload('15m'))).toBe(kind);
});

test('an existing mirror stays when the application gains other data', async () => {
  const world = await MirrorWorld.begin();
  expect(await protectionAfter(world, shop('image: "web:1"'))).toBe('mirror');
  expect(await protectionAfter(world, shop(uploads, '10m'))).toBe('mirror');
});

test('mirror: true deploys during an upgrade, without being stored', async () => {
  const world = await MirrorWorld.begin();
  await world.app.addServers(1, '0.5.0');
  expect(await protectionAfter(world, shop(uploads, line))).toBe('mirror');
  expect(world.volume.failover?.mirror).toBeUndefined();
});
