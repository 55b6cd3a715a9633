/** Measures everything that could leak on the hosts and in the terminal UI. */

import { run } from '../../kit/e2e-cluster.ts';
import { laptop } from '../hosts/laptop.ts';
import { clientNetwork, fileOn, must } from '../hosts/rig.ts';
import { storeOptions } from '../hosts/store-watch.ts';
import type { Sample } from './growth.ts';

/** To find a leak, send SIGPWR twice, some rounds apart, and compare the heap snapshots in /var/lib/skep. */
export const probeOptions =
  '--expose-gc --require=/opt/probe.cjs --heapsnapshot-signal=SIGPWR --diagnostic-dir=/var/lib/skep';

/** Each script prints lines of "VALUE NAME". */
const processGauges = (name: string, pid: string): string => `pid=${pid}; heap=/run/skep/heap-$pid
  rm -f $heap; kill -VTALRM $pid && timeout 60 sh -c "until [ -s $heap ]; do sleep 0.1; done" || exit 1
  echo $(($(cat $heap) / 1024)) ${name} heap KiB
  awk '/RssAnon/ { print $2, "${name} resident KiB" }' /proc/$pid/status
  echo $(ls /proc/$pid/fd | wc -l) ${name} open files
  echo $(pgrep -cP $pid) ${name} child processes`;

const hostGauges = `${processGauges('agent', '$(systemctl show -P MainPID skep)')}
  echo $(ps -e | wc -l) processes
  echo $(nft list ruleset 2>/dev/null | tr , '\\n' | wc -l) firewall rules and elements
  echo $(wc -l </proc/1/mounts) mounts
  echo $(ip -o link | wc -l) network interfaces
  echo $(docker ps -aq | wc -l) containers
  echo $(docker volume ls -q | wc -l) Docker volumes
  echo $(docker images -aq | wc -l) images
  for path in /var/lib/skep/*/ /var/lib/docker/containers/ /run/skep/ /tmp/ /var/tmp/; do
    echo $(du -sk $path 2>/dev/null) KiB
    echo $(find $path 2>/dev/null | wc -l) $path files
  done`;

async function storeGauges(hosts: readonly string[]): Promise<string> {
  const pki = fileOn('h1', 'var/lib/skep/pki');
  const options = storeOptions({ ca: `${pki}/store-ca.pem`, pair: `${pki}/store.pem` }, hosts);
  const words = [`--net=${clientNetwork}`, 'etcdctl', ...options, 'get', '', '--prefix', '-w', 'json'];
  const { code, stdout, stderr } = await run('nsenter', [...words, '--command-timeout=30s'], {
    deadlineMs: 60_000,
  });
  if (code !== 0) throw new Error(`etcdctl failed: ${stderr}`);

  const { kvs } = JSON.parse(stdout) as { kvs: { key: string; value?: string }[] };
  return kvs
    .map(({ key, value = '' }) => {
      const kind = atob(key)
        .replace(/^\/?skep\/(v\d+\/)?/, '')
        .split('/')[0];
      return `1 store ${kind} keys\n${atob(value).length} store ${kind} bytes`;
    })
    .join('\n');
}

/** Sums each gauge over all hosts, so that it does not depend on where the leader or a volume is. */
export async function takeSample(hosts: readonly string[]): Promise<Sample> {
  const reports = await Promise.all([
    ...hosts.map((host) => must(host, hostGauges)),
    must(laptop, processGauges('UI', '$(cat /run/ui.pid)')),
    storeGauges(hosts),
  ]);

  const sample: Record<string, number> = {};
  for (const [, value, name = ''] of reports.join('\n').matchAll(/^(\d+) (.+)$/gm))
    sample[name] = (sample[name] ?? 0) + Number(value);
  return sample;
}
