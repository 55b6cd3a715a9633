/** A major upgrade of a mirrored database, on real hosts. */

import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { databaseFile, MirroredShop, postgresImage } from '../../kit/mirror/database.ts';
import { loadVersions, newImage, newPath, oldImage, oldPath } from '../../kit/mirror/versions.ts';
import { networkHosts } from '../../kit/networking/network-hosts.ts';
import { eventually } from '../../kit/wait.ts';

test('a rehearsal measures the downtime, and the upgraded database fails over to its new mirror', async () => {
  const hosts = await networkHosts({ servers: 3 });
  onTestFinished(() => hosts.remove());
  await loadVersions((archive) => hosts.rig.run(['load', archive], 600_000));

  const shop = new MirroredShop(hosts.rig, hosts);
  const up = async (image: string, path: string, ...flags: string[]) => {
    const file = databaseFile('lossless').replace(postgresImage, image).replace(oldPath, path);
    writeFileSync(`${hosts.rig.rootOf('h1')}/root/compose.yaml`, file);
    // A rehearsal or an upgrade can take longer than the rig allows a command by default.
    await hosts.insist(['up', '--yes', '--detach', '-f', '/root/compose.yaml', ...flags]);
  };
  const sql = (text: string) =>
    hosts.insist(['exec', 'shop_db', '--', 'psql', '-U', 'postgres', '-qAtc', text]);

  await up(oldImage, oldPath);
  const before = await shop.protected();
  await sql('create table orders as select generate_series(1, 1000) as id');

  await up(newImage, newPath, '--upgrade-postgres', '--rehearse');
  const report = await eventually('the rehearsal has ended', async () => {
    const { rows } = await hosts
      .api()
      .call('listRehearsals', { query: {} }, { signal: AbortSignal.timeout(10_000) });
    return rows[0]?.result ?? expect.fail('it is still running');
  });
  expect(report.text).toMatch(/took .*, so expect about that much downtime/);
  expect((await shop.protected()).epoch).toBe(before.epoch);

  await up(newImage, newPath, '--upgrade-postgres');
  await shop.waitFor('the upgrade has finished', ({ ended }) => ended?.['upgrade']?.outcome === 'done');
  const { primary, mirror, epoch } = await shop.protected();
  expect(epoch).toBe(before.epoch + 1);
  await sql('insert into orders values (1001)');

  await hosts.rig.run(['kill', primary]);
  await shop.waitFor('the database has failed over', ({ home }) => home === mirror);
  await eventually('the mirror has every row', async () => {
    const script = `docker exec $(docker ps -qf label=skep.guid=shop_db) psql -U postgres -Atc 'select count(*) from orders'`;
    expect((await hosts.rig.must(mirror, script)).trim()).toBe('1001');
  });
}, 1_800_000);
