/** Reboots this host through systemd, and detects whether package updates require a reboot. */
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { release } from 'node:os';
import { join } from 'node:path';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { hostBootHere, hostUptimeMs } from '../../base/host-boot.ts';
import { outputOfFailure, runShortProgram } from '../../base/short-program.ts';
import { isUnderSystemd } from '../../base/systemd.ts';
import type { Rebooter } from '../reboots.ts';

const unit = 'skep-reboot';
const systemdDeadlineMs = 10_000;

/** Returns undefined if the kernel reports no boot ID. */
export function hostRebooter(): Rebooter | undefined {
  const hostBoot = hostBootHere();
  if (hostBoot === undefined) return undefined;
  return {
    hostBoot,
    uptimeMs: hostUptimeMs,
    hasSystemd: isUnderSystemd(),
    neededFor: () => rebootNeededFor('/', release()),
    reboot,
  };
}

const run = (program: string, ...args: string[]) =>
  runShortProgram(program, args, { deadlineMs: systemdDeadlineMs });

/**
 * Uses a separate unit, because the agent's is not allowed to reboot. The delay lets the response reach the operator.
 */
async function reboot(): Promise<void> {
  try {
    await run(
      'systemd-run',
      '--quiet',
      '--collect',
      `--unit=${unit}`,
      'sh',
      '-c',
      'sleep 2; systemctl reboot',
    );
  } catch (error) {
    const { stdout } = await run('systemctl', 'is-system-running').catch(outputOfFailure);
    if (stdout.trim() === 'stopping') return;
    await run('systemctl', 'is-active', '--quiet', unit).catch(() => {
      throw new SkepError('InvalidStateTransition', `systemd did not start the reboot: ${messageOf(error)}`);
    });
  }
}

/**
 * Ubuntu, and Debian with unattended-upgrades, leave a flag file in /run. Elsewhere, a newer kernel is the only sign.
 * @param running the running kernel's release
 */
export async function rebootNeededFor(root: string, running: string): Promise<string | undefined> {
  const flag = join(root, 'run/reboot-required');
  if (existsSync(flag)) {
    const packages = (await readFile(`${flag}.pkgs`, 'utf8').catch(() => '')).split(/\s+/).filter(Boolean);
    return packages.length === 0 ? '/run/reboot-required' : someOf([...new Set(packages)], 3);
  }
  const files = await readdir(join(root, 'boot')).catch(() => []);
  const kernels = files.flatMap((name) => /^vmlinuz-(\d.*)$/.exec(name)?.[1] ?? []);
  // A kernel of another flavour, such as the rescue kernel or that of a container's host, is not an upgrade.
  const flavour = (kernel: string): string => kernel.replaceAll(/[^a-z]/gi, '');
  const [newest] = kernels
    .filter((kernel) => flavour(kernel) === flavour(running))
    .sort((a, b) => byVersion(b, a));
  return newest !== undefined && byVersion(newest, running) > 0 ? `kernel ${newest}` : undefined;
}

const byVersion = (a: string, b: string): number => {
  const [first, second] = [a, b].map((text) => (text.match(/\d+/g) ?? []).map(Number));
  return first?.map((number, at) => number - (second?.[at] ?? 0)).find((gap) => gap !== 0) ?? 0;
};
