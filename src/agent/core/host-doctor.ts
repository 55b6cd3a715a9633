/** The doctor's host checks, based on the data from host/host-probe.ts. */

import { asked, atLeast, atMost, type Check, check, type Found } from '../../api/status/doctor-shapes.ts';
import type { HostProblem } from '../../model/host-problem.ts';
import { lackedBy, needsText, type Rootless } from '../../model/rootless.ts';
import { hostProblemText } from '../../wording/status/status-text.ts';
import { type Owner, ownerText } from './isolation.ts';
import { newerResticHint } from './restic-version.ts';
import { poolChecks, type VolumeDirectoryFacts, volumeDirectoryCheck } from './volume-doctor.ts';

export interface EngineFacts {
  /** The engine's name and version, such as `docker 20.10.24`. */
  readonly name: string;
  readonly driver: string;
  readonly liveRestore: boolean;
  readonly isInSwarm?: boolean;
  /** `1` or `2`. */
  readonly cgroupVersion: string;
  /** Present when neither the engine nor the agent is root. */
  readonly rootless?: Rootless | undefined;
  /** The host IDs that container root maps to under `userns-remap`. */
  readonly remappedTo?: Owner | undefined;
  /** Warnings of the engine itself, about limits that this kernel cannot set. */
  readonly warnings: readonly string[];
}

export interface HostProbe {
  readonly dataDir: string;
  readonly engine: Found<EngineFacts>;
  readonly disk: Found<{ readonly freeMb: number; readonly totalMb: number }>;
  /** The durations of several small synced writes. */
  readonly fsyncMs: Found<readonly number[]>;
  /** The soft limit of the agent, or of this process if no agent runs. */
  readonly openFiles: Found<number>;
  readonly memory: Found<{ readonly availableMb: number; readonly totalMb: number }>;
  readonly kernel: Found<{
    readonly release: string;
    readonly overlay: boolean;
    readonly forwarding: boolean;
    readonly controllers: readonly string[];
    /** The kernel command line file on hosts that boot without GRUB, such as a Raspberry Pi. */
    readonly cmdlineFile?: string | undefined;
  }>;
  /** Undefined without systemd, or if the unit does not exist. */
  readonly unit: Found<
    { readonly active: string; readonly enabled: string; readonly restarts: number } | undefined
  >;
  /** Whether the kernel says that the clock is synchronised. */
  readonly clockSynchronised: Found<boolean>;
  /** The `volumePrograms` that are not installed. Omitted if this host runs no containers. */
  readonly lackingPrograms?: readonly string[] | undefined;
  /** The installed version of restic, if it is too old. */
  readonly oldRestic?: string | undefined;
  /** Omitted if this host runs no containers. */
  readonly volumeFolder?: Found<VolumeDirectoryFacts> | undefined;
  /** The path of the static busybox, or null if there is none. Omitted if this host runs no containers. */
  readonly busybox?: string | null | undefined;
}

/**
 * Returns all host checks in display order.
 * @param problems the problems that the agent itself reports
 */
export function hostChecks(probe: HostProbe, problems: readonly HostProblem[] = []): Check[] {
  const checks = [
    ...problemChecks(problems),
    ...engineChecks(probe.engine, probe.kernel),
    diskSpace(probe),
    diskLatency(probe),
    memoryCheck(probe.memory),
    openFilesCheck(probe.openFiles),
    ...kernelChecks(probe.kernel),
    clockCheck(probe.clockSynchronised),
    unitCheck(probe.unit),
    ...(probe.lackingPrograms === undefined ? [] : [programsCheck(probe.lackingPrograms)]),
    ...(probe.oldRestic === undefined ? [] : [oldResticCheck(probe.oldRestic)]),
    ...(probe.volumeFolder === undefined
      ? []
      : [volumeDirectoryCheck(probe.volumeFolder), ...poolChecks(probe.volumeFolder)]),
    ...(probe.busybox === undefined ? [] : [busyboxCheck(probe.busybox)]),
  ];
  const rootless = 'found' in probe.engine ? probe.engine.found.rootless : undefined;
  if (rootless === undefined) return checks;
  const isOfRoot = ({ id }: Check): boolean => /^(volumes\.|kernel\.|engine\.(cgroups|limits)|unit)/.test(id);
  return [rootlessCheck(rootless), ...checks.filter((one) => !isOfRoot(one))];
}

function rootlessCheck(rootless: Rootless): Check {
  return check(
    'rootless',
    rootless.unlimited.length === 0 ? 'ok' : 'warn',
    `the agent is not running as root, so this host only runs tasks. It has no ${needsText(lackedBy(rootless))}`,
    'resource limits require cgroup v2 and Delegate=cpu memory pids. As root, run: systemctl edit user@.service',
  );
}

export const volumePrograms = [
  { name: 'rsync', debian: 'rsync', loss: 'volumes cannot be copied, moved or exported' },
  { name: 'restic', debian: 'restic', loss: 'volumes cannot be backed up' },
  { name: 'ssh', debian: 'openssh-client', loss: 'SFTP backup targets do not work' },
  { name: 'tc', debian: 'iproute2', loss: 'a firewall reload can lift a fence during a failover' },
] as const;

function programsCheck(names: readonly string[]): Check {
  const lacking = volumePrograms.filter(({ name }) => names.includes(name));
  if (lacking.length === 0)
    return check('volumes.programs', 'ok', volumePrograms.map(({ name }) => name).join(', '));
  return check(
    'volumes.programs',
    'warn',
    lacking.map(({ name, loss }) => `${name} is missing, so ${loss}`).join('; '),
    `apt-get install ${lacking.map(({ debian }) => debian).join(' ')}${names.includes('tc') ? ' (on RHEL, tc is in iproute-tc)' : ''}`,
  );
}

const oldResticCheck = (version: string): Check =>
  check(
    'volumes.restic',
    'bad',
    `restic ${version} is too old, so this host cannot back up to or restore from the repositories of other hosts`,
    newerResticHint,
  );

const busyboxCheck = (path: string | null): Check =>
  check(
    'actions.busybox',
    path === null ? 'warn' : 'ok',
    path ?? 'no static busybox found, so this host cannot run setup steps, downloads, uploads or callbacks',
    'apt-get install busybox-static',
  );

const withOwnCheck: readonly string[] = ['disk.full', 'memory.low', 'network.docker'];

export function problemChecks(problems: readonly HostProblem[]): Check[] {
  const others = problems.filter(({ code }) => !withOwnCheck.includes(code));
  return others.map((problem) => {
    const { what, remedy } = hostProblemText(problem);
    return check(problem.code, 'bad', what, remedy);
  });
}

const goodDrivers: readonly string[] = ['overlay2', 'overlayfs', 'overlay', 'btrfs', 'zfs'];
/** The oldest engines that Skep was tested with. */
const oldest: Readonly<Record<string, readonly [major: number, minor: number]>> = {
  docker: [20, 10],
  podman: [4, 3],
};

function engineChecks(engine: Found<EngineFacts>, kernel: HostProbe['kernel']): Check[] {
  if ('missing' in engine) {
    return [
      check(
        'engine',
        'bad',
        engine.missing,
        engine.missing.includes('podman.sock')
          ? 'systemctl enable --now podman.socket'
          : 'systemctl start docker   # to install it: apt-get install docker.io',
      ),
    ];
  }
  const { name, driver, cgroupVersion, warnings, remappedTo } = engine.found;
  const podman = name.startsWith('podman');
  const driverVerdict = goodDrivers.includes(driver) ? 'ok' : 'warn';
  const checks = [
    check(
      'engine',
      isOld(name) ? 'warn' : 'ok',
      name,
      'upgrade the container engine: Docker to 20.10 or later, Podman to 4.3 or later',
    ),
    check(
      'engine.driver',
      driverVerdict,
      driver,
      podman
        ? 'set driver = "overlay" in /etc/containers/storage.conf, then: podman system reset   # removes every container'
        : 'set "storage-driver": "overlay2" in /etc/docker/daemon.json',
    ),
    podman && cgroupVersion === '1'
      ? check(
          'engine.cgroups',
          'warn',
          'cgroup v1: Podman reports out-of-memory kills only as exit status 137',
          bootWith('systemd.unified_cgroup_hierarchy=1', kernel),
        )
      : check('engine.cgroups', 'ok', `version ${cgroupVersion}`),
  ];
  if (!podman) checks.push(liveRestoreCheck(engine.found));
  if (remappedTo !== undefined) {
    const value = `root in containers is mapped to ${ownerText(remappedTo)}. Volumes, backups and exports keep these IDs, so their data is only usable on hosts with the same mapping`;
    checks.push(check('engine.userns-remap', 'ok', value));
  }
  const limits = warnings.filter((text) => /No (memory|pids|cpu)/i.test(text));
  if (limits.length > 0) {
    const remedy = bootWith('cgroup_enable=memory swapaccount=1', kernel);
    checks.push(
      check('engine.limits', 'warn', limits.map((text) => text.replace(/^WARNING: /, '')).join('; '), remedy),
    );
  }
  return checks;
}

function bootWith(options: string, kernel: HostProbe['kernel']): string {
  const file = 'found' in kernel ? kernel.found.cmdlineFile : undefined;
  const place = file
    ? `append to the kernel command line in ${file}`
    : 'GRUB_CMDLINE_LINUX in /etc/default/grub';
  return `boot with: ${options}   (${place})`;
}

function isOld(name: string): boolean {
  const [, kind = '', major, minor] = /^(\w+) (\d+)\.(\d+)/.exec(name) ?? [];
  if (major === undefined) return false;
  const [oldMajor, oldMinor] = oldest[kind] ?? [0, 0];
  return Number(major) < oldMajor || (Number(major) === oldMajor && Number(minor) < oldMinor);
}

function diskSpace({ disk, dataDir }: HostProbe): Check {
  return asked('disk.space', disk, ({ freeMb, totalMb }) => {
    const share = (freeMb / Math.max(1, totalMb)) * 100;
    const bySize = atLeast(freeMb, { warn: 2_048, bad: 256 });
    const byShare = atLeast(share, { warn: 10, bad: 2 });
    const worst = [bySize, byShare].includes('bad')
      ? 'bad'
      : bySize === 'ok' && byShare === 'ok'
        ? 'ok'
        : 'warn';
    const value = `${freeMb} of ${totalMb} MiB free in ${dataDir}`;
    return check(
      'disk.space',
      worst,
      value,
      `du -xh --max-depth=2 ${dataDir} | sort -h | tail; docker system prune`,
    );
  });
}

/**
 * etcd recommends a 99th percentile write latency below 10 ms. Above 100 ms, servers start holding leader elections.
 */
function diskLatency({ fsyncMs, dataDir }: HostProbe): Check {
  return asked('disk.fsync', fsyncMs, (times) => {
    const sorted = [...times].sort((a, b) => a - b);
    const slowest = sorted.at(-1) ?? 0;
    const middle = sorted[Math.floor(sorted.length / 2)] ?? 0;
    const value = `median ${middle.toFixed(1)} ms, maximum ${slowest.toFixed(1)} ms over ${sorted.length} writes in ${dataDir}`;
    const verdict = atMost(middle, { warn: 10, bad: 100 });
    return check(
      'disk.fsync',
      verdict,
      value,
      'move the data directory to a faster disk and set dataDir in /etc/skep/agent.yaml',
    );
  });
}

function memoryCheck(memory: HostProbe['memory']): Check {
  return asked('memory', memory, ({ availableMb, totalMb }) => {
    const verdict = atLeast((availableMb / Math.max(1, totalMb)) * 100, { warn: 10, bad: 3 });
    const value = `${availableMb} of ${totalMb} MiB are available`;
    return check(
      'memory',
      verdict,
      value,
      'skep top   # shows memory usage; skep host cordon HOST stops scheduling on this host',
    );
  });
}

function openFilesCheck(openFiles: HostProbe['openFiles']): Check {
  return asked('files.open', openFiles, (limit) => {
    const verdict = atLeast(limit, { warn: 16_384, bad: 1_024 });
    const remedy = 'set LimitNOFILE=1048576 in the unit: systemctl edit skep, then: systemctl restart skep';
    const value = limit >= 2 ** 31 ? 'no limit' : `at most ${limit} open files`;
    return check('files.open', verdict, value, remedy);
  });
}

const neededControllers = ['memory', 'pids', 'cpu'] as const;

function kernelChecks(kernel: HostProbe['kernel']): Check[] {
  if ('missing' in kernel) return [check('kernel', 'unknown', kernel.missing)];
  const { release, overlay, forwarding, controllers } = kernel.found;
  const lacking = neededControllers.filter((name) => !controllers.includes(name));
  return [
    check(
      'kernel',
      overlay ? 'ok' : 'warn',
      overlay ? release : `${release}, without overlayfs`,
      'modprobe overlay',
    ),
    check(
      'kernel.controllers',
      lacking.length === 0 ? 'ok' : 'bad',
      lacking.length === 0 ? neededControllers.join(', ') : `cannot limit ${lacking.join(', ')}`,
      bootWith('cgroup_enable=memory', kernel),
    ),
    check(
      'kernel.forwarding',
      forwarding ? 'ok' : 'bad',
      forwarding ? 'on' : 'IP forwarding is disabled, so container ports are unreachable',
      'sysctl -w net.ipv4.ip_forward=1   # to persist it: echo net.ipv4.ip_forward=1 > /etc/sysctl.d/60-skep.conf',
    ),
  ];
}

function clockCheck(synchronised: HostProbe['clockSynchronised']): Check {
  return asked('clock.synchronised', synchronised, (is) =>
    check(
      'clock.synchronised',
      is ? 'ok' : 'warn',
      is ? 'synchronised' : 'not synchronised',
      'apt-get install chrony   # or: timedatectl set-ntp true',
    ),
  );
}

function unitCheck(unit: HostProbe['unit']): Check {
  return asked('unit', unit, (state) => {
    if (state === undefined) return check('unit', 'ok', 'not managed by systemd');
    const { active, enabled, restarts } = state;
    const value = `${active}, ${enabled}, restarted ${restarts} times by systemd`;
    if (active === 'failed')
      return check('unit', 'bad', value, 'journalctl -u skep -n 50; systemctl restart skep');
    if (active !== 'active') return check('unit', 'warn', value, 'systemctl start skep');
    if (enabled !== 'enabled')
      return check(
        'unit',
        'warn',
        value,
        'systemctl enable skep   # otherwise it does not start after a reboot',
      );
    return check('unit', restarts > 3 ? 'warn' : 'ok', value, 'journalctl -u skep -p warning -n 100');
  });
}

function liveRestoreCheck({ liveRestore, isInSwarm }: EngineFacts): Check {
  const id = 'engine.live-restore';
  if (isInSwarm)
    return check(
      id,
      liveRestore ? 'bad' : 'ok',
      `${liveRestore ? 'on' : 'off'}. This host is in a Swarm, which is incompatible with live-restore`,
      'remove "live-restore" from /etc/docker/daemon.json, then: systemctl reload docker',
    );
  return check(
    id,
    liveRestore ? 'ok' : 'warn',
    liveRestore ? 'on' : 'live-restore is disabled, so restarting Docker stops every container on this host',
    'set "live-restore": true in /etc/docker/daemon.json, then: systemctl reload docker',
  );
}
