/** Hands back a migrated database that has had a mirror. Mirrors need service networking, and so separate hosts. */

import { writeFileSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import { longTest } from '../../kit/long-run.ts';
import { buildPostgresImage, databaseFile, MirroredShop, postgresImage } from '../../kit/mirror/database.ts';
import { ledgerPassword } from '../../kit/mirror/ledger.ts';
import { networkHosts } from '../../kit/networking/network-hosts.ts';
import { eventually } from '../../kit/wait.ts';

const runAsCompose = `docker run -d --pull=never --restart always --name shop-db-1 -p 5432:5432 \
  -l com.docker.compose.project=shop -l com.docker.compose.service=db \
  -e POSTGRES_PASSWORD=${ledgerPassword} -v shop_data:/var/lib/postgresql/data ${postgresImage}`;
const connection = `host=localhost user=postgres password=${ledgerPassword}`;

longTest(
  'a mirrored database returns after a switchover',
  async () => {
    const hosts = await networkHosts({ servers: 3 });
    onTestFinished(() => hosts.remove());
    const { rig } = hosts;
    const shop = new MirroredShop(rig, hosts);
    const sqlInOriginal = (text: string) =>
      eventually(() => rig.must('h1', `docker exec shop-db-1 psql -qAt '${connection}' -c '${text}'`));

    // The hand-back runs `skep` as root on the original host.
    const launcher = `#!/bin/sh\nexec ${process.execPath} /opt/skep/skep.mjs "$@"\n`;
    writeFileSync(`${rig.rootOf('h1')}/usr/local/sbin/skep`, launcher, { mode: 0o755 });
    writeFileSync(`${rig.rootOf('h1')}/root/compose.yaml`, databaseFile('off'));
    await rig.run(['load', await buildPostgresImage(`unix://${rig.rootOf('h1')}/run/docker.sock`)], 600_000);
    await rig.must('h1', runAsCompose);
    await sqlInOriginal('create table t as select 1 n');

    await hosts.insist(['up', '-f', '/root/compose.yaml', '--take-over', '--from', 'h1', '--yes']);
    await hosts.insist(['volume', 'failover', 'shop/data', 'lossless', '--yes']);
    await shop.protected();
    await hosts.insist(['app', 'move', 'shop', '--yes']);
    expect((await shop.protected()).primary).not.toBe('h1');
    await hosts.insist(['exec', 'shop_db', '--', 'psql', connection, '-c', 'insert into t values (2)']);

    await hosts.insist(['app', 'hand-back', 'shop', '--yes']);
    expect(await sqlInOriginal('insert into t values (4); select sum(n) from t')).toBe('7\n');
  },
  1_800_000,
);
