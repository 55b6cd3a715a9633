/** Scenario 190: the same operations on 3 and on 30 hosts, each with its own agent and Docker daemon. */
import { readFileSync } from 'node:fs';
import type { Playable } from '../definition.ts';
import { nextVersion, releaseFile } from '../hosts/releases.ts';
import { must, usualRig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { operations, survivorsOf } from './operations.ts';

/** Fifty hosts overload a two-core machine, even at the first deployment. */
const [few, many] = [3, 30];

/** All hosts share this machine's cores, so ten times the work takes ten times as long. Allow another 50% for noise. */
const slowdownLimit = (1.5 * many) / few;

export const manyHostsRow: Playable = {
  id: 190,
  name: 'many-hosts',
  fault: `On ${few} and on ${many} hosts: a deployment, an image push, an update under load, logs, a backup, the loss of one or five hosts and an upgrade`,
  outcome: 'Everything succeeds, no request fails, and time and memory grow no faster than the cluster',
  packages: ['openssh-server'],
  headline: /slowdown/,
  async play(notes) {
    requireKernelLimits();
    // Build both releases before anything is timed.
    releaseFile();
    releaseFile(nextVersion);

    const small = await runOperations(notes, few);
    await usualRig.run(['down']);
    const large = await runOperations(notes, many);

    for (const [name, seconds] of large.seconds)
      notes.count(
        `slowdown of ${name}`,
        Number((seconds / (small.seconds.get(name) ?? 0)).toFixed(1)),
        slowdownLimit,
      );
    notes.count(`MiB of the largest agent, from ${small.agentMb}`, large.agentMb, 2 * small.agentMb);
  },
};

/** These limits are shared by all network namespaces. */
function requireKernelLimits(): void {
  const needed = {
    'net.ipv4.neigh.default.gc_thresh3': 2 * many ** 2,
    'fs.inotify.max_user_instances': 16 * many,
  };
  for (const [name, value] of Object.entries(needed))
    if (Number(readFileSync(`/proc/sys/${name.replaceAll('.', '/')}`, 'utf8')) < value)
      throw new Error(`${many} hosts need a higher kernel limit. Run: sysctl -w ${name}=${value}`);
}

async function runOperations(notes: Notes, count: number) {
  const hosts = Array.from({ length: count }, (_, index) => `h${index + 1}`);
  await usualRig.run(['up', String(count)], 1_200_000);
  await usualRig.run(['weigh', '16']);
  // With an equal share, a server would have a fifteenth of a core.
  for (const server of hosts.slice(0, 3)) await usualRig.run(['weigh', String(Math.ceil(count / 5)), server]);

  const seconds = new Map<string, number>();
  let agentMb = 0;
  for (const [name, operate] of Object.entries(operations)) {
    const start = performance.now();
    await operate(notes, hosts);
    seconds.set(name, (performance.now() - start) / 1_000);

    const peaks = await Promise.all(survivorsOf(hosts).slice(0, 4).map(peakMemoryMb));
    agentMb = Math.max(agentMb, ...peaks);
    notes.say(`TIME ${name} on ${count} hosts: ${seconds.get(name)?.toFixed(1)} s, peak MiB ${peaks.join()}`);
  }
  return { seconds, agentMb };
}

const peakMemoryMb = async (host: string): Promise<number> =>
  Number(await must(host, "awk '/VmHWM/ { print int($2 / 1024) }' /proc/$(cat /run/skep/agent.pid)/status"));
