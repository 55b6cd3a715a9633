/**
 * `skep server recover`: makes this server the only one after most were lost for good. It keeps all its data, and
 * makes a copy first. The other servers must never start again with their old data, because they would be a second
 * cluster of the same name.
 */

import { existsSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { SkepError } from '../base/core/errors.ts';
import { randomName } from '../base/core/rng.ts';
import { syncTree } from '../base/durable.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { systemRng } from '../base/node/system-rng.ts';
import type { Bbs } from '../store/bbs.ts';
import { encode } from '../store/core/codec.ts';
import { etcdDataDirectory } from '../store/core/etcd-args.ts';
import { eventKey, root } from '../store/core/keys.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { recoveryPlan, stampOf } from './core/restoring.ts';
import { endLeftEtcd, etcdDirectoryOf, holdServer, unfinished, withEtcd } from './new-store.ts';

export interface RecoverRequest {
  readonly config: AgentConfig;
  readonly signal: AbortSignal;
  /** Asks before anything changes; throws when the answer is no. */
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

/** @throws SkepError `InvalidRequest` where no server ever was, `ResourceConflict` while the agent runs */
export async function recover({ config, signal, confirm, say }: RecoverRequest): Promise<Recovery> {
  const lock = await holdServer(config, 'recover');
  try {
    const folder = etcdDirectoryOf(config);
    if (!existsSync(join(etcdDataDirectory(folder), 'member'))) {
      throw new SkepError('InvalidRequest', `${folder} holds no state: this host was never a server`, {
        hint: 'run it on a server that survived, or restore a backup: skep backup restore FILE',
      });
    }
    await confirm();
    if (await endLeftEtcd(config, folder)) say('The etcd that the agent left running was ended.');
    const copiedTo = `${folder}.before-recover-${stampOf(systemClock.now())}`;
    await cp(folder, copiedTo, { recursive: true, errorOnExist: true, force: false });
    await syncTree(copiedTo, signal);
    const how = {
      dataDir: folder,
      initialClusterState: 'existing',
      clusterToken: randomName(systemRng),
      forceNewCluster: true,
    } as const;
    const told = await withEtcd(config, how, signal, (bbs) => settle(bbs, config, signal)).catch(
      (error: unknown) => {
        const next = `Then type the command again. A copy of the old data is in ${copiedTo}`;
        throw unfinished(error, 'the recovery is not complete', next);
      },
    );
    return { ...told, copiedTo };
  } finally {
    lock.close();
  }
}

async function settle(
  bbs: Bbs,
  { name }: AgentConfig,
  signal: AbortSignal,
): Promise<Omit<Recovery, 'copiedTo'>> {
  const { revision, records } = await bbs.list(root, { signal });
  const at = systemClock.now();
  const { puts, deletes, dropped } = recoveryPlan(records, { server: name, revision, at });
  const message = `made the only server after the majority was lost; the state is of revision ${revision}`;
  const event = { v: 1, type: 'backup.restored', at, subject: name, message } as const;
  const noted = { key: eventKey(at, randomName(systemRng)), value: encode('event', event) };
  const mutations = [...puts, noted].map((put) => ({ compare: [], puts: [put] }));
  // The deletes come last, so that the command can be repeated if it is interrupted.
  await bbs.commit([...mutations, { compare: [], puts: [], deletes }], { signal });
  return { records: records.length, revision, dropped };
}
