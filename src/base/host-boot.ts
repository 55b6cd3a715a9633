/** Identifies this machine's current boot and reports its uptime. */
import { existsSync, readFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { statField } from './core/proc-stat.ts';

const bootIdFile = '/proc/sys/kernel/random/boot_id';
/** /proc counts in hundredths of a second. */
const tickMs = 10;

/** Returns undefined if the kernel has no boot ID, as on macOS. */
export function hostBootHere(): string | undefined {
  // In a host that is a container, systemd's sandbox can hide the host's ID from the agent. PID 1 still sees it.
  const file = [`/proc/1/root${bootIdFile}`, bootIdFile].find((path) => existsSync(path));
  if (file === undefined) return undefined;
  // A host that is a container keeps its kernel when it reboots, but gets a new PID 1.
  return `${readFileSync(file, 'utf8').trim()}-${startOf('1') ?? 0}`;
}

/** The age of PID 1, because the uptime of a container may be that of its kernel. */
export function hostUptimeMs(): number {
  const [init, own] = [startOf('1'), startOf('self')];
  if (init === undefined || own === undefined) return Math.round(uptime() * 1_000);
  return Math.round((own - init) * tickMs + process.uptime() * 1_000);
}

function startOf(pid: string): number | undefined {
  try {
    return Number(statField(readFileSync(`/proc/${pid}/stat`, 'utf8'), 'startTime'));
  } catch {
    // With hidepid, only root sees PID 1.
    return undefined;
  }
}
