/** The last check of every scenario: its cluster must become quiet. */
import { setTimeout as sleep } from 'node:timers/promises';
import { defaults } from '../../../src/model/defaults.ts';
import type { Notes } from '../notes.ts';
import { type Host, takeSnapshot } from './hosts.ts';
import { elapsedMs, findNoise, quietMs, runsAgent, type Snapshot } from './judge.ts';

/** A crash is reported for this long. */
const settleMs = defaults.crashResetAfterMs;
const pollMs = 10_000;
/** In real time, in case a host's clock stops. */
const timeoutMs = 30 * 60_000;

/** @param expected findings whose cause the scenario leaves in place */
export async function checkQuiet(notes: Notes, hosts: readonly Host[], expected?: RegExp): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  let first: Snapshot[] | undefined;

  for (;;) {
    const snapshots = await Promise.all(hosts.map(takeSnapshot));
    const noise = findNoise(snapshots).filter((finding) => expected?.test(finding) !== true);
    if (noise.length === 0 && !snapshots.some(runsAgent))
      return notes.say('no agent is left to check for noise');

    first ??= snapshots;
    const isLate = elapsedMs(first, snapshots) > settleMs + quietMs || performance.now() > deadline;
    if (noise.length === 0 || isLate)
      return notes.holds('the cluster is quiet', noise.length === 0, noise.join('\n'));
    notes.say(`not quiet yet (${noise.length}): ${noise[0]?.slice(0, 200)}`);
    await sleep(pollMs);
  }
}
