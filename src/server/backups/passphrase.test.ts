/** The passphrase that opens the target must also decrypt the secrets in every new backup. */
import { expect, test } from 'vitest';
import { backedUp, codes, markRestored, removeNotes } from '../../../test/kit/volumes/backed-up-shop.ts';
import { type BackupWorld, fakeLock, passphrase } from '../../../test/kit/volumes/backup-world.ts';
import { keyringKey } from '../../store/core/keys.ts';
import { readKeyring } from '../secrets/keyring.ts';

const next = 'a completely new passphrase';

const changePassphrase = (world: BackupWorld, text = next) =>
  world.call('setBackupPassphrase', { body: { lock: fakeLock(text), passphrase: text } });

async function restoreOldKeyring(world: BackupWorld): Promise<void> {
  await world.server.put(keyringKey, JSON.stringify({ v: 1, keys: [], passphrase: fakeLock(passphrase) }));
  await markRestored(world);
}

test.each([false, true])(
  'a store restore does not bring back the old passphrase (changed before the upgrade: %s)',
  async (isUpgraded) => {
    const world = await backedUp();
    await changePassphrase(world);
    if (isUpgraded) {
      removeNotes(world);
      await world.backUpNow();
    }
    await restoreOldKeyring(world);

    expect(await world.backUpNow(true)).toBeUndefined();
    expect((await readKeyring(world.context, world.server.life)).passphrase).toEqual(fakeLock(next));
    expect(codes(world)).toEqual([]);
  },
);

test('a store restored before the upgrade reports a problem and keeps old backups until the passphrase is set', async () => {
  const world = await backedUp({ keep: { last: 1 } });
  await changePassphrase(world);
  removeNotes(world);
  await restoreOldKeyring(world);

  await world.backUpNow();
  expect(world.problems()).toMatchObject([
    { code: 'backup.damaged', text: expect.stringContaining('skep backup passphrase') },
  ]);
  expect((await world.call('listClusterBackups', {})).rows).toHaveLength(2);

  await changePassphrase(world, 'yet another passphrase');
  await world.backUpNow();
  expect(codes(world)).toEqual([]);
});
