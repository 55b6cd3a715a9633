/**
 * Selects a server's etcd binary. The release's binary is used if its minor version matches the previous one. Otherwise
 * a saved copy of the previous binary runs, so upgrades and rollbacks never change the data format. The exception is a
 * release from `skep upgrade --etcd-minor`, which carries a single-use permit.
 */
import { createReadStream, existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join } from 'node:path';
import { messageOf } from '../base/core/errors.ts';
import { writeDurably } from '../base/durable.ts';
import type { Log } from '../base/log.ts';
import { runShortProgram } from '../base/short-program.ts';
import { etcdVersionIn, isTestedUpgrade, minorOf, upgradePermitFile } from '../model/etcd-version.ts';
import { etcdDataDirectory } from '../store/core/etcd-args.ts';
import { findEtcd } from '../store/etcd/etcd-process.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { defaultEtcd } from './script-path.ts';

export interface EtcdProgram {
  readonly binary: string;
  /** True if the running etcd has a different version and must be restarted. */
  readonly replacesRunning?: boolean;
}

const versionDeadlineMs = 60_000;

/** Returns undefined if the binary cannot run on this host. */
const versionOf = (program: string): Promise<string | undefined> =>
  runShortProgram(program, ['--version'], {
    env: { PATH: process.env['PATH'], ETCD_UNSUPPORTED_ARCH: process.arch },
    deadlineMs: versionDeadlineMs,
  }).then(
    ({ stdout }) => etcdVersionIn(stdout),
    () => undefined,
  );

async function copy(from: string, to: string): Promise<void> {
  const made = await mkdir(dirname(to), { recursive: true, mode: 0o700 });
  await writeDurably(to, createReadStream(from), { mode: 0o700 }).catch(async (error: unknown) => {
    // Do not leave an empty directory, which is a marker; see `forgetEtcdProgram`.
    if (made !== undefined) await rm(made, { recursive: true });
    throw error;
  });
}

/** Releases up to 0.2.0 saved no copy. They ran their bundled etcd, or else the one on the PATH. */
function etcdOfReleaseBefore(offered: string): string | undefined {
  const own = realpathSync(dirname(offered));
  if (basename(dirname(own)) !== 'releases') return undefined;
  const [before] = readdirSync(dirname(own))
    .map((name) => join(dirname(own), name))
    .filter((release) => release !== own && !basename(release).startsWith('.'))
    .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs);
  if (before === undefined) return undefined;
  const places = [before, ...(process.env['PATH'] ?? '').split(':')];
  return places
    .map((place) => join(place, 'etcd'))
    .find((program) => existsSync(program) && realpathSync(dirname(program)) !== own);
}

const spareOf = (dataDir: string): string => join(dataDir, 'etcd-program', 'etcd');

/**
 * Makes the next start use the release's etcd. The directory remains as a marker to ignore earlier releases' binaries.
 */
export async function forgetEtcdProgram(dataDir: string): Promise<void> {
  const spare = spareOf(dataDir);
  await rm(spare, { force: true });
  await mkdir(dirname(spare), { recursive: true, mode: 0o700 });
}

/** `etcdBinary` may upgrade the data, so the server must keep that minor version after the setting is removed. */
async function rememberOverride(etcdBinary: string, dataDir: string): Promise<void> {
  const spare = spareOf(dataDir);
  const [version, kept] = await Promise.all([versionOf(etcdBinary), versionOf(spare)]);
  if (version === undefined || version === kept) return;

  await (isAbsolute(etcdBinary) ? copy(etcdBinary, spare) : forgetEtcdProgram(dataDir));
}

/**
 * The file that will mark the release's permit as used; undefined without an unused permit. A permit works only once, so
 * that a server stays on the previous etcd after the operator has gone back to it.
 */
function pendingReceipt(offered: string, spare: string): string | undefined {
  const permit = join(dirname(offered), upgradePermitFile);
  if (!isAbsolute(offered) || !existsSync(permit)) return undefined;

  const receipt = join(dirname(spare), `upgraded-${readFileSync(permit, 'utf8').trim()}`);
  return existsSync(receipt) ? undefined : receipt;
}

export async function etcdProgram(
  { dataDir, etcdBinary }: Pick<AgentConfig, 'dataDir' | 'etcdBinary'>,
  log: Log,
  offered = defaultEtcd(),
): Promise<EtcdProgram> {
  const spare = spareOf(dataDir);
  const isOfRelease = isAbsolute(offered);
  if (!isOfRelease && !existsSync(spare)) return { binary: etcdBinary ?? offered };

  // A full disk must not keep the server down. The next start tries again.
  const warn = (error: unknown): void => log.warn('etcd.copy_not_updated', { reason: messageOf(error) });
  if (etcdBinary !== undefined) {
    await rememberOverride(etcdBinary, dataDir).catch(warn);
    return { binary: etcdBinary };
  }

  const memberDir = join(dataDir, 'etcd');
  const living = await findEtcd(offered, memberDir);
  const isFromOlderSkep = !existsSync(dirname(spare)) && existsSync(etcdDataDirectory(memberDir));
  const stopped = isFromOlderSkep ? etcdOfReleaseBefore(offered) : spare;
  const earlier = living === undefined ? stopped : `/proc/${living.pid}/exe`;
  const [next, before, kept] = await Promise.all(
    [offered, earlier, spare].map(async (one) => one && (await versionOf(one))),
  );
  const receipt = pendingReceipt(offered, spare);

  if (earlier && before && (next === undefined || minorOf(next) !== minorOf(before))) {
    if (receipt === undefined || next === undefined || !isTestedUpgrade(before, next)) {
      if (before !== kept) await copy(earlier, spare);
      log.warn('etcd.version_kept', {
        version: before,
        offered: next ?? 'a binary that cannot run on this host',
      });
      return { binary: spare };
    }

    // Both copies must exist before the data changes. If one fails, the agent exits and the installer rolls back.
    await copy(earlier, `${spare}-${minorOf(before)}`);
    await copy(offered, spare);
    log.info('etcd.upgrading', { from: before, to: next });
  } else if (isOfRelease && next !== undefined && next !== kept) await copy(offered, spare).catch(warn);

  if (receipt !== undefined) await writeDurably(receipt, '').catch(warn);
  return { binary: offered, replacesRunning: isOfRelease && living !== undefined && before !== next };
}
