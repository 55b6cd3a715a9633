/**
 * Moves 5 GB from one host to another while a container writes 8 KiB to a random place about 20 times a second. The
 * container notes each write with its time, and it was away from its last write on one host to its first on the other.
 *
 * Beside `skep volume move`: rsync, `docker stop`, rsync again, `docker run`, with the same container and hosts, and with
 * the data on the disk before the start. The bytes of both go straight to the other host, with TLS or over ssh.
 */
import { eventually, testImage } from '../test/kit/e2e-cluster.ts';
import { foundCluster } from '../test/kit/host-cluster.ts';
import type { Rig } from '../test/kit/rig.ts';
import { isOnHosts, measureOnHosts, programOnHosts, rigHere } from './hosts/rig.ts';
import { sshBetween } from './hosts/ssh.ts';
import type { BenchOptions, Measured, Measurements } from './report.ts';

export const ratioOf = { figure: 'away_s', better: 'less' } as const;

const [from, to] = ['h2', 'h3'];
const fileMb = 16;
const longMs = 3_600_000;

/** All hosts share one kernel, so the uptime is one clock. */
const writer = (files: number): string => `trap exit TERM; cd /data
[ -e ledger ] || { for f in $(seq ${files}); do head -c ${fileMb * 2 ** 20} /dev/urandom >$f; done; sync -f .; }
while :; do
  dd if=/dev/urandom of=$((RANDOM % ${files} + 1)) bs=8k count=1 seek=$((RANDOM % ${fileMb * 128})) conv=notrunc 2>/dev/null
  read now _ </proc/uptime; echo $now >>ledger; sleep 0.05
done`;

export async function measure(options: BenchOptions): Promise<Measured> {
  if (!isOnHosts()) return await measureOnHosts('volume', 3, options);
  const rig = rigHere();
  const cluster = await foundCluster({ rig, hosts: ['h1', from, to], servers: 1, program: programOnHosts() });
  const script = writer(options.quick ? 8 : 320);
  const said = (name: string, figures: Measurements): Measurements => {
    options.say(
      `${name}: away for ${figures['away_s']?.toFixed(2)} s of ${figures['total_s']?.toFixed(1)} s`,
    );
    return figures;
  };

  const folder = async () =>
    (JSON.parse(await cluster.insist(['volume', 'show', 'data', '-o', 'json'])) as { folder: string }).folder;
  await cluster.insist(['volume', 'create', 'data', '--cell', from]);
  await cluster.insist(['run', 'db', testImage, '-m', '1024', '-v', 'data:/data', '--', 'sh', '-c', script]);
  const ours = await timed(rig, await folder(), async () => {
    await rig.run(['exec', 'h1', ...programOnHosts(), 'volume', 'move', 'data', to], longMs);
    return await folder();
  });
  said('skep', ours);
  await cluster.insist(['rm', 'db', '--yes']);
  await cluster.insist(['volume', 'rm', 'data', '--yes']);
  for (const host of [from, to]) await until(rig, host, '[ -z "$(ls /var/lib/skep/volumes)" ]');

  return { ours, peers: { rsync: said('rsync', await byHand(rig, script)) }, samples: 1 };
}

async function byHand(rig: Rig, script: string): Promise<Measurements> {
  const folder = '/var/lib/by-hand';
  const start = `docker run -d --name db -m 1024m -v ${folder}:/data ${testImage} sh -c '${script}'`;
  await sshBetween(rig, from, [to]);
  await rig.must(from, start);
  const rsync = `rsync -aHAXS --numeric-ids --delete --inplace --no-whole-file --modify-window=-1 ${folder}/ ${to}:${folder}/`;
  const on = (host: string, command: string) => rig.run(['exec', host, 'sh', '-ec', command], longMs);
  return await timed(rig, folder, async () => {
    await on(from, `sync -f ${folder}; ${rsync}`);
    await on(to, `sync -f ${folder}`);
    await on(from, `docker stop db; ${rsync}`);
    await on(to, `sync -f ${folder}; ${start}`);
    return folder;
  });
}

const until = (rig: Rig, host: string, command: string) =>
  eventually(`${host}: ${command}`, longMs, () => rig.must(host, `sleep 0.5; ${command}`));

/**
 * Throws when the new host lacks a write.
 * @param move returns the folder on the new host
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
