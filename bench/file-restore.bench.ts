/**
 * `skep volume get` of one small file from a 5 GB backup, against `restic dump` on the same host and repository. It then
 * downloads two large files, and reports the peak memory of the agent and the CLI after each.
 */

import { shellWord } from '../src/base/core/text.ts';
import { foundCluster } from '../test/kit/host-cluster.ts';
import { isOnHosts, measureOnHosts, programOnHosts, rigHere } from './hosts/rig.ts';
import type { BenchOptions, Measured } from './report.ts';
import { median } from './report.ts';
import { longMs, secondsOf } from './volumes/hosts.ts';

export const ratioOf = { figure: 'small_file_s', better: 'less' } as const;

const target = '/var/backups/skep/data';

/** BusyBox's `time` reports four times the real peak, so the CLI records its own. */
const peakRecorder =
  "process.on('exit', () => require('fs').writeFileSync('peak', String(process.resourceUsage().maxRSS)))";

export async function measure(options: BenchOptions): Promise<Measured> {
  process.env['RIG_DISK'] ??= '40G';
  if (!isOnHosts()) return await measureOnHosts('file-restore', 1, options);

  const rig = rigHere();
  await foundCluster({ rig, hosts: ['h1'], servers: 1, program: programOnHosts() });
  // The installed command also uses a compile cache.
  const skep = `NODE_COMPILE_CACHE=/root/cache ${programOnHosts().map(shellWord).join(' ')}`;
  const shell = (command: string) => rig.run(['exec', 'h1', 'sh', '-ec', command], longMs);

  const unitMb = options.quick ? 2 : 500;
  await shell(`mkdir seed; echo invoice >seed/a.pdf; tar -C seed -c . | ${skep} volume import data`);
  const { folder } = JSON.parse(await shell(`${skep} volume show data -o json`)) as { folder: string };
  await shell(`cd ${folder}; head -c ${unitMb}MB /dev/urandom >medium; head -c ${8 * unitMb}MB /dev/urandom >large
    mkdir many; head -c ${unitMb}MB /dev/urandom | split -b 50000 - many/`);
  await shell(
    `echo bench >password; ${skep} volume backup-config data --to ${target} --password-stdin <password`,
  );

  const timed = (command: string) => secondsOf(() => shell(`rm -f a.pdf; ${command}; grep -q invoice a.pdf`));
  const samples = options.quick ? 1 : 7;
  const rounds = [];
  // The first round fills both caches.
  for (let round = 0; round <= samples; round++)
    rounds.push({
      ours: await timed(`${skep} volume get data /a.pdf .`),
      restic: await timed(`restic -r ${target} -p password dump --no-lock latest /data/a.pdf >a.pdf`),
    });

  const ours: Record<string, number> = { small_file_s: median(rounds.slice(1).map((round) => round.ours)) };
  await shell(`echo ${shellWord(peakRecorder)} >peak.cjs`);
  for (const name of ['medium', 'large']) {
    const peaks =
      await shell(`NODE_OPTIONS='-r ./peak.cjs' ${skep} volume get data /${name} .; cmp ${name} ${folder}/${name}
    rm ${name}; cat peak; echo; awk '$1 == "VmHWM:" { print $2 }' /proc/$(cat /run/agent.pid)/status`);
    const [cli, agent] = peaks.split('\n');
    ours[`${name}_cli_mb`] = Number(cli) / 1_024;
    ours[`${name}_agent_mb`] = Number(agent) / 1_024;
  }
  return {
    ours,
    peers: { restic: { small_file_s: median(rounds.slice(1).map((round) => round.restic)) } },
    samples,
  };
}
