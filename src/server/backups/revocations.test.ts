/** Tests that a revocation reaches the backup target, and from there a restored cluster state. */

import { expect, test } from 'vitest';
import { backedUp, hour, markRestored } from '../../../test/kit/volumes/backed-up-shop.ts';
import type { BackupWorld } from '../../../test/kit/volumes/backup-world.ts';
import { restoredKey, revokedKey } from '../../store/core/keys.ts';
import { certificateKey, userKey } from '../auth/records.ts';

async function addUser(world: BackupWorld, name: string, serial: string): Promise<void> {
  const notAfter = world.clock.now() + 1_000 * hour;
  const certificate = {
    v: 1,
    serial,
    name,
    roles: ['admin'],
    notAfter,
    issuedAt: 0,
    issuedBy: '',
    keyHash: '',
  };
  const user = {
    v: 1,
    name,
    role: 'admin',
    console: false,
    createdAt: 0,
    createdBy: '',
    expiresAt: notAfter,
  };
  await world.server.put(certificateKey(serial), JSON.stringify(certificate));
  await world.server.put(userKey(name), JSON.stringify(user));
}

/** Returns to a state in which ann's first certificate is valid. */
async function restoreState(world: BackupWorld): Promise<void> {
  world.server.bbs.store.commit([{ compare: [], puts: [], deletes: [revokedKey('A1')] }], undefined);
  await addUser(world, 'ann', 'A1');
  await markRestored(world);
  await world.elect();
  await world.clock.advance(10_000);
}

const users = async (world: BackupWorld) => (await world.call('listUsers', {})).rows.map(({ name }) => name);

async function withAnnRevoked(): Promise<BackupWorld> {
  const world = await backedUp({ schedule: 'never' });
  await addUser(world, 'ann', 'A1');
  await addUser(world, 'bob', 'B1');
  await world.call('revokeUser', { params: { name: 'ann' } });
  await world.clock.advance(10_000);
  return world;
}

test('a user stays revoked after a restore, without a backup in between', async () => {
  const world = await withAnnRevoked();
  await restoreState(world);
  expect([await users(world), [...world.state.revoked.keys()]]).toEqual([['bob'], ['A1']]);
});

test('restored users are admitted only once the target has been read', async () => {
  const world = await withAnnRevoked();
  const awaits = () => world.state.restored?.value.awaitsRevocations;
  const { trouble } = world.target;
  world.target.trouble = () => expect.unreachable('the target is down');
  const restored = { v: 1, from: 'backup', at: 1, asOf: 1, revision: 1, keepUntil: 0 } as const;
  await world.put(restoredKey, { ...restored, awaitsRevocations: true });
  await world.elect();
  await world.clock.advance(10_000);
  expect(awaits()).toBe(true);

  world.target.trouble = trouble;
  await world.clock.advance(60_000);
  expect(awaits()).toBeUndefined();
});

test('a new user of the same name is not affected', async () => {
  const world = await withAnnRevoked();
  await addUser(world, 'ann', 'A2');
  await restoreState(world);
  expect([await users(world), [...world.state.revoked.keys()]]).toEqual([['ann', 'bob'], ['A1']]);
});
