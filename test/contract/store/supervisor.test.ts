/** Tests the supervisor with a real etcd: start, adoption, restart and error messages. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { afterEach, assert, beforeEach, expect, test } from 'vitest';
import { SkepError } from '../../../src/base/core/errors.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import { type Log, silentLog } from '../../../src/base/log.ts';
import { etcdProgram } from '../../../src/daemon/etcd-program.ts';
import { defaults } from '../../../src/model/defaults.ts';
import { etcdVersionIn, minorOf } from '../../../src/model/etcd-version.ts';
import { etcdArgs } from '../../../src/store/core/etcd-args.ts';
import { endEtcd, findEtcd, isAlive } from '../../../src/store/etcd/etcd-process.ts';
import type { EtcdOptions, EtcdSupervisor } from '../../../src/store/etcd/supervisor.ts';
import { type EtcdBed, etcdBed } from '../../kit/store/etcd-member.ts';
import { virtualClock } from '../../kit/virtual-clock.ts';
import { eventually } from '../../kit/wait.ts';

let bed: EtcdBed;
beforeEach(async () => {
  bed = await etcdBed();
});
afterEach(() => bed.cleanUp());

const forever = new AbortController().signal;
const ready = (supervisor: EtcdSupervisor): Promise<void> => supervisor.ready(30_000, forever);

/** Returns the PIDs of the etcd processes using a data directory. */
function etcdsOn(dataDir: string): string[] {
  const lines = execFileSync('ps', ['-eo', 'pid=,stat=,args='], { encoding: 'utf8' }).split('\n');
  return lines
    .filter((line) => line.includes(`--data-dir=${dataDir}/data`) && !/^\s*\d+\s+Z/.test(line))
    .map((line) => line.trim().split(/\s+/)[0] ?? '');
}

function recordingLog(): { log: Log; events: string[] } {
  const events: string[] = [];
  const note = (event: string): void => void events.push(event);
  const log: Log = { ...silentLog, info: note, warn: note, error: note };
  return { log, events };
}

async function refusal(options: EtcdOptions): Promise<SkepError> {
  const error: unknown = await bed.start(options).then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  expect(error).toBeInstanceOf(SkepError);
  return error as SkepError;
}

test('starts a member and stops it without a restart', async () => {
  const options = bed.member('one');
  const supervisor = await bed.start(options);
  await ready(supervisor);
  expect(supervisor.health).toEqual({ state: 'running', reason: '' });
  const noted = JSON.parse(await readFile(join(options.dataDir, 'etcd.pid.json'), 'utf8')) as {
    pid: number;
    startTime: number;
    args: string[];
  };
  expect(noted.pid).toBe(supervisor.pid);
  expect(noted.args).toContain('--max-txn-ops=20000');
  expect(isAlive(noted)).toBe(true);
  await supervisor.stop();
  expect(isAlive(noted)).toBe(false);
  expect(supervisor.health.state).toBe('down');
  await supervisor.done;
});

test('etcd outlives its supervisor and is adopted by the next one', async () => {
  const options = bed.member('one');
  const first = await bed.start(options);
  await ready(first);
  const { pid } = first;
  await bed.abandon(first);
  expect(etcdsOn(options.dataDir)).toEqual([String(pid)]);
  const second = await bed.start(options);
  await ready(second);
  expect(second.pid).toBe(pid);
  await second.stop();
  expect(etcdsOn(options.dataDir)).toEqual([]);
});

test('etcd is found without its pid file', async () => {
  const options = bed.member('one');
  const first = await bed.start(options);
  await bed.abandon(first);
  await writeFile(join(options.dataDir, 'etcd.pid.json'), '{"pid": 1, "startTime": 5, "args": []}');
  const second = await bed.start(options);
  expect(second.pid).toBe(first.pid);
});

test('two supervisors of one directory run a single etcd, even after a crash', async () => {
  const options = bed.member('one');
  const first = await bed.start(options);
  const second = await bed.start({ ...options, rng: seededRng(2) });
  await Promise.all([ready(first), ready(second)]);
  expect(second.pid).toBe(first.pid);
  const { pid } = first;
  await bed.kill(options);
  const isNew = (): void => {
    expect(first.health.state).toBe('running');
    expect(second.health.state).toBe('running');
    expect(first.pid).not.toBe(pid);
  };
  await eventually(isNew);
  expect(etcdsOn(options.dataDir)).toHaveLength(1);
});

test('a member that was killed is restarted with its data', async () => {
  const { log, events } = recordingLog();
  const options = { ...bed.member('one'), log };
  const supervisor = await bed.start(options);
  await ready(supervisor);
  const { pid } = supervisor;
  await bed.kill(options);
  const restarted = (): void => {
    expect(supervisor.pid).not.toBe(pid);
    expect(supervisor.health.state).toBe('running');
  };
  await eventually(restarted);
  expect(events).toContain('etcd.down');
  expect(events.filter((event) => event === 'etcd.started')).toHaveLength(2);
});

test('kills an etcd that hangs while shutting down before store calls time out', async () => {
  const options = bed.member('one');
  const supervisor = await bed.start(options);
  await ready(supervisor);
  await bed.abandon(supervisor);
  const hung = await findEtcd(options.binary, options.dataDir);
  assert(hung !== undefined);
  process.kill(hung.pid, 'SIGSTOP');

  const clock = virtualClock();
  const ended = endEtcd(hung, clock);
  await clock.advance(defaults.storeDeadlineMs / 2);
  await eventually(() => expect(isAlive(hung)).toBe(false));

  await clock.advance(1_000);
  await ended;
});

/** Kills etcd as soon as its WAL exists. With no entries yet, it restarts as a member of no cluster. */
async function killAtBirth(options: EtcdOptions): Promise<void> {
  const wal = join(options.dataDir, 'data/member/wal');
  await mkdir(join(options.dataDir, 'data'), { recursive: true });
  const child = spawn(options.binary, etcdArgs(options), { stdio: 'ignore' });
  const until = Date.now() + 10_000;
  const isThere = (): boolean => existsSync(wal) && readdirSync(wal).some((name) => name.endsWith('.wal'));
  while (!isThere() && Date.now() < until) await new Promise(setImmediate);
  child.kill('SIGKILL');
  await once(child, 'exit');
}

test('moves aside and reinitializes a founding member that was killed during its first start', async () => {
  const isBegunAnew = async (name: string): Promise<boolean> => {
    const { log, events } = recordingLog();
    const options = { ...bed.member(name), log };
    await killAtBirth(options);
    await writeFile(join(options.dataDir, 'never-served'), '');
    const supervisor = await bed.start(options);
    await ready(supervisor);
    const files = await readdir(options.dataDir);
    await supervisor.stop();
    const aside = files.filter((file) => file.startsWith('data.never-served-'));
    if (!events.includes('etcd.begun_anew')) return false;
    expect([aside.length, files.includes('never-served')]).toEqual([1, false]);
    expect(await readdir(join(options.dataDir, aside[0] ?? ''))).toContain('member');
    return true;
  };
  // The window is only a few milliseconds. Missing it leaves a working member, so retry.
  let attempts = 0;
  while (!(await isBegunAnew(`one-${attempts}`))) expect(++attempts).toBeLessThan(20);
});

test('leaves data without the never-served marker alone, since an older version may have created it', async () => {
  const options = bed.member('one');
  await killAtBirth(options);
  const supervisor = await bed.start(options);
  const unready = supervisor.ready(8_000, forever).catch((error: unknown) => error);
  if ((await unready) instanceof SkepError) expect(supervisor.health.state).toBe('starting');
  expect((await readdir(options.dataDir)).filter((name) => name.startsWith('data.'))).toEqual([]);
});

test('keeps the never-served marker only until the first start is ready', async () => {
  const options = bed.member('one');
  const marker = join(options.dataDir, 'never-served');
  const supervisor = await bed.start(options);
  expect(existsSync(marker)).toBe(true);
  await ready(supervisor);
  expect(existsSync(marker)).toBe(false);
  await supervisor.stop();
  const again = await bed.start(options);
  expect(existsSync(marker)).toBe(false);
  await again.stop();
});

test('never writes the marker for a multi-member cluster', async () => {
  const options = bed.member('one');
  const initialCluster = `${options.initialCluster},two=http://127.0.0.2:1`;
  await bed.start({ ...options, initialCluster });
  expect(existsSync(join(options.dataDir, 'never-served'))).toBe(false);
});

test('an adopted member that dies is restarted', async () => {
  const options = bed.member('one');
  const first = await bed.start(options);
  // Wait until it has served once, or it may need reinitializing, which another test covers.
  await ready(first);
  await bed.abandon(first);
  const supervisor = await bed.start(options);
  const { pid } = supervisor;
  await bed.kill(options);
  await eventually(() => expect(supervisor.pid).not.toBe(pid));
  await ready(supervisor);
});

test('restarts a running member whose options changed, and logs it', async () => {
  const options = bed.member('one');
  const first = await bed.start(options);
  await ready(first);
  await bed.abandon(first);
  const { log, events } = recordingLog();
  const second = await bed.start({ ...options, name: 'renamed', log });
  await ready(second);
  expect(second.pid).not.toBe(first.pid);
  expect(events).toContain('etcd.restarted_for_options');
});

test('does not restart a running member when only the initial cluster changes', async () => {
  const options = bed.member('one');
  const first = await bed.start(options);
  await bed.abandon(first);
  const second = await bed.start({
    ...options,
    initialCluster: `${options.initialCluster},two=http://127.0.0.2:1`,
    initialClusterState: 'existing',
  });
  expect(second.pid).toBe(first.pid);
});

test('reports a missing binary and the package to install', async () => {
  const error = await refusal({ ...bed.member('one'), binary: '/nowhere/etcd' });
  expect(error.code).toBe('InvalidConfig');
  expect(error.message).toContain('/nowhere/etcd');
  expect(error.hint).toContain('apt-get install etcd-server');
});

test('reports an unwritable data directory with its path', async () => {
  const options = bed.member('one');
  await mkdir(dirname(options.dataDir), { recursive: true });
  await writeFile(options.dataDir, 'a file');
  const error = await refusal(options);
  expect(error.code).toBe('InvalidConfig');
  expect(error.field).toBe('dataDir');
  expect(error.message).toContain(options.dataDir);
});

test('reports a port in use and the process using it', async () => {
  const options = bed.member('one');
  const { hostname, port } = new URL(options.peerUrl);
  const squatter = createServer().listen(Number(port), hostname);
  await once(squatter, 'listening');
  const error = await refusal(options);
  squatter.close();
  expect(error.code).toBe('Unavailable');
  expect(error.message).toContain(`port ${port} on ${hostname} is in use by`);
  expect(error.message).toContain(`(pid ${process.pid})`);
  expect(etcdsOn(options.dataDir)).toEqual([]);
});

test('reports an address that the host does not have as Unavailable', async () => {
  const error = await refusal({ ...bed.member('one'), clientUrl: 'http://192.0.2.1:17401' });
  expect(error.code).toBe('Unavailable');
  expect(error.message).toContain('192.0.2.1');
});

test("ready fails with etcd's own message for an invalid configuration", async () => {
  const options = { ...bed.member('one'), initialCluster: 'other=http://127.0.0.1:1' };
  const supervisor = await bed.start(options);
  await expect(ready(supervisor)).rejects.toMatchObject({
    code: 'InvalidConfig',
    message: expect.stringContaining('initial cluster') as string,
  });
  // The supervisor keeps retrying, and each start briefly replaces the reason.
  await eventually(() => expect(supervisor.health.reason).toContain('another cluster'));
});

test('reports corrupt data', async () => {
  const options = bed.member('one');
  const first = await bed.start(options);
  await ready(first);
  await first.stop();
  await writeFile(join(options.dataDir, 'data/member/snap/db'), 'this is no database'.repeat(2_000));
  const supervisor = await bed.start(options);
  const told = (): void => {
    expect(supervisor.health.state).toBe('down');
    expect(supervisor.health.reason).toContain('corrupt');
  };
  await eventually(told);
});

test('a member reports that it is waiting for quorum', async () => {
  const one = bed.member('one');
  const two = bed.member('two', '127.0.0.2');
  const initialCluster = `${one.initialCluster},${two.initialCluster}`;
  const first = await bed.start({ ...one, initialCluster });
  await expect(first.ready(1_500, forever)).rejects.toMatchObject({
    code: 'Unavailable',
    hint: expect.stringContaining('quorum') as string,
  });
  expect(first.health.state).toBe('starting');
  const second = await bed.start({ ...two, initialCluster });
  await Promise.all([ready(first), ready(second)]);
});

test('a server keeps its etcd minor version but accepts patch releases', async () => {
  const dataDir = dirname(bed.member('one').dataDir);
  const options = { ...bed.member('one'), dataDir: join(dataDir, 'etcd') };
  const real = execFileSync('sh', ['-c', 'command -v etcd'], { encoding: 'utf8' }).trim();
  const minor = minorOf(etcdVersionIn(execFileSync(real, ['--version'], { encoding: 'utf8' })) ?? '');
  const withRelease = async (version: string) => {
    const offered = join(dataDir, 'releases', version, 'etcd');
    await mkdir(dirname(offered), { recursive: true });
    const script = `#!/bin/sh\n[ "$1" = --version ] || exec ${real} "$@"\necho etcd Version: ${version}`;
    await writeFile(offered, script, { mode: 0o755 });
    return await etcdProgram({ dataDir, etcdBinary: undefined }, silentLog, offered);
  };
  const spare = { binary: join(dataDir, 'etcd-program/etcd') };
  const first = await bed.start(options);
  await ready(first);
  const { pid } = first;
  await bed.abandon(first);
  expect(await withRelease('3.99.0')).toEqual(spare);
  expect(await withRelease('broken')).toEqual(spare);
  expect((await readFile(spare.binary)).equals(await readFile(real))).toBe(true);

  const fixed = await withRelease(`${minor}.999`);
  const second = await bed.start({ ...options, ...fixed });
  await ready(second);
  expect(fixed.binary).toBe(join(dataDir, `releases/${minor}.999/etcd`));
  expect(etcdsOn(options.dataDir)).toEqual([String(second.pid)]);
  expect(second.pid).not.toBe(pid);

  // After a reboot, there is no running etcd to report the version.
  await second.stop();
  expect(await withRelease('3.99.0')).toEqual(spare);
  expect(await withRelease(`${minor}.1`)).toMatchObject({
    binary: join(dataDir, `releases/${minor}.1/etcd`),
  });

  // Simulate an older Skep that kept no copy of the binary and stopped etcd for the upgrade.
  await rm(dirname(spare.binary), { recursive: true });
  expect(await withRelease('3.98.0')).toEqual(spare);
  expect(await readFile(spare.binary, 'utf8')).toContain(`Version: ${minor}.1`);
});
