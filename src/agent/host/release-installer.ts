/**
 * Installs another release using the running release's install.sh. The script restarts the agent, so it runs in its own
 * systemd unit or process session, and writes its output and status to files for the next agent.
 */

import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { UpgradeReport } from '../../api/auth/server-shapes.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import { runShortProgram } from '../../base/short-program.ts';
import { isUnderSystemd } from '../../base/systemd.ts';
import type { Installer, InstallerAction } from '../host.ts';

/** A timeout well beyond the duration of a normal installation. */
const runDeadlineMs = 15 * 60_000;
const pollMs = 200;
const systemdLimits = { deadlineMs: 120_000 };
const reportLines = 40;
const lineChars = 500;
const unit = 'skep-upgrade';

/** `$0` is the directory. The other arguments are those of install.sh. */
const script = [
  'sh "$@" >"$0/log" 2>&1 </dev/null',
  'echo $? >"$0/status.new"',
  'rm -f "$0/incoming.run" "$0/running"',
  'mv "$0/status.new" "$0/status"',
].join('; ');

/** Variables that locate this installation. Options from the original install must not be applied again. */
const kept = [
  'PATH',
  'HOME',
  'DOCKER_HOST',
  'SKEP_INSTALL_ROOT',
  'SKEP_INSTALL_PORT_BASE',
  'SKEP_INSTALL_INIT',
];

export interface ReleaseInstallerOptions {
  /** The install.sh beside the running program. */
  readonly script: string;
  /** The directory for the release file, the log and the status. */
  readonly folder: string;
  readonly clock: Clock;
}

/** Returns the installer, or undefined if Skep was not installed with install.sh. */
export function releaseInstaller(options: ReleaseInstallerOptions): Installer | undefined {
  if (!existsSync(options.script)) return undefined;
  const { folder, clock } = options;
  return {
    receive: (chunks, announced) => receive(folder, chunks, announced),
    async run(action, signal) {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      await refuseSecond(folder);
      await rm(join(folder, 'status'), { force: true });
      await writeDurably(join(folder, 'running'), '');
      await launch(folder, [options.script, ...words(action, folder)]);
      return await ended(folder, clock, signal);
    },
    async last(signal) {
      if (existsSync(join(folder, 'status')) || existsSync(join(folder, 'running'))) {
        return await ended(folder, clock, signal);
      }
      throw new SkepError('ResourceNotFound', 'this host has not been upgraded through its agent yet');
    },
  };
}

function words(action: InstallerAction, folder: string): string[] {
  const file = ['--from-file', join(folder, 'incoming.run'), '--yes'];
  switch (action) {
    case 'install':
      return file;
    case 'check':
      return ['--check', ...file];
    case 'rollback':
      // `skep upgrade` has already checked the records, before rolling back the first host.
      return ['--rollback', '--force', '--yes'];
  }
}

async function receive(
  folder: string,
  chunks: AsyncIterable<Uint8Array>,
  { bytes, sha256 }: { readonly bytes: number; readonly sha256: string },
): Promise<void> {
  const path = join(folder, 'incoming.run');
  const hash = createHash('sha256');
  let left = bytes;
  async function* announced(): AsyncIterable<Uint8Array> {
    for await (const chunk of chunks) {
      hash.update(chunk);
      yield chunk;
      left -= chunk.length;
      if (left <= 0) break;
    }
  }
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await writeDurably(path, announced());
  } catch (error) {
    await rm(path, { force: true });
    throw new SkepError(
      'InsufficientResources',
      `cannot save the release in ${folder}: ${messageOf(error)}`,
      {
        hint: `free up space: df -h ${folder}`,
        cause: error,
      },
    );
  }
  if (left === 0 && hash.digest('hex') === sha256) return;
  await rm(path, { force: true });
  throw new SkepError('InvalidRequest', 'the release file is incomplete or was corrupted in transit', {
    hint: 'run the same command again',
  });
}

/** A killed install leaves its `running` file behind, so check the unit. install.sh also refuses concurrent runs. */
async function refuseSecond(folder: string): Promise<void> {
  if (!isUnderSystemd() || !existsSync(join(folder, 'running'))) return;
  const isActive = await runShortProgram('systemctl', ['is-active', '--quiet', unit], systemdLimits).then(
    () => true,
    () => false,
  );
  if (!isActive) return;
  throw new SkepError('ResourceConflict', 'another upgrade of this host is in progress', {
    hint: `check its progress in ${join(folder, 'log')}`,
  });
}

async function launch(folder: string, args: readonly string[]): Promise<void> {
  const command = ['-c', script, folder, ...args];
  if (isUnderSystemd()) {
    const words = ['--quiet', '--collect', `--unit=${unit}`, 'sh', ...command];
    await runShortProgram('systemd-run', words, systemdLimits).catch((error: unknown) => {
      throw new SkepError(
        'InvalidStateTransition',
        `systemd did not start the upgrade: ${messageOf(error)}`,
        {
          hint: 'upgrade this host manually: install.sh --from-file FILE',
        },
      );
    });
    return;
  }
  const env = Object.fromEntries(kept.map((name) => [name, process.env[name]]));
  const child = spawn('sh', command, { cwd: '/', detached: true, stdio: 'ignore', env });
  await new Promise<void>((resolve, reject) => {
    child.once('spawn', resolve);
    child.once('error', reject);
  });
  child.unref();
}

async function ended(folder: string, clock: Clock, signal: AbortSignal): Promise<UpgradeReport> {
  const late = (): SkepError =>
    new SkepError('Timeout', `install.sh did not finish within ${runDeadlineMs / 60_000} minutes`, {
      hint: `check its output in ${join(folder, 'log')}`,
    });
  const code = await withDeadline(clock, runDeadlineMs, signal, late, async (inner) => {
    for (;;) {
      const text = await readFile(join(folder, 'status'), 'utf8').catch(() => undefined);
      if (text !== undefined) return Number.parseInt(text, 10);
      await clock.sleep(pollMs, inner);
    }
  });
  const log = await readFile(join(folder, 'log'), 'utf8').catch(
    () => "the installer's output is unavailable",
  );
  const lines = log.split('\n').filter((line) => line.trim() !== '');
  return { code, lines: lines.slice(-reportLines).map((line) => line.slice(0, lineChars)) };
}
