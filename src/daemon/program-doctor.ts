/** The doctor's checks of HAProxy, dnsmasq and keepalived. They inspect the running processes, not the installed files. */
import { existsSync } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Check, Found } from '../api/status/doctor-shapes.ts';
import { runShortProgram } from '../base/short-program.ts';
import { isUnderSystemd } from '../base/systemd.ts';
import { programCheck, type RunningProgram } from '../router/core/running-program.ts';
import { detachedPid, systemdPid } from '../router/dns/name-server.ts';
import { keepalivedPid } from '../router/kernel/keepalived.ts';
import { found, type Limits } from '../router/kernel/network-probe.ts';
import { proxyCheck } from '../router/routes/core/proxy-doctor.ts';
import { HaproxyProcess } from '../router/routes/proxy/haproxy-process.ts';
import { readReplacedFiles } from '../router/update-watcher.ts';

type Pids = readonly (number | undefined)[];

export async function checkHaproxy(folder: string, limits: Limits): Promise<Check[]> {
  if (!existsSync(join(folder, 'haproxy.cfg'))) return [];
  const haproxy = new HaproxyProcess({ ...limits, folder, unit: undefined });
  // The first worker takes new connections. The others only finish theirs.
  const program = await inspect(async () => (await haproxy.pids('worker')).slice(0, 1), '-vv', limits);
  return [programCheck('network.haproxy', program, proxyCheck)];
}

export async function checkDnsmasq(folder: string, limits: Limits): Promise<Check[]> {
  if (!existsSync(join(folder, '1.conf'))) return [];
  const pidOf = (name: string) =>
    isUnderSystemd()
      ? systemdPid(Number.parseInt(name, 10), join(folder, name))
      : detachedPid(join(folder, name));
  const findPids = async (): Promise<Pids> =>
    await Promise.all((await readdir(folder)).filter((name) => /^\d+\.conf$/.test(name)).map(pidOf));
  return [programCheck('network.dnsmasq', await inspect(findPids, '--version', limits))];
}

export async function checkKeepalived(folder: string, limits: Limits): Promise<Check[]> {
  if (!existsSync(join(folder, 'keepalived.conf'))) return [];
  const program = await inspect(async () => [await keepalivedPid(folder, 'main')], '--version', limits);
  return [programCheck('network.keepalived', program)];
}

/** Describes an outdated process if there is one, and otherwise the first. */
function inspect(
  findPids: () => Promise<Pids>,
  flag: string,
  limits: Limits,
): Promise<Found<RunningProgram>> {
  return found(limits, async () => {
    const pids = (await findPids()).filter((one) => one !== undefined);
    const pid = pids.find((one) => readReplacedFiles(one).length > 0) ?? pids[0];
    if (pid === undefined) throw new Error('not running');

    const replacedFiles = readReplacedFiles(pid);
    return { replacedFiles, banner: await found(limits, ({ signal }) => readBanner(pid, flag, signal)) };
  });
}

/** The kernel keeps a replaced executable available for as long as a process runs it. */
async function readBanner(pid: number, flag: string, signal: AbortSignal): Promise<string> {
  // The process is unprivileged and we are root. An open file cannot be swapped between the check and the run.
  const file = await open(`/proc/${pid}/exe`);
  try {
    if ((await file.stat()).uid !== 0)
      throw new Error(`the executable of process ${pid} is not owned by root`);
    const path = `/proc/${process.pid}/fd/${file.fd}`;
    const { stdout, stderr } = await runShortProgram(path, [flag], { deadlineMs: 5_000, signal });
    return stdout + stderr;
  } finally {
    await file.close();
  }
}
