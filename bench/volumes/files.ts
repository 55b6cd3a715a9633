/**
 * Uses a volume with 300,000 files of 1 KB in directories of 1,000, and one with a tenth as many. A container
 * continuously writes to ten files, and logs timestamps to one. Downtime is the longest gap between timestamps. Pauses
 * are as Skep reports them.
 * The baselines are the same update and move with an empty volume, one `find` that stats every file, and rsync over
 * SSH.
 */
import { testImage } from '../../test/kit/e2e-cluster.ts';
import { type BenchOptions, type Measured, type Measurements, median } from '../report.ts';
import { ext4Host, prefixed, secondsOf, until, type VolumeHosts, xfsHost } from './hosts.ts';

/** All hosts share one kernel, so uptime serves as a common clock. */
const writer = `trap exit TERM; cd /data
while :; do
  read now _ </proc/uptime; echo $now >>ledger
  for folder in 1 2 3 4 5 6 7 8 9; do [ ! -d $folder ] || echo $now >>$folder/xaaa; done
  sleep 0.05
done`;

export async function measureFiles(hosts: VolumeHosts, { quick, say }: BenchOptions): Promise<Measured> {
  await startWriter(hosts, 0);
  const empty = { update_away_s: await update(hosts), move_away_s: await move(hosts) };
  await hosts.removeAll();
  say(`empty: ${JSON.stringify(empty)}`);
  const [ours, find, rsync] = [{}, {}, {}];
  for (const [name, folders] of Object.entries(quick ? { tenth: 30 } : { tenth: 30, files: 300 })) {
    await startWriter(hosts, folders);
    const measured = await measureSize(hosts);
    await hosts.removeAll();
    say(`${folders},000 files: ${JSON.stringify(measured)}`);
    Object.assign(ours, prefixed(name, measured.ours));
    Object.assign(find, prefixed(name, measured.find));
    Object.assign(rsync, prefixed(name, measured.rsync));
  }
  return { ours, peers: { empty, find, rsync }, samples: 1 };
}

async function startWriter({ rig, skep, shell, folder }: VolumeHosts, folders: number): Promise<void> {
  await skep(`volume add data --host ${xfsHost}`);
  await skep(`run db ${testImage} -m 256 -v data:/data -- sh -c`, writer);
  const fill = `mkdir new; (cd new; head -c 1024000 /dev/urandom | split -b 1024 -a 3); mv new $one`;
  await shell(xfsHost, `cd ${await folder()}; for one in $(seq ${folders}); do ${fill}; done; sync -f .`);
  await until(rig, xfsHost, `[ $(wc -l <${await folder()}/ledger) -gt 20 ]`);
}

async function measureSize(hosts: VolumeHosts): Promise<Record<'ours' | 'find' | 'rsync', Measurements>> {
  const rsync = { first_copy_s: await rsyncByHand(hosts) };
  const xfsFind = await find(hosts, xfsHost);
  const updateAway = await update(hosts);
  let standbyPause = 0;
  const firstCopy = await secondsOf(async () => (standbyPause = await hosts.refresh(ext4Host)));
  const onXfs = {
    standby_pause_s: standbyPause,
    later_standby_pause_s: await timeLaterSyncs(hosts, ext4Host),
    backup_pause_s: await backUp(hosts, xfsHost),
  };
  const moveAway = await move(hosts);
  const ext4Find = await find(hosts, ext4Host);
  const onExt4 = {
    standby_pause_s: await hosts.refresh(xfsHost),
    backup_pause_s: await backUp(hosts, ext4Host),
  };
  const ours = {
    update_away_s: updateAway,
    move_away_s: moveAway,
    first_copy_s: firstCopy,
    ...prefixed('xfs', { ...onXfs, peak_mb: await hosts.peakMb(xfsHost) }),
    ...prefixed('ext4', { ...onExt4, peak_mb: await hosts.peakMb(ext4Host) }),
  };
  return { ours, find: { xfs_s: xfsFind, ext4_s: ext4Find }, rsync };
}

/** The median pause of three syncs after the initial copy. */
async function timeLaterSyncs({ refresh }: VolumeHosts, standbyHost: string): Promise<number> {
  const pauses: number[] = [];
  while (pauses.length < 3) pauses.push(await refresh(standbyHost));
  return median(pauses);
}

/** Times a `find` that prints nothing. Takes the median of five runs, so the inodes are cached. */
async function find({ shell, folder }: VolumeHosts, host: string): Promise<number> {
  const once = `since=$(date +%s%N); find ${await folder()} -size +1G; echo $(($(date +%s%N) - since))`;
  const lines = await shell(host, `for turn in 1 2 3 4 5; do ${once}; done`);
  return median(lines.trim().split('\n').map(Number)) / 1e9;
}

/** Times an rsync into an empty directory, including the sync to disk. */
async function rsyncByHand({ shell, folder }: VolumeHosts): Promise<number> {
  // Keep the copy, because ext4 is slow to reuse the inodes of deleted files.
  const to = (await shell(ext4Host, 'mktemp -d -p /var/lib')).trim();
  const copy = `rsync -aHAX --numeric-ids ${await folder()}/ ${ext4Host}:${to}/`;
  return await secondsOf(() => shell(xfsHost, `${copy}; ssh ${ext4Host} sync -f ${to}`));
}

const update = (hosts: VolumeHosts): Promise<number> =>
  awayFor(hosts, () => hosts.skep(`update db -e AT=${Date.now()} --yes`));

const move = (hosts: VolumeHosts): Promise<number> =>
  awayFor(hosts, () => hosts.skep(`volume move data ${ext4Host} --yes`));

async function awayFor({ shell, volume }: VolumeHosts, change: () => Promise<unknown>): Promise<number> {
  const notes = async (): Promise<number[]> => {
    const { home = '', folder } = await volume();
    return (await shell(home, `sleep 0.5; cat ${folder}/ledger`)).trim().split('\n').map(Number);
  };
  const before = await notes();
  await change();
  const after = await notes();
  if (before.some((note, place) => after[place] !== note)) throw new Error('a write was lost');
  return Math.max(
    ...after.slice(before.length).map((note, place) => note - (after[before.length + place - 1] ?? 0)),
  );
}

async function backUp({ skep, shell, volume }: VolumeHosts, host: string): Promise<number> {
  await shell(host, 'mkdir -p /var/backups/skep');
  await skep(
    `volume backup-config data --to /var/backups/skep/${Date.now()} --schedule never --pause-limit 5m --yes`,
  );
  const pauseMs = (await volume()).backup?.last?.pauseMs;
  await skep('volume backup-config data --off --yes');
  return (pauseMs ?? Number.NaN) / 1_000;
}
