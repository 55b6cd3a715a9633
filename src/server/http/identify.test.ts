/** Tests which certificates are accepted after a restore from backup. */
import { expect, onTestFinished, test } from 'vitest';
import { type Holder, holderOf, startTlsServer } from '../../../test/kit/tls-server.ts';
import type { Role } from '../../model/identity.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { encode } from '../../store/core/codec.ts';
import { clusterBackupKey, recoveryKey, restoredKey } from '../../store/core/keys.ts';

const limits = () => ({ signal: AbortSignal.timeout(10_000) });

async function restoredServer(keepsSerials: boolean, awaitsRevocations?: true) {
  const server = await startTlsServer();
  onTestFinished(() => server.close());
  const known = await server.holder('ann', ['admin']);
  const unknown = await server.holder('bob', ['admin']);
  const cell = await server.holder('host-b', ['cell']);
  await server.clock.advance(3_000);
  const at = server.clock.now();
  const restored = {
    v: 1,
    from: 'backup',
    at,
    asOf: 1,
    revision: 1,
    keepUntil: at,
    awaitsRevocations,
  } as const;
  const value = encode('restored', keepsSerials ? { ...restored, userSerials: [known.serial] } : restored);
  await server.bbs.commit([{ compare: [], puts: [{ key: restoredKey, value }] }], limits());
  await expect.poll(() => server.replica.state.restored).toBeDefined();
  const later = await server.holder('bob', ['admin']);
  const nameOf = async (holder: Holder) => (await server.client(holder).call('whoAmI', {}, limits())).name;
  return { server, nameOf, known, unknown, cell, later };
}

test('rejects a user certificate that is missing from the backup, since it could not be revoked', async () => {
  const { nameOf, known, unknown, cell, later } = await restoredServer(true);
  await expect(nameOf(unknown)).rejects.toThrow('the certificate for bob is newer than the backup');
  expect(await Promise.all([known, later].map(nameOf))).toEqual(['ann', 'bob']);
  // A host that joined after the backup is still authenticated.
  await expect(nameOf(cell)).rejects.toThrow('host-b (cell) is not allowed to');
});

test('refuses restored users while a backup target may list their revocation', async () => {
  const { server, nameOf, known, later } = await restoredServer(true, true);
  expect(await nameOf(known)).toBe('ann');

  const backup = {
    ...backupDefaults,
    v: 1,
    target: '/backups',
    since: 0,
    owner: 'o',
    repository: 'r',
  } as const;
  const puts = [{ key: clusterBackupKey, value: encode('clusterBackup', backup) }];
  await server.bbs.commit([{ compare: [], puts }], limits());
  await expect.poll(() => server.replica.state.clusterBackup).toBeDefined();
  await expect(nameOf(known)).rejects.toThrow('has yet to read the revoked users');
  expect(await nameOf(later)).toBe('bob');
});

test('a restore by an earlier release locks nobody out', async () => {
  const { nameOf, unknown } = await restoredServer(false);
  expect(await nameOf(unknown)).toBe('bob');
});

async function recoveredServer() {
  const server = await startTlsServer();
  onTestFinished(() => server.close());
  const [old, user] = [await server.holder('host-b', ['cell']), await server.holder('ann', ['admin'])];
  await server.clock.advance(3_000);
  const at = server.clock.now();
  const value = encode('recovery', { v: 1, at, asOf: 1, heirs: {} });
  await server.bbs.commit([{ compare: [], puts: [{ key: recoveryKey, value }] }], limits());
  await expect.poll(() => server.replica.state.recovery).toBeDefined();
  const nameOf = async (holder: Holder) => (await server.client(holder).call('whoAmI', {}, limits())).name;
  await server.clock.advance(3_000);
  const signedBy = (recoveredAt: number | undefined, name: string, role: Role) =>
    holderOf({ ...server.authorities, recoveredAt }, server.clock.now(), name, [role]);
  return { nameOf, old, user, at, signedBy };
}

test('after a restore on new hosts, rejects the old hosts but accepts ones added later', async () => {
  const { nameOf, old, user, at, signedBy } = await recoveredServer();
  await expect(nameOf(old)).rejects.toThrow('the cluster was restored on other hosts, and host-b is not one');
  expect([await nameOf(user), await nameOf(await signedBy(at, 'bob', 'admin'))]).toEqual(['ann', 'bob']);
  await expect(nameOf(await signedBy(at, 'host-b', 'cell'))).rejects.toThrow(
    'host-b (cell) is not allowed to',
  );
});

test.each([undefined, 5])(
  'rejects certificates that the old cluster signs after the restore (old cluster restored at: %s)',
  async (recoveredAt) => {
    const { nameOf, signedBy } = await recoveredServer();
    await expect(nameOf(await signedBy(recoveredAt, 'host-b', 'cell'))).rejects.toThrow('host-b is not one');
    await expect(nameOf(await signedBy(recoveredAt, 'eve', 'admin'))).rejects.toThrow(
      'the certificate for eve was issued by the old cluster',
    );
  },
);
