/** A real PostgreSQL moves from a bind mount to a mirror, falls back to periodic copies, and returns. */

import { writeFileSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import { longTest } from '../../kit/long-run.ts';
import { buildPostgresImage, databaseFile, MirroredShop } from '../../kit/mirror/database.ts';
import { MirrorFaults } from '../../kit/mirror/faults.ts';
import { ledgerPassword } from '../../kit/mirror/ledger.ts';
import { networkHosts } from '../../kit/networking/network-hosts.ts';
import { eventually } from '../../kit/wait.ts';

const psql = ['psql', '-qAt', `host=localhost user=postgres password=${ledgerPassword}`, '-c'];
const up = ['up', '-f', '/root/compose.yaml'];

longTest(
  'the printed advice gives PostgreSQL a mirror, and copies protect it once it is disqualified',
  async () => {
    const hosts = await networkHosts({ servers: 3, isDurable: true });
    onTestFinished(() => hosts.remove());
    const { rig } = hosts;
    const shop = new MirroredShop(rig, hosts, 'srv-db.host');
    const sql = (text: string) => eventually(() => hosts.insist(['exec', 'shop_db', '--', ...psql, text]));
    const writeFile = (settings: string) =>
      writeFileSync(
        `${rig.rootOf('h1')}/root/compose.yaml`,
        databaseFile(settings).replace('"data:', '"/srv/db:'),
      );

    await rig.must(
      'h2',
      `sed -i 's|"cell":{|&"allowFolders":["/srv"],|' /etc/skep/agent.yaml; kill -HUP $(cat /run/agent.pid)`,
    );
    await rig.run(['load', await buildPostgresImage(`unix://${rig.rootOf('h1')}/run/docker.sock`)], 600_000);
    writeFile('off');
    await hosts.insist([...up, '--yes']);
    await sql("create table notes as select 'imported' as text");

    writeFile('15m');
    const plan = (await hosts.skep([...up, '--plan'])).stdout;
    const [, line, commands = ''] =
      /`(bindsAsVolumes.*)`.*Then run: (.*skep up)/.exec(plan) ?? expect.unreachable(plan);
    writeFile(`15m, ${line}`);
    for (const command of commands.split(' && '))
      await hosts.insist([...(command === 'skep up' ? up : command.split(' ').slice(1)), '--yes']);
    await shop.protected();

    await sql(
      "insert into notes values ('mirrored'); create role hasty; alter role hasty set synchronous_commit = off",
    );
    const { home = '', failsOverTo = '' } = await shop.waitFor(
      'a copy replaces the follower',
      (volume) =>
        volume.fallback !== undefined && !volume.fallback.retired && volume.failsOverTo !== undefined,
    );
    expect((await hosts.skep(['status'])).stdout).toMatch(/periodic\s+copies.*synchronous_commit/s);
    await sql('create table later ()');

    const faults = new MirrorFaults(shop);
    await rig.must(home, 'sync -f /var/lib/docker');
    await faults.all['power cut on the primary']({ primary: home, mirror: failsOverTo, any: home });
    await shop.waitFor('it fails over', (volume) => volume.home === failsOverTo);
    await rig.run(['start', home]);
    await hosts.settled();
    expect(await sql('select text from notes order by text')).toBe('imported\nmirrored\n');
    await shop.checkIntegrity();

    await sql('drop role hasty');
    await hosts.insist([...up, '--yes']);
    await shop.protected();
  },
  1_800_000,
);
