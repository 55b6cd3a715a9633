import { expect, test } from 'vitest';
import { type HostProbe, hostChecks } from './host-doctor.ts';

const well: HostProbe = {
  dataDir: '/var/lib/skep',
  engine: {
    found: { name: 'docker 24.0.7', driver: 'overlay2', liveRestore: true, cgroupVersion: '2', warnings: [] },
  },
  disk: { found: { freeMb: 50_000, totalMb: 100_000 } },
  fsyncMs: { found: [0.4, 0.5, 0.6, 9] },
  openFiles: { found: 1_048_576 },
  memory: { found: { availableMb: 8_000, totalMb: 16_000 } },
  kernel: {
    found: {
      release: '6.1.0',
      overlay: true,
      forwarding: true,
      controllers: ['cpu', 'memory', 'pids', 'io'],
    },
  },
  unit: { found: { active: 'active', enabled: 'enabled', restarts: 0 } },
  clockSynchronised: { found: true },
};
const engine = 'found' in well.engine ? well.engine.found : undefined;
if (engine === undefined) throw new Error('the example has an engine');
const kernel = 'found' in well.kernel ? well.kernel.found : undefined;
if (kernel === undefined) throw new Error('the example has a kernel');

/** Returns the verdicts of the checks that are not ok, by ID. */
function findings(change: Partial<HostProbe>): Record<string, string> {
  const checks = hostChecks({ ...well, ...change });
  for (const { verdict, remedy, id } of checks) {
    if (verdict === 'ok') expect(remedy, id).toBeUndefined();
    if (verdict === 'warn' || verdict === 'bad') expect(remedy, id).toMatch(/\w/);
  }
  return Object.fromEntries(
    checks.filter(({ verdict }) => verdict !== 'ok').map(({ id, verdict }) => [id, verdict]),
  );
}

test('a healthy host has no findings or remedies', () => {
  expect(findings({})).toEqual({});
});

test.each([
  [undefined, 'GRUB_CMDLINE_LINUX in /etc/default/grub'],
  ['/boot/firmware/cmdline.txt', 'the kernel command line in /boot/firmware/cmdline.txt'],
])('with the cmdline file %s, suggests adding kernel options to %s', (cmdlineFile, place) => {
  const remedies = hostChecks({
    ...well,
    engine: { found: { ...engine, warnings: ['WARNING: No memory limit support'] } },
    kernel: { found: { ...kernel, controllers: ['cpu', 'pids'], cmdlineFile } },
  }).flatMap(({ remedy }) => remedy ?? []);
  expect(remedies).toEqual([expect.stringContaining(place), expect.stringContaining(place)]);
});

test.each<[string, Partial<HostProbe>, Record<string, string>]>([
  ['passes when all volume tools are installed', { lackingPrograms: [] }, {}],
  ['reports an old restic', { oldRestic: '0.12.1' }, { 'volumes.restic': 'bad' }],
  ['reports missing tc', { lackingPrograms: ['tc'] }, { 'volumes.programs': 'warn' }],
  ['reports missing restic', { lackingPrograms: ['restic'] }, { 'volumes.programs': 'warn' }],
  ['accepts a static BusyBox', { busybox: '/bin/busybox' }, {}],
  ['reports a missing static BusyBox', { busybox: null }, { 'actions.busybox': 'warn' }],
  ['reports an unreachable engine', { engine: { missing: 'ECONNREFUSED' } }, { engine: 'bad' }],
  [
    'reports an outdated engine',
    { engine: { found: { ...engine, name: 'docker 19.03.1' } } },
    { engine: 'warn' },
  ],
  [
    'warns if live-restore is off',
    { engine: { found: { ...engine, liveRestore: false } } },
    { 'engine.live-restore': 'warn' },
  ],
  [
    'checks a Swarm node without live-restore',
    { engine: { found: { ...engine, liveRestore: false, isInSwarm: true } } },
    {},
  ],
  [
    'checks a Swarm node with live-restore',
    { engine: { found: { ...engine, isInSwarm: true } } },
    { 'engine.live-restore': 'bad' },
  ],
  [
    'does not require live-restore on Podman',
    { engine: { found: { ...engine, name: 'podman 4.3.1', liveRestore: false } } },
    {},
  ],
  [
    'warns about Podman on cgroup v1, where it does not report OOM kills',
    { engine: { found: { ...engine, name: 'podman 4.3.1', cgroupVersion: '1' } } },
    { 'engine.cgroups': 'warn' },
  ],
  [
    'reports an outdated Podman',
    { engine: { found: { ...engine, name: 'podman 3.4.4' } } },
    { engine: 'warn' },
  ],
  [
    'reports a slow storage driver',
    { engine: { found: { ...engine, driver: 'vfs' } } },
    { 'engine.driver': 'warn' },
  ],
  [
    'reports an engine that cannot enforce limits',
    { engine: { found: { ...engine, warnings: ['WARNING: No memory limit support'] } } },
    { 'engine.limits': 'warn' },
  ],
  [
    'reports a nearly full disk',
    { disk: { found: { freeMb: 5_000, totalMb: 100_000 } } },
    { 'disk.space': 'warn' },
  ],
  [
    'accepts a small disk that is half empty',
    { disk: { found: { freeMb: 500, totalMb: 1_000 } } },
    { 'disk.space': 'warn' },
  ],
  ['reports a full disk', { disk: { found: { freeMb: 100, totalMb: 100_000 } } }, { 'disk.space': 'bad' }],
  ['reports a slow disk', { fsyncMs: { found: [20, 21, 22] } }, { 'disk.fsync': 'warn' }],
  [
    'fails a disk that takes 200 ms per fsync',
    { fsyncMs: { found: [200, 210, 220] } },
    { 'disk.fsync': 'bad' },
  ],
  ['warns about a low open file limit', { openFiles: { found: 1_024 } }, { 'files.open': 'warn' }],
  [
    'fails when memory is exhausted',
    { memory: { found: { availableMb: 100, totalMb: 16_000 } } },
    { memory: 'bad' },
  ],
  [
    'fails without the required cgroup controllers',
    { kernel: { found: { ...kernel, controllers: ['cpu'] } } },
    { 'kernel.controllers': 'bad' },
  ],
  [
    'fails if IP forwarding is off',
    { kernel: { found: { ...kernel, forwarding: false } } },
    { 'kernel.forwarding': 'bad' },
  ],
  [
    'warns about an unsynchronised clock',
    { clockSynchronised: { found: false } },
    { 'clock.synchronised': 'warn' },
  ],
  [
    'reports a failed systemd unit',
    { unit: { found: { active: 'failed', enabled: 'enabled', restarts: 5 } } },
    { unit: 'bad' },
  ],
  [
    'warns if the unit is not enabled at boot',
    { unit: { found: { active: 'active', enabled: 'disabled', restarts: 0 } } },
    { unit: 'warn' },
  ],
  ['accepts a host without systemd', { unit: { found: undefined } }, {}],
  [
    'reports a check that cannot run as unknown',
    { clockSynchronised: { missing: 'no timedatectl' } },
    { 'clock.synchronised': 'unknown' },
  ],
])('%s', (_what, change, wanted) => {
  expect(findings(change)).toEqual(wanted);
});

test.each<[string, Partial<HostProbe>, string]>([
  [
    'away',
    { engine: { missing: 'the container engine: connect ENOENT /run/podman/podman.sock' } },
    'podman.socket',
  ],
  ['slow', { engine: { found: { ...engine, name: 'podman 4.3.1', driver: 'vfs' } } }, 'storage.conf'],
])('suggests a Podman-specific fix if Podman is %s', (_, change, words) => {
  const remedies = hostChecks({ ...well, ...change }).map(({ remedy }) => remedy ?? '');
  expect(remedies.join()).toContain(words);
  expect(remedies.join()).not.toContain('docker');
});
