/**
 * Chooses the etcd program of a server. A release brings one, and it runs if it has the minor version that the server
 * had. Otherwise a copy of the earlier program runs, so neither an upgrade nor a rollback changes the format of the data.
 */
import { execFile } from 'node:child_process';
import { createReadStream, existsSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname, isAbsolute, join } from 'node:path';
import { promisify } from 'node:util';
import { messageOf } from '../base/core/errors.ts';
import { writeDurably } from '../base/durable.ts';
import type { Log } from '../base/log.ts';
import { etcdVersionIn, minorOf } from '../model/etcd-version.ts';
import { findEtcd } from '../store/etcd/etcd-process.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { defaultEtcd } from './script-path.ts';

export interface EtcdProgram {
  readonly binary: string;
  /** The etcd that runs has another version, so it must restart. */
  readonly replacesRunning?: boolean;
}

const versionDeadlineMs = 60_000;

/** Undefined: it does not run here. */
const versionOf = (program: string): Promise<string | undefined> =>
  promisify(execFile)(program, ['--version'], {
    env: { PATH: process.env['PATH'], ETCD_UNSUPPORTED_ARCH: process.arch },
    timeout: versionDeadlineMs,
  }).then(
    ({ stdout }) => etcdVersionIn(stdout),
    () => undefined,
  );

async function copy(from: string, to: string): Promise<void> {
  await mkdir(dirname(to), { recursive: true, mode: 0o700 });
  await writeDurably(to, createReadStream(from), { mode: 0o700 });
}

export async function etcdProgram(
  { dataDir, etcdBinary }: Pick<AgentConfig, 'dataDir' | 'etcdBinary'>,
  log: Log,
  offered = defaultEtcd(),
): Promise<EtcdProgram> {
  const spare = join(dataDir, 'etcd-program', 'etcd');
  if (etcdBinary !== undefined) {
    // The user's program may change the data's version, and the copy could not open them then.
    if (existsSync(spare)) await rm(spare);
    return { binary: etcdBinary };
  }
  const isOfRelease = isAbsolute(offered);
  if (!isOfRelease && !existsSync(spare)) return { binary: offered };
  const living = await findEtcd(offered, join(dataDir, 'etcd'));
  const running = living && `/proc/${living.pid}/exe`;
  const [next, kept, runs] = await Promise.all([offered, spare, running].map((one) => one && versionOf(one)));
  const before = runs ?? kept;
  if (before !== undefined && (next === undefined || minorOf(next) !== minorOf(before))) {
    if (running !== undefined && before !== kept) await copy(running, spare);
    log.warn('etcd.version_kept', { version: before, offered: next ?? 'one that does not run here' });
    return { binary: spare };
  }
  if (isOfRelease && next !== undefined && next !== kept) {
    // A full disk must not keep the server down. The next start tries again.
    await copy(offered, spare).catch((error) => log.warn('etcd.not_copied', { reason: messageOf(error) }));
  }
  return { binary: offered, replacesRunning: isOfRelease && runs !== undefined && runs !== next };
}
