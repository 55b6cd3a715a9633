/** Tests that Skep remembers which migrations have run. */
import { expect, test } from 'vitest';
import { Shop } from './shop.ts';

const eachOnce = ['migrate:1', 'migrate:2'];
const headOf = (shop: Shop) => shop.state.follows.get('shop')?.value.head;
const applicationOf = (shop: Shop) => shop.state.applications.get('shop')?.value;

test('a new secret does not rerun a migration, but its next run gets the value', async () => {
  const shop = await Shop.open();
  await shop.setSecret();
  await shop.settle();
  expect(shop.writes.migrations).toEqual(['migrate:1']);
  expect((await shop.plan()).hasChanges).toBe(false);
  await shop.restart('migrate');
  await shop.settle();
  expect(shop.writes.migrations).toHaveLength(2);
  const { users } = await shop.ask('getSecret', {
    params: { name: 'shop_password' },
    query: { kind: 'secret' },
  });
  expect(users.find(({ guid }) => guid === 'shop_migrate')).toMatchObject({
    state: 'current',
    versions: [2],
  });
});

test('a new secret waits for a running migration', async () => {
  const shop = await Shop.open();
  await shop.down();
  await shop.up();
  await shop.stage.until(() => shop.instance('migrate')?.state === 'RUNNING', 30_000);
  await shop.setSecret();
  await shop.stage.advance(40_000);
  expect(shop.writes.migrations).toHaveLength(2);
  expect(shop.instance('migrate')).toMatchObject({ state: 'COMPLETED', definition: 2 });
});

/** Applies version 2, and returns a backup from the moment at which the instance had this state. */
async function migrateAndSave(shop: Shop, state: string): Promise<Uint8Array> {
  shop.file.versions.migrate = 2;
  await shop.up();
  const { actual } = shop.stage.cluster.checker;
  await shop.stage.until(() => actual.get('/skep/v1/actual/shop_migrate/0')?.state === state, 30_000);
  const backup = await shop.save();
  await shop.settle();
  return backup;
}

test.each(['COMPLETED', 'UNCLAIMED', 'CLAIMED', 'RUNNING'])(
  'a restore fails the running apply, and the next apply repeats no migration (%s in the backup)',
  async (state) => {
    const shop = await Shop.open();
    const backup = await migrateAndSave(shop, state);
    for (const host of shop.stage.cluster.hosts) {
      host.killAgent();
      host.startAgent();
    }
    await shop.restore(backup);
    expect(applicationOf(shop)?.history[0]).toMatchObject({
      outcome: 'failed',
      text: expect.stringContaining('restored'),
    });
    await shop.up();
    await shop.settle();
    expect([applicationOf(shop)?.history[0].outcome, shop.writes.migrations]).toEqual(['done', eachOnce]);
  },
);

test('after a restore, the plan reports the migration as completed, and a restart reruns it but a commit does not', async () => {
  const shop = await Shop.open();
  await shop.push();
  await shop.restore(await migrateAndSave(shop, 'COMPLETED'));
  expect((await shop.plan()).warnings.join()).toContain(
    'migrate completed before the cluster state was restored',
  );
  await shop.push();
  expect([headOf(shop)?.state, shop.writes.migrations]).toEqual(['applied', eachOnce]);
  await shop.restart('migrate');
  await shop.settle();
  shop.file.versions.migrate = 3;
  await shop.push();
  expect(shop.writes.migrations).toEqual([...eachOnce, 'migrate:2', 'migrate:3']);
});

test.each([
  ['the backup records it', false],
  ['a cell has reported it since the restore', true],
])('repeating a missed rename does not rerun a migration when %s', async (_when, isForgotten) => {
  const shop = await Shop.open();
  await shop.stage.advance(isForgotten ? 0 : 6 * 60_000);
  await shop.restore(isForgotten ? await migrateAndSave(shop, 'COMPLETED') : await shop.save());
  await shop.up();
  await shop.settle();
  const before = [...shop.writes.migrations];
  await shop.down();
  await shop.rename('shop/data', 'shop/orders');
  shop.file.places.db = 'orders';
  expect((await shop.up()).warnings.join()).toContain('will not run again');
  await shop.settle();
  expect([shop.instance('migrate')?.state, shop.writes.migrations]).toEqual(['COMPLETED', before]);
});

test('after a migration ran on an empty volume, the plan warns before running it on the real one', async () => {
  const shop = await Shop.open();
  await shop.restore(await shop.save());
  for (const volume of ['empty', 'data']) {
    await shop.down();
    shop.file.places.db = volume;
    shop.writes.agreeToLeave('db');
    expect((await shop.up()).warnings.join()).toContain('migrate may RUN AGAIN');
    await shop.settle();
  }
});

test.each(['has failed', 'ran on a cell that is away', 'has another secret'])(
  'a commit waits for approval when a run missing from the backup %s',
  async (doubt) => {
    const shop = await Shop.open();
    const { world, hosts } = shop.stage.cluster;
    await shop.push();
    if (doubt === 'has failed') world.images['migrate:2'] = { exits: { afterMs: 1_000, code: 1 } };
    const backup = await migrateAndSave(shop, 'COMPLETED');
    const ranOn = hosts.find(({ cellId }) => cellId === shop.instance('migrate')?.completed?.cellId);
    if (doubt === 'ran on a cell that is away') ranOn?.killAgent();
    await shop.restore(backup);
    if (doubt === 'has another secret') await shop.setSecret();
    await shop.settle();
    await shop.push();
    expect(headOf(shop)).toMatchObject({
      state: 'waiting',
      text: expect.stringContaining('may already have run before'),
    });
  },
);

test('does not retry a run that was pending in the backup and has since failed', async () => {
  const shop = await Shop.open();
  shop.stage.cluster.world.images['migrate:2'] = { exits: { afterMs: 1_000, code: 1 } };
  const backup = await migrateAndSave(shop, 'CLAIMED');
  for (const { engine } of shop.stage.cluster.hosts)
    for (const { id, state } of engine.containers.values()) if (state === 'exited') engine.vanish(id);
  await shop.restore(backup);
  expect(shop.instance('migrate')).toMatchObject({
    isFinal: true,
    crashReason: expect.stringContaining('may have run'),
  });
});

test("the plan warns while the volume's data predates the migration", async () => {
  const shop = await Shop.open();
  const warnings = async () => (await shop.plan()).warnings.join();
  const older = shop.volume('shop/data')?.data;
  await shop.move('shop/data');
  await shop.settle();
  await migrateAndSave(shop, 'COMPLETED');
  const newer = shop.volume('shop/data')?.data;
  for (const set of [older, newer, older]) {
    shop.writes.agreeToLeave('db');
    await shop.use('shop/data', set);
    await shop.stage.advance(5_000);
    expect((await warnings()).includes('volume shop/data was reverted')).toBe(set === older);
  }
  expect(shop.writes.migrations).toEqual(eachOnce);
  await shop.restart('migrate');
  await shop.settle();
  expect(await warnings()).not.toContain('was reverted');
});

test('does not expose definition hashes to clients', async () => {
  const shop = await Shop.open();
  const [run] = [...shop.state.cells.values()].flatMap(({ value }) => value.runs ?? []);
  expect(JSON.stringify(await shop.ask('listCells', {}))).not.toContain(run?.hash ?? '');
});
