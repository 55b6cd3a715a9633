/** Tests who may use a target, and that a rejected request changes nothing. */
import { describe, expect, test } from 'vitest';
import {
  backedUp,
  backUpVolume,
  codes,
  data,
  full,
  hour,
  ownTarget,
  shop,
  store,
} from '../../../test/kit/volumes/backed-up-shop.ts';
import { BackupWorld, login, passphrase, target } from '../../../test/kit/volumes/backup-world.ts';
import { SkepError } from '../../base/core/errors.ts';
import { claimTarget } from '../../base/file-repository.ts';
import { repositoryAt } from '../../model/backup-manifest.ts';
import { keyringKey } from '../../store/core/keys.ts';

describe('a takeover by another cluster', () => {
  const restore = (world: BackupWorld) =>
    claimTarget(world.target.open(repositoryAt(target, 'store', login, passphrase)), {
      id: 'new',
      clusterId: 'one',
    });

  test("blocks all writes and removals, even in a volume's own target, until the target is reclaimed", async () => {
    const world = await backedUp();
    await ownTarget(world);
    await restore(world);
    world.target.changes.length = 0;
    expect(await world.backUpNow()).toContain('another cluster owns');
    expect(await backUpVolume(world)).toMatchObject({
      outcome: 'failed',
      text: expect.stringContaining('another cluster owns'),
    });
    await expect(world.backUpTo()).rejects.toThrow('contains backups from another copy of this cluster');
    await expect(world.backUpTo({ takeOver: true, passphrase: undefined })).rejects.toThrow(
      'requires the passphrase',
    );
    expect(world.target.changes).toEqual([]);
    expect(codes(world)).toEqual(['backup.foreign']);
    await world.backUpTo({ takeOver: true });
    expect(await world.backUpNow()).toBeUndefined();
    expect(codes(world)).toEqual([]);
  });

  test('is detected when the old cluster restarts, even if the target is unreachable at first', async () => {
    const world = await backedUp({ schedule: 'never' });
    await restore(world);
    world.target.trouble = () => {
      throw new SkepError('Unavailable', 'no route to host');
    };
    await world.elect();
    await world.clock.advance(1_000);
    expect(codes(world)).toEqual([]);
    world.target.trouble = () => undefined;
    await world.clock.advance(120_000);
    expect(codes(world)).toEqual(['backup.foreign']);
  });

  test('stops a running backup from writing its manifest or removing backups', async () => {
    const world = await backedUp({ keep: { last: 1 } });
    world.beforeAsk = () => restore(world);
    world.asks.length = 0;
    expect(await world.backUpNow()).toContain('another cluster owns');
    expect(world.asks.filter(({ action }) => action === 'tidyBackups')).toEqual([]);
    expect(await world.manifests()).toHaveLength(1);
  });
});

describe('setting the backup target', () => {
  test.each<[string, object, string]>([
    ['a wrong passphrase', { passphrase: 'some other five words' }, 'incorrect passphrase for the backups'],
    ['no passphrase', { passphrase: undefined }, 'requires the passphrase'],
    ['the right passphrase', {}, 'contains backups from cluster one'],
    ['an invalid schedule', { schedule: 'often', takeOver: true }, 'invalid schedule'],
    ['no credentials', { s3: undefined }, 'requires an access key'],
  ])('of another cluster is left unchanged with %s', async (_name, change, text) => {
    const { target: shared } = await backedUp();
    shared.changes.length = 0;
    const other = await new BackupWorld(shared, 'other').begin();
    await expect(other.backUpTo(change)).rejects.toThrow(text);
    expect([shared.changes, other.record]).toEqual([[], undefined]);
  });

  test("rejects a passphrase that differs from the cluster's", async () => {
    const world = await shop();
    const lock = { publicKey: 'k'.repeat(43), salt: 's'.repeat(22) };
    await world.server.put(keyringKey, JSON.stringify({ v: 1, keys: [], passphrase: lock }));
    await expect(world.backUpTo()).rejects.toThrow('incorrect passphrase for this cluster');
    expect(world.target.changes).toEqual([]);
  });

  test.each([`key ${store}`, `write ${store}`, `create ${target}/images`])(
    'can be set up again after a failure at "%s"',
    async (step) => {
      const world = await shop();
      world.target.trouble = (what) => {
        if (what === step) throw full;
      };
      await expect(world.backUpTo()).rejects.toThrow('is full');
      expect(world.record).toBeUndefined();
      world.target.trouble = () => undefined;
      await world.backUpTo();
      expect(await world.backUpNow()).toBeUndefined();
    },
  );

  test("is rejected if a volume's host cannot use it, or if it is a local directory in a multi-host cluster", async () => {
    const world = await shop();
    world.beforeAsk = (_ask, cellId) => {
      if (cellId === 'b') throw new Error('no route to host');
    };
    await expect(world.backUpTo()).rejects.toThrow('host b cannot use the backup target: no route to host');
    world.target.isLocal = true;
    await expect(world.backUpTo({ target: '/backups/all', s3: undefined })).rejects.toThrow(
      'other hosts cannot access',
    );
    expect(world.target.changes).toEqual([]);
  });

  test('requires the console role', async () => {
    const world = await shop();
    const admin = { kind: 'user', name: 'ann', roles: ['admin'] } as never;
    await expect(
      world.call('setClusterBackup', { body: { target, ...login, passphrase } }, admin),
    ).rejects.toThrow('not allowed to access');
    await expect(world.call('planClusterBackup', { body: { target, ...login } }, admin)).rejects.toThrow(
      'not allowed to access',
    );
  });

  test('keeps its backups while disabled, and makes them available again with the passphrase', async () => {
    const world = await backedUp();
    await world.call('removeClusterBackup', {});
    await world.clock.advance(24 * hour);
    expect([world.volume('data')?.backup, (await world.manifests()).length]).toEqual([undefined, 1]);
    await world.backUpTo();
    expect(await world.backUpNow()).toBeUndefined();
    expect((await world.call('listVolumeBackups', { params: data, body: {} })).rows).toHaveLength(2);
  });

  test('changes its passphrase together with the secrets, and rejects removing it', async () => {
    const world = await backedUp();
    const next = 'n'.repeat(43);
    const lock = { publicKey: next, salt: 's'.repeat(22) };
    await expect(world.call('setBackupPassphrase', { body: { lock: null } })).rejects.toThrow(
      'the passphrase is required to restore',
    );
    await expect(world.call('setBackupPassphrase', { body: { lock } })).rejects.toThrow(
      'the matching passphrase',
    );
    await expect(world.call('setBackupPassphrase', { body: { lock, passphrase } })).rejects.toThrow(
      'the matching passphrase',
    );
    await world.call('setBackupPassphrase', { body: { lock, passphrase: next } });
    expect(world.target.all.get(store)?.passwords).toEqual([expect.not.stringContaining(passphrase), next]);
  });
});
