/** Who may use a target, and what stays as it is when it is refused. */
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

describe('another owner', () => {
  const restore = (world: BackupWorld) =>
    claimTarget(world.target.open(repositoryAt(target, 'store', login, passphrase)), {
      id: 'new',
      clusterId: 'one',
    });

  test('ends all writes and removals, also in the own target of a volume, until somebody takes it back', async () => {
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

  test('is noticed when the old cluster starts again, also if the target answers only later', async () => {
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

  test('who comes in the middle of a run gets no manifest and loses no backup', async () => {
    const world = await backedUp({ keep: { last: 1 } });
    world.beforeAsk = () => restore(world);
    world.asks.length = 0;
    expect(await world.backUpNow()).toContain('another cluster owns');
    expect(world.asks.filter(({ action }) => action === 'tidyBackups')).toEqual([]);
    expect(await world.manifests()).toHaveLength(1);
  });
});

describe('the target', () => {
  test.each<[string, object, string]>([
    ['a wrong passphrase', { passphrase: 'some other five words' }, 'incorrect passphrase for the backups'],
    ['no passphrase', { passphrase: undefined }, 'requires the passphrase'],
    ['the right passphrase', {}, 'contains backups from cluster one'],
    ['a wrong schedule', { schedule: 'often', takeOver: true }, 'invalid schedule'],
    ['no login', { s3: undefined }, 'requires an access key'],
  ])('of another cluster stays as it is with %s', async (_name, change, text) => {
    const { target: shared } = await backedUp();
    shared.changes.length = 0;
    const other = await new BackupWorld(shared, 'other').begin();
    await expect(other.backUpTo(change)).rejects.toThrow(text);
    expect([shared.changes, other.record]).toEqual([[], undefined]);
  });

  test('refuses another passphrase than that of the cluster', async () => {
    const world = await shop();
    const lock = { publicKey: 'k'.repeat(43), salt: 's'.repeat(22) };
    await world.server.put(keyringKey, JSON.stringify({ v: 1, keys: [], passphrase: lock }));
    await expect(world.backUpTo()).rejects.toThrow('incorrect passphrase for this cluster');
    expect(world.target.changes).toEqual([]);
  });

  test.each([`key ${store}`, `write ${store}`, `create ${target}/images`])(
    'is completed after a failure at "%s"',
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

  test('is refused when the home of a volume cannot use it, or when it is a directory of one host among several', async () => {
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

  test('needs the role console', async () => {
    const world = await shop();
    const admin = { kind: 'user', name: 'ann', roles: ['admin'] } as never;
    await expect(
      world.call('setClusterBackup', { body: { target, ...login, passphrase } }, admin),
    ).rejects.toThrow('not allowed to access');
    await expect(world.call('planClusterBackup', { body: { target, ...login } }, admin)).rejects.toThrow(
      'not allowed to access',
    );
  });

  test('keeps its backups while it is off, and the passphrase brings them all back into use', async () => {
    const world = await backedUp();
    await world.call('removeClusterBackup', {});
    await world.clock.advance(24 * hour);
    expect([world.volume('data')?.backup, (await world.manifests()).length]).toEqual([undefined, 1]);
    await world.backUpTo();
    expect(await world.backUpNow()).toBeUndefined();
    expect((await world.call('listVolumeBackups', { params: data, body: {} })).rows).toHaveLength(2);
  });

  test('gets a new passphrase with the secrets, and never loses it', async () => {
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
