/** Undoes a mistake from a restore point, with real agents and no backup target. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { smallDisk } from '../../kit/volumes/small-disk.ts';
import { eventually } from '../../kit/wait.ts';

const composeFile = (version: number) => `
name: shop
services:
  web:
    image: ${testImage}
    command: [sleep, '9999']
    environment: {VERSION: '${version}'}
    stop_grace_period: 0s
    network_mode: none
    deploy: {update_config: {delay: 0s, monitor: 0s}}
    volumes: [db:/db, uploads:/uploads]
volumes: {db: {}, uploads: {}}
`;

test('deleted data comes back from a restore point, which is removed with its volumes', async () => {
  // Points need free space, which the machine's own disk may lack.
  const disk = smallDisk(256);
  const volumeDirs = { 'cell-1': join(disk.path, '1'), 'cell-2': join(disk.path, '2') };
  const own = Object.fromEntries(
    Object.entries(volumeDirs).map(([name, volumeDir]) => [name, { cell: { volumeDir } }]),
  );
  const project = mkdtempSync(join(tmpdir(), 'skep-points-'));
  onTestFinished(() => disk.close());
  onTestFinished(() => rmSync(project, { recursive: true }));
  const cluster = await e2eCluster({ cells: 2, servers: 1, own });
  onTestFinished(() => cluster.stop(), 120_000);

  async function skep(words: string, script?: string, code = 0): Promise<string> {
    const result = await cluster.skep([...words.split(' '), ...(script ? ['--', 'sh', '-c', script] : [])]);
    expect(result, result.stderr).toMatchObject({ code });
    return code === 0 && script ? result.stdout : `${result.stdout}${result.stderr}`;
  }
  function deploy(version: number) {
    writeFileSync(join(project, 'compose.yaml'), composeFile(version));
    return skep(`up -f ${join(project, 'compose.yaml')} --yes`);
  }
  const contents = () => skep('exec shop_web', 'cat /db/rows /uploads/*; echo $VERSION');
  const list = () =>
    cluster
      .client()
      .call('listRestorePoints', { params: { name: 'shop' } }, { signal: AbortSignal.timeout(60_000) });

  await deploy(1);
  await skep('exec shop_web', 'echo row >/db/rows; echo photo >/uploads/a.jpg');
  await skep('volume standby shop/db --every 1h --pause-limit 5m --now --yes');
  const point = await eventually('the standby host has a point', async () => {
    const { points, silent } = await list();
    expect([points, silent]).toMatchObject([[{ revision: 1, lacks: [] }], []]);
    return points[0] ?? expect.unreachable();
  });

  await deploy(2);
  await skep('exec shop_web', ': >/db/rows; rm /uploads/*; echo spam >/uploads/b.jpg');
  await skep('volume standby shop/db --now');
  expect(await skep(`volume get shop/db@${point.id} /rows -`)).toMatch(/^row\nUsing restore point/);
  for (const name of ['shop_web', 'shop'])
    expect(await skep(`rollback ${name} --data`, undefined, 3)).toContain(`skep restore shop ${point.id}`);

  await skep(`volume restore shop/db ${point.id} --group --yes`);
  await eventually('the data is back', async () => expect(await contents()).toBe('row\nphoto\n2\n'));

  await skep('down shop --yes');
  for (const name of ['db', 'uploads']) await skep(`volume rm shop/${name} --yes`);
  const stored = join(volumeDirs[point.cellId as keyof typeof volumeDirs], '.points');
  await eventually('the points are deleted', async () => expect(readdirSync(stored)).toEqual([]));
}, 600_000);
