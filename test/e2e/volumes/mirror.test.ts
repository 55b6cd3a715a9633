/** A mirrored PostgreSQL on real hosts. The longer proofs are reliability scenarios 180 to 187. */
import { expect, onTestFinished, test } from 'vitest';
import { MirroredShop } from '../../kit/mirror/database.ts';
import { MirrorFaults } from '../../kit/mirror/faults.ts';
import { networkHosts } from '../../kit/networking/network-hosts.ts';

test('no confirmed commit is lost in a switchover, a power cut or a partition', async () => {
  const hosts = await networkHosts({ servers: 3, isDurable: true });
  onTestFinished(() => hosts.remove());
  const shop = new MirroredShop(hosts.rig, hosts);
  const faults = new MirrorFaults(shop);
  await shop.deploy();
  await shop.ledger.start();

  const { primary, mirror } = await shop.protected();
  await shop.ledger.sql("alter system set work_mem = '7MB'");
  await hosts.insist(['host', 'drain', primary]);
  expect(await hosts.insist(['volume', 'show', 'shop/data'])).toContain(
    `switched over from ${primary} to ${mirror}`,
  );
  await hosts.insist(['host', 'undrain', primary]);
  expect(await shop.ledger.sql('show work_mem')).toBe('7MB');
  expect((await shop.volume()).sets.filter(({ kind }) => kind === 'aside')).toEqual([]);

  for (const fault of ['power cut on the primary', 'broken link'] as const) {
    const roles = await shop.protected();
    await faults.all[fault]({ ...roles, any: roles.primary });
    await shop.ledger.nextCommit();
    await faults.repair();
  }

  const { confirmed, missing } = await shop.ledger.audit();
  expect([confirmed > 0, missing]).toEqual([true, 0]);
  await shop.checkIntegrity();
}, 1_200_000);
