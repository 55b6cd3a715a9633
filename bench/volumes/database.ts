/**
 * Refreshes the standby copy of a 5 GB PostgreSQL database, and of one a tenth that size. A client updates three random
 * rows and checkpoints every second, so all large files keep changing. Measures the pause, and how many times each cell
 * reads the changed files.
 */
import { imageOf, loadImage } from '../../test/reliability/hosts/images.ts';
import type { BenchOptions, Measured, Measurements } from '../report.ts';
import { ext4Host, prefixed, until, type VolumeHosts, xfsHost } from './hosts.ts';

const psql = 'psql -U postgres -qAt';
const inDatabase = (command: string): string =>
  `docker exec $(docker ps -q --filter label=skep.guid=db) sh -c ${JSON.stringify(command).replaceAll('$', '\\$')}`;

export async function measureDatabase(hosts: VolumeHosts, { quick, say }: BenchOptions): Promise<Measured> {
  await loadImage('postgres', [xfsHost, ext4Host]);
  const ours = {};
  const sizes = quick ? { tenth_database: 500 } : { tenth_database: 500, database: 5_000 };
  for (const [name, megabytes] of Object.entries(sizes)) {
    const pages = megabytes * 128;
    await fill(hosts, pages);
    const xfs = await refresh(hosts, pages, xfsHost, ext4Host);
    await hosts.skep(`volume move data ${ext4Host} --yes`);
    const ext4 = await refresh(hosts, pages, ext4Host, xfsHost);
    await hosts.removeAll();
    say(`${megabytes} MB: ${JSON.stringify({ xfs, ext4 })}`);
    Object.assign(ours, prefixed(name, { ...prefixed('xfs', xfs), ...prefixed('ext4', ext4) }));
  }
  return { ours, peers: {}, samples: 1 };
}

/** Fills the database with `pages` pages of four rows each. */
async function fill({ rig, skep, shell }: VolumeHosts, pages: number): Promise<void> {
  const settings = '-c wal_level=minimal -c max_wal_senders=0 -c autovacuum=off';
  const mount = '-v data:/var/lib/postgresql/data -e POSTGRES_PASSWORD=bench';
  await skep(`volume add data --host ${xfsHost}`);
  await skep(`run db ${imageOf('postgres')} -m 1024 ${mount} -- postgres ${settings}`);
  await until(rig, xfsHost, inDatabase(`${psql} -c 'SELECT 1'`));
  const rows = `SELECT n, repeat(md5(n::text), 55) AS note FROM generate_series(1, ${4 * pages}) n`;
  await shell(xfsHost, inDatabase(`${psql} -c 'CREATE TABLE orders AS ${rows}' -c CHECKPOINT`));
}

/** Measures the third sync, because the first two each populate a directory. */
async function refresh(hosts: VolumeHosts, pages: number, home: string, cell: string): Promise<Measurements> {
  const { rig, shell, bytesRead } = hosts;
  const row = `(SELECT format('(%s,1)', floor(random() * ${pages}))::tid)`;
  const write = `-c "UPDATE orders SET n = n + 1 WHERE ctid = ${row}"`;
  await until(rig, home, inDatabase(`${psql} -c 'SELECT 1'`));
  await shell(
    home,
    inDatabase(`while ${psql} ${write} ${write} ${write} -c CHECKPOINT; do sleep 1; done >/dev/null 2>&1 &`),
  );
  await hosts.refresh(cell);
  await shell(home, 'touch /tmp/before-last');
  await hosts.refresh(cell);
  const [atHome, atCopy] = [await bytesRead(home), await bytesRead(cell)];
  const pause = await hosts.refresh(cell);
  const sizes = await shell(
    home,
    `find ${await hosts.folder()} -type f -cnewer /tmp/before-last -printf '%s\\n'`,
  );
  const changed = sizes.split('\n').reduce((sum, size) => sum + Number(size), 0);
  return {
    pause_s: pause,
    changed_mb: changed / 2 ** 20,
    reads_at_home: ((await bytesRead(home)) - atHome) / changed,
    reads_at_copy: ((await bytesRead(cell)) - atCopy) / changed,
  };
}
