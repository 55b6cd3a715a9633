/**
 * `skep server recover`: makes this the only server after quorum is permanently lost. It keeps all its data, and makes
 * a copy first. The other servers must never restart with their old data, or they would form a second cluster with the
 * same name.
 */

import { existsSync } from 'node:fs';
import { cp, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { withDeadline } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { randomName } from '../base/core/rng.ts';
import { spanOf } from '../base/core/words.ts';
import { syncTree } from '../base/durable.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { systemRng } from '../base/node/system-rng.ts';
import type { Bbs } from '../store/bbs.ts';
import { encode } from '../store/core/codec.ts';
import { etcdDataDirectory } from '../store/core/etcd-args.ts';
import { root } from '../store/core/keys.ts';
import { etcdLogPath } from '../store/etcd/hand-over.ts';
import { newEventKey } from '../store/new-event-key.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { recoveryPlan, stampOf } from './core/restoring.ts';
import { endLeftEtcd, etcdDirectoryOf, holdServer, unfinished, withEtcd } from './new-store.ts';

const minuteMs = 60_000;

export interface RecoverRequest {
  readonly config: AgentConfig;
  readonly signal: AbortSignal;
  /** Prompts before any change, and throws if the user declines. */
  confirm(): Promise<void>;
  say(line: string): void;
}

export interface Recovery {
  readonly records: number;
  readonly revision: number;
  /** Servers that no longer belong to the cluster. */
  readonly dropped: readonly string[];
  readonly copiedTo: string;
}

/** @throws SkepError `InvalidRequest` if this host was never a server, or `ResourceConflict` if the agent is running */
export async function recover({ config, signal, confirm, say }: RecoverRequest): Promise<Recovery> {
  const lock = await holdServer(config, 'recover');
  try {
    const folder = etcdDirectoryOf(config);
    if (!existsSync(join(etcdDataDirectory(folder), 'member'))) {
      throw new SkepError(
        'InvalidRequest',
        `no cluster state found in ${folder}: this host was never a server`,
        {
          hint: 'run this on a surviving server, or restore a backup: skep backup restore FILE',
        },
      );
    }
    await confirm();
    const step = stepper(signal, say);
    if (await step('checking for a running etcd', minuteMs, () => endLeftEtcd(config, folder)))
      say('Stopped the etcd process left running by the agent.');
    const copiedTo = `${folder}.before-recover-${stampOf(systemClock.now())}`;
    await step('copying the cluster state', 10 * minuteMs, async (inner) => {
      await cp(folder, copiedTo, { recursive: true, errorOnExist: true, force: false });
      await syncTree(copiedTo, inner);
    });
    const how = {
      dataDir: folder,
      initialClusterState: 'existing',
      clusterToken: randomName(systemRng),
      forceNewCluster: true,
    } as const;
    // No overall timeout: etcd's start, requests and stop each have their own, and it must not be left running.
    say('Starting etcd without the other servers ...');
    try {
      const told = await withEtcd(config, how, signal, (bbs) => settle(bbs, config, signal));
      await assertSnapshot(folder);
      return { ...told, copiedTo };
    } catch (error) {
      const next = `Then run the command again. A copy of the old data is in ${copiedTo}`;
      throw unfinished(error, 'recovery is incomplete', next);
    }
  } finally {
    lock.close();
  }
}

/** Returns a function that announces a step and runs it with a timeout. */
function stepper(signal: AbortSignal, say: RecoverRequest['say']) {
  return <T>(doing: string, deadlineMs: number, work: (signal: AbortSignal) => Promise<T>): Promise<T> => {
    say(`${doing.charAt(0).toUpperCase()}${doing.slice(1)} ...`);
    const late = (): SkepError =>
      new SkepError(
        'Timeout',
        `${doing} timed out after ${spanOf(deadlineMs)}; the cluster state is unchanged`,
        {
          hint: 'this is usually caused by an unresponsive disk: check dmesg for disk errors',
        },
      );
    return withDeadline(systemClock, deadlineMs, signal, late, work);
  };
}

/**
 * If the forced start dropped log entries that the database already has, etcd ignores as many new ones and never
 * responds to them. Short leases use up those positions in the log.
 */
async function waitUntilWritable(bbs: Bbs, signal: AbortSignal): Promise<void> {
  const done = new AbortController();
  const waiting = AbortSignal.any([signal, done.signal]);
  const attempts: Promise<string>[] = [];
  try {
    // The first attempt to time out ends the wait.
    for (;;) {
      attempts.push(bbs.grantLease(1_000, { signal: waiting }));
      if (await Promise.race([...attempts, systemClock.sleep(20, waiting)])) return;
    }
  } finally {
    done.abort();
  }
}

/** Without a snapshot, servers that join later could end up with a different state. */
async function assertSnapshot(folder: string): Promise<void> {
  const names = await readdir(join(etcdDataDirectory(folder), 'member', 'snap'));
  if (names.some((name) => name.endsWith('.snap'))) return;
  throw new SkepError('Unavailable', 'etcd did not save a snapshot', {
    hint: `check the free disk space and ${etcdLogPath(folder)}`,
  });
}

async function settle(
  bbs: Bbs,
  { name }: AgentConfig,
  signal: AbortSignal,
): Promise<Omit<Recovery, 'copiedTo'>> {
  await waitUntilWritable(bbs, signal);

  const { revision, records } = await bbs.list(root, { signal });
  const at = systemClock.now();
  const { puts, deletes, dropped } = recoveryPlan(records, { server: name, revision, at });
  const message = `recovered as the only server after loss of quorum, at state revision ${revision}`;
  const event = { v: 1, type: 'backup.restored', at, subject: name, message } as const;
  const noted = { key: newEventKey(at, systemRng), value: encode('event', event) };
  const mutations = [...puts, noted].map((put) => ({ compare: [], puts: [put] }));
  // The deletes come last, so that the command can be repeated if it is interrupted.
  await bbs.commit([...mutations, { compare: [], puts: [], deletes }], { signal });
  return { records: records.length, revision, dropped };
}
