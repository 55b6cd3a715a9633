/**
 * Moves 5 GB between hosts while a container writes 8 KiB at a random offset about 20 times a second. Downtime is the
 * gap between its last write on the old host and its first on the new one.
 * `skep volume move` is compared with rsync, `docker stop`, a second rsync and `docker run`, using the same container
 * and hosts and syncing to disk before the start. Both transfer directly between the hosts, over TLS or SSH.
 */
import { testImage } from '../../test/kit/e2e-cluster.ts';
import type { Rig } from '../../test/kit/rig.ts';
import type { BenchOptions, Measured, Measurements } from '../report.ts';
import { ext4Host as from, longMs, serverHost as to, until, type VolumeHosts } from './hosts.ts';

const fileMb = 16;

/** All hosts share one kernel, so uptime serves as a common clock. */
const writer = (files: number): string => `trap exit TERM; cd /data
[ -e ledger ] || { for f in $(seq ${files}); do head -c ${fileMb * 2 ** 20} /dev/urandom >$f; done; sync -f .; }
while :; do
  dd if=/dev/urandom of=$((RANDOM % ${files} + 1)) bs=8k count=1 seek=$((RANDOM % ${fileMb * 128})) conv=notrunc 2>/dev/null
  read now _ </proc/uptime; echo $now >>ledger; sleep 0.05
done`;

export async function measureMove(hosts: VolumeHosts, options: BenchOptions): Promise<Measured> {
  const { rig, skep, folder } = hosts;
  const script = writer(options.quick ? 8 : 320);
  const said = (name: string, figures: Measurements): Measurements => {
    options.say(
      `${name}: away for ${figures['away_s']?.toFixed(2)} s of ${figures['total_s']?.toFixed(1)} s`,
    );
    return figures;
  };

  await skep(`volume add data --host ${from}`);
  await skep(`run db ${testImage} -m 1024 -v data:/data -- sh -c`, script);
  const ours = await timed(rig, await folder(), async () => {
    await skep(`volume move data ${to}`);
    return await folder();
  });
  said('skep', ours);
  await hosts.removeAll();

  return { ours, peers: { rsync: said('rsync', await byHand(rig, script)) }, samples: 1 };
}

async function byHand(rig: Rig, script: string): Promise<Measurements> {
  const folder = '/var/lib/by-hand';
  const start = `docker run -d --name db -m 1024m -v ${folder}:/data ${testImage} sh -c '${script}'`;
  await rig.must(from, start);
  const rsync = `rsync -aHAXS --numeric-ids --delete --inplace --no-whole-file --modify-window=-1 ${folder}/ ${to}:${folder}/`;
  const on = (host: string, command: string) => rig.run(['exec', host, 'sh', '-ec', command], longMs);
  const figures = await timed(rig, folder, async () => {
    await on(from, `sync -f ${folder}; ${rsync}`);
    await on(to, `sync -f ${folder}`);
    await on(from, `docker stop db; ${rsync}`);
    await on(to, `sync -f ${folder}; ${start}`);
    return folder;
  });
  for (const host of [from, to]) await on(host, `docker rm -f db; rm -r ${folder}`);
  return figures;
}

/**
 * Times a move. Throws if a write is missing on the new host.
 * @param move returns the directory on the new host
 */
async function timed(rig: Rig, old: string, move: () => Promise<string>): Promise<Measurements> {
  await until(rig, from, `[ $(wc -l <${old}/ledger) -gt 20 ]`);
  const since = performance.now();
  const folder = await move();
  const total = (performance.now() - since) / 1_000;
  const before = (await rig.must(from, `cat ${old}/ledger`)).trim().split('\n');
  await until(rig, to, `[ $(wc -l <${folder}/ledger) -gt ${before.length} ]`);
  const after = (await rig.must(to, `cat ${folder}/ledger`)).trim().split('\n');
  if (before.some((row, place) => after[place] !== row)) throw new Error('the move has lost a write');
  return { away_s: Number(after[before.length]) - Number(before.at(-1)), total_s: total };
}
