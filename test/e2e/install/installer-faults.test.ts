/**
 * Kills install.sh with kill -9 between operations, on a bare host and during an upgrade. The old release, if any, must
 * keep running, the next run must reach the normal result, and a failed next run must restore the original state.
 * The tests share out the last operation of each step. SKEP_FAULTS=all kills at every operation in every test, which
 * takes minutes.
 */

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { type Installation, installation } from '../../kit/install/install.ts';
import { type InstallerSpy, shellReleases, spyOnInstaller } from '../../kit/install/shell-release.ts';
import { longTest } from '../../kit/long-run.ts';
import { because, noRoot } from '../../kit/skips.ts';

/** The steps that perform operations, both on a bare host and in an upgrade. */
const steps = [1, 2, 4, 5, 6, 7, 8];
const isWhole = process.env['SKEP_FAULTS'] === 'all';

let folder: string;
let here: Installation;
let watched: InstallerSpy;
let files: { readonly old: string; readonly next: string; readonly broken: string };

interface Ended {
  readonly code: number | null;
  readonly said: string;
}

/** Runs a release file, killing it before operation number `killAt`. */
async function install(file: string, killAt?: number, flags: readonly string[] = []): Promise<Ended> {
  const env = { ...here.env, ...watched.reset(killAt), PATH: `${watched.path}:${here.env['PATH']}` };
  const command = 'DEEDS_GROUP=$$ exec sh "$@"';
  const words = ['-c', `export DEEDS_GROUP; ${command}`, 'sh', file, '--log', watched.log, ...flags];
  const child = spawn('sh', words, { env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  let said = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
  }
  const [code] = (await once(child, 'close')) as [number | null];
  await expect.poll(isStarting).toBe(false);
  return { code, said };
}

/**
 * Whether an agent launched by a killed run is still starting. Until it is ready, its forks look like a second agent.
 */
function isStarting(): boolean {
  const pidFile = join(here.root, 'run/skep/agent.pid');
  if (!existsSync(pidFile)) return false;
  try {
    const words = readFileSync(`/proc/${here.agentPid()}/cmdline`, 'utf8');
    const serving = join(here.root, 'run/skep/serving-agent.pid');
    const isServing = existsSync(serving) && Number(readFileSync(serving, 'utf8')) === here.agentPid();
    return words.includes(here.root) && !isServing;
  } catch {
    // The process has exited.
    return false;
  }
}

async function installed(file: string): Promise<void> {
  const { code, said } = await install(file);
  expect(code, said).toBe(0);
}

/** Returns the versions of the `current` symlink and of the running agent, each undefined if there is none. */
function inUse(): { readonly link: string | undefined; readonly agent: string | undefined } {
  const current = join(here.root, 'opt/skep/current');
  const link = existsSync(current) ? basename(readlinkSync(current)) : undefined;
  const agents = here.processes().filter((words) => words.includes('skep.mjs agent'));
  expect(agents.length).toBeLessThan(2);
  const agent = agents.length === 0 ? undefined : readlinkSync(`/proc/${here.agentPid()}/exe`);
  return { link, agent: agent?.split('/').at(-2) };
}

/** Lists every installer-managed path under the root, with its contents. */
function tree(): string[] {
  const paths = readdirSync(here.root, { recursive: true, encoding: 'utf8' });
  return paths
    .filter((path) => !/agent\.(pid|log)$|^var\/lib\/skep\/releases\/.*\/cache/.test(path))
    .map((path) => {
      const full = join(here.root, path);
      const about = lstatSync(full);
      if (about.isSymbolicLink()) return `${path} -> ${readlinkSync(full)}`;
      return about.isFile() && about.size < 20_000 ? `${path}: ${readFileSync(full, 'utf8')}` : path;
    })
    .sort();
}

/** An upgrade from before 0.5.0 records the host's cluster once, and keeps that record even if it fails. */
const withoutMembership = (paths: readonly string[]): string[] =>
  paths
    .filter((path) => !path.startsWith('var/lib/skep-install/cluster-id'))
    .map((path) => path.replace('record\tcluster-id\n', ''));

/**
 * Returns the kill points, as 1-based indexes into the previous run's operations.
 * @param share the steps this test covers, unless SKEP_FAULTS=all
 */
function points(share: readonly number[]): number[] {
  const done = watched.done();
  // 0 means before the first step. Step 2 only checks for Docker, and step 3 does nothing because the release includes
  // etcd.
  expect([...new Set(done.map(({ step }) => step))]).toEqual([0, ...steps]);
  // The first step can only leave something behind while it tests whether a directory is writable.
  const probing = done.findIndex(
    ({ command }, at) => command === 'rmdir' && done[at - 1]?.command === 'mkdir',
  );
  return done.flatMap(({ step }, at) => {
    const isLast = share.includes(step) && done[at + 1]?.step !== step;
    const isProbing = at === probing && share.includes(step);
    return isWhole || isLast || isProbing ? [at + 1] : [];
  });
}

/** Checks that every file in the release's checksum list exists. */
function expectWhole(release: string): void {
  const at = join(here.root, 'var/lib/skep/releases', release);
  const names = readFileSync(join(at, 'SHA256SUMS'), 'utf8').split('\n').filter(Boolean);
  for (const line of names) expect(existsSync(join(at, line.slice(66)))).toBe(true);
}

/** Empties the host except for /var/lib, which the script locks. */
function bare(): void {
  for (const name of readdirSync(here.root)) rmSync(join(here.root, name), { recursive: true });
  mkdirSync(join(here.root, 'var/lib'), { recursive: true });
}

/** Kills the agent and resets the host to its bare state. */
async function removed(): Promise<void> {
  if (inUse().agent !== undefined) process.kill(here.agentPid(), 'SIGKILL');
  await expect.poll(() => here.processes()).toEqual([]);
  bare();
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skep-faults-'));
  here = await installation();
  bare();
  watched = spyOnInstaller(folder);
  here.env['PATH'] = `${watched.path}:${here.env['PATH']}`;
  const releases = shellReleases(folder);
  files = {
    old: releases.make('0.1.1'),
    next: releases.make('0.1.2'),
    broken: releases.make('0.1.3', 'exit 1'),
  };
});

afterAll(async () => {
  await here.remove();
  rmSync(folder, { recursive: true, force: true });
});

/** Per-test timeout. Killing at every operation takes a few hundred runs. */
const deadlineMs = isWhole ? 3_600_000 : 400_000;

describe.skipIf(because(noRoot))('install.sh killed with kill -9', { timeout: deadlineMs }, () => {
  // A failed test leaves the host in an intermediate state.
  beforeEach(removed);

  it('on a bare host, the next run gives the same result as an uninterrupted one', async () => {
    await installed(files.old);
    const [whole, kills] = [tree(), points([1, 5, 8])];
    await removed();
    for (const at of kills) {
      expect((await install(files.old, at)).code, `killed at ${at}`).toBe(null);
      const { link } = inUse();
      if (link !== undefined) expectWhole(link);
      await installed(files.old);
      expect(tree(), `killed at ${at}`).toEqual(whole);
      await removed();
    }
  });

  longTest(
    'on a bare host, a failed next run leaves nothing unless the agent was already running',
    async () => {
      await installed(files.old);
      const [kills, { link }] = [points([4, 6, 7]), inUse()];
      await removed();
      for (const at of kills) {
        await install(files.old, at);
        const isUp = inUse().agent !== undefined;
        const { code, said } = await install(files.broken);
        expect(code, said).toBe(9);
        if (isUp) {
          expect(inUse(), `killed at ${at}`).toEqual({ link, agent: link });
          await removed();
        } else {
          expect(inUse(), `killed at ${at}`).toEqual({ link: undefined, agent: undefined });
          expect(tree(), `killed at ${at}\n${said}`).toEqual(['var', 'var/lib']);
        }
      }
    },
  );

  longTest(
    'during an upgrade, the old release keeps running and the next run completes the upgrade',
    async () => {
      await installed(files.old);
      await installed(files.next);
      const [whole, kills] = [tree(), points([2, 4, 6, 7])];
      for (const at of kills) {
        await removed();
        await installed(files.old);
        const before = inUse();
        await install(files.next, at);
        const { link, agent } = inUse();
        expectWhole(link ?? '');
        // The old agent is untouched until the symlink is switched.
        if (link === before.link) expect(agent).toBe(before.agent);
        await installed(files.next);
        expect(tree(), `killed at ${at}`).toEqual(whole);
        expect(inUse().agent).toBe(inUse().link);
      }
      await removed();
    },
  );

  longTest('during an upgrade, a failed next run restores the working release', async () => {
    await installed(files.old);
    const [before, whole] = [inUse(), tree()];
    await installed(files.next);
    const [kills, after] = [points([5, 8]), inUse()];
    await removed();
    await installed(files.old);
    for (const at of kills) {
      await install(files.next, at);
      const isUp = inUse().agent === after.agent;
      const { code, said } = await install(files.broken);
      expect(code, said).toBe(9);
      expect(inUse(), `killed at ${at}\n${said}`).toEqual(isUp ? after : before);
      if (isUp) await installed(files.old);
      else expect(withoutMembership(tree()), `killed at ${at}\n${said}`).toEqual(withoutMembership(whole));
    }
  });
});

/** Returns copies of a release file that each have one corrupted byte, with its location. */
function damaged(file: string): [where: string, path: string][] {
  const bytes = readFileSync(file);
  const text = bytes.toString('latin1');
  const lines = text.split('\n').slice(1, 11);
  const names = lines.map((line) => line.split(' ')[0] ?? '');
  const ends = names.map((name, at) => text.indexOf(`\n${name} `) + 1 + (lines[at]?.length ?? 0) - 3);
  const length = Number(/^#payload-bytes (\d+)$/m.exec(text)?.[1]);
  const places: [string, number][] = [
    ...names.map((name, at): [string, number] => [name, ends[at] ?? 0]),
    ['the first byte of the archive', bytes.length - length],
    ['the middle of the archive', bytes.length - Math.round(length / 2)],
    ['the last byte', bytes.length - 1],
  ];
  const spoiled = places.map(([where, at]): [string, number, number] => [
    where,
    at,
    bytes[at] === 0x37 ? 0x38 : 0x37,
  ]);
  // Only two bits of a 64-byte signature's last base64 character matter, so the next character in the alphabet decodes
  // to the same bytes.
  const last = text.indexOf('==\n', text.indexOf('\n#signature ')) - 1;
  expect('AQgw', 'the last character of the signature').toContain(text[last]);
  spoiled.push(['bits of #signature that mean nothing', last, (bytes[last] ?? 0) + 1]);
  return spoiled.map(([where, at, byte], number) => {
    const copy = Buffer.from(bytes);
    copy[at] = byte;
    const path = join(folder, `damaged-${number}.run`);
    writeFileSync(path, copy);
    return [where, path];
  });
}

describe.skipIf(because(noRoot))('install.sh on a host with a release', { timeout: deadlineMs }, () => {
  it('rejects a truncated file, or one with a corrupted byte in any section', async () => {
    await installed(files.old);
    const [before, whole] = [inUse(), tree()];
    const cut = join(folder, 'cut.run');
    writeFileSync(cut, readFileSync(files.next).subarray(0, -1));
    for (const [where, path] of [...damaged(files.next), ['the end', cut]] as const) {
      const { code, said } = await install(files.old, undefined, ['--from-file', path]);
      expect(code, `${where}: ${said}`).toBe(5);
      expect(said).toContain('Nothing was changed');
    }
    expect(inUse()).toEqual(before);
    expect(tree()).toEqual(whole);
  });

  it("waits for another process's dpkg lock when resuming a killed run", async () => {
    await removed();
    await installed(files.old);
    const at = watched.done().findIndex(({ step }) => step === 7) + 1;
    await removed();
    expect((await install(files.old, at)).code).toBe(null);
    const asked = join(folder, 'dpkg-asked');
    // The dpkg lock is held on the first attempt. After that, there is nothing to configure.
    const body = [
      '#!/bin/sh',
      'case "$*" in',
      `  --audit) [ -f ${asked} ] || echo 'x is half installed' ;;`,
      `  '--configure -a') touch ${asked}; echo 'lock was locked by another process with pid 1'; exit 2 ;;`,
      '  *) exec /usr/bin/dpkg "$@" ;;',
      'esac',
    ];
    writeFileSync(join(watched.path, 'dpkg'), `${body.join('\n')}\n`, { mode: 0o755 });
    try {
      await installed(files.old);
      expect(existsSync(asked)).toBe(true);
    } finally {
      rmSync(join(watched.path, 'dpkg'));
    }
  });

  longTest('rolls back if the disk fills up, and upgrades once space is freed', async () => {
    await removed();
    const disk = join(here.root, 'var/lib');
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=3m', 'tmpfs', disk]);
    // Stub df, as if the disk filled up after the free space check.
    writeFileSync(join(watched.path, 'df'), '#!/bin/sh\necho; echo x 9 1 9999999 1% /\n', { mode: 0o755 });
    try {
      await installed(files.old);
      const before = inUse();
      expect(fill(join(disk, 'filler'))).toContain('No space left');
      const { code, said } = await install(files.next);
      expect([1, 7], said).toContain(code);
      expect(said).toContain('disk');
      expect(inUse(), said).toEqual(before);
      rmSync(join(disk, 'filler'));
      await installed(files.next);
    } finally {
      rmSync(join(watched.path, 'df'));
      process.kill(here.agentPid(), 'SIGKILL');
      execFileSync('umount', ['--lazy', disk]);
    }
  });
});

describe.skipIf(because(noRoot))('commands suggested by install.sh', () => {
  beforeEach(removed);

  it('refer to the file that was run, or after an uninstall to one that still exists', async () => {
    expect((await install(files.old, undefined, ['--no-such'])).said).toContain(`See sh ${files.old} --help`);
    await installed(files.old);
    const release = join(here.root, 'opt/skep/current/install.sh');
    const { code, said } = await install(release, undefined, ['--uninstall', '--yes']);
    expect(code, said).toBe(0);
    const rest = /To remove them too: sh (\S+) --uninstall --purge/.exec(said);
    expect(rest, said).not.toBeNull();
    const purged = await install(rest?.[1] ?? '', undefined, ['--uninstall', '--purge', '--yes']);
    expect(purged.said).toContain('Skep was removed with all its data');
    expect(tree()).toEqual(['var', 'var/lib']);
  });

  it('on a cell-only host, refer to a server, including for freeing the name after uninstall', async () => {
    // Mark the host as already joined, so no server is needed.
    mkdirSync(join(here.root, 'var/lib/skep/pki'), { recursive: true });
    writeFileSync(join(here.root, 'var/lib/skep/pki/host.json'), '{}');
    const flags = ['cell', '--join', '10.0.0.11:7400', '--name', 'b4'];
    const { code, said } = await install(files.old, undefined, flags);
    expect(code, said).toBe(0);
    expect(said).toContain('This host is in the cluster as b4');
    expect(said).toContain('on a server, such as 10.0.0.11:');
    expect(said).not.toMatch(/\$ \S*skep status/);
    const gone = await install(files.old, undefined, ['--uninstall', '--purge', '--yes']);
    expect(gone.said).toContain('skep cert revoke b4');
    expect(gone.said).toContain('skep host forget b4');
  });

  it('cause no error if the output pipe closes after the install', async () => {
    const { path } = watched;
    const env = { ...here.env, ...watched.reset(undefined), PATH: `${path}:${here.env['PATH']}` };
    const command = 'sh "$1" | sed "/is installed/q"';
    const { stdout, stderr } = spawnSync('sh', ['-c', command, 'sh', files.old], { env, encoding: 'utf8' });
    expect(stdout).toContain('is installed');
    expect(stderr).toBe('');
  });
});

/** Fills the disk and returns the resulting error output. */
function fill(path: string): string {
  return spawnSync('sh', ['-c', 'head -c 100m /dev/zero >"$1"', 'sh', path], { encoding: 'utf8' }).stderr;
}
