/** Tests which API requests a drill accepts. */
import { expect, onTestFinished, test } from 'vitest';
import { startTlsServer } from '../../../test/kit/tls-server.ts';

test('a drill allows reads and access management, but rejects new services and backup targets', async () => {
  const server = await startTlsServer({ more: { clusterId: 'drill-test' } });
  onTestFinished(() => server.close());
  const client = server.client(await server.holder('ann', ['admin', 'console']));
  const limits = { signal: AbortSignal.timeout(10_000) };
  const refused = [
    () => client.call('desireLrp', { body: { guid: 'web', image: 'web:1' } }, limits),
    () =>
      client.call('setClusterBackup', { body: { target: '/var/backups/skep/a', takeOver: true } }, limits),
    () => client.call('setHttpsSettings', { body: {} }, limits),
  ];
  for (const call of refused)
    await expect(call()).rejects.toThrow('cluster drill-test was created for a restore drill');
  expect((await client.call('listLrps', { query: {} }, limits)).rows).toEqual([]);
  await client.call('createToken', { body: { role: 'cell', ttlMs: 60_000, uses: 1 } }, limits);
});
