/**
 * Exhausts host resources one at a time, using dedicated disks. The agent and its containers must survive, the cluster
 * must keep working, `skep status` must name the host and resource, and recovery must be automatic.
 */

import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type OwnEngine, ownEngine } from '../kit/cells/own-engine.ts';
import { type E2eCluster, e2eCluster, run } from '../kit/e2e-cluster.ts';
import { longTest } from '../kit/long-run.ts';
import { skepProgram } from '../kit/program.ts';
import { type SmallDisk, smallDisk } from '../kit/volumes/small-disk.ts';
import { eventually } from '../kit/wait.ts';

const disks: SmallDisk[] = [];
const newDisk = (megabytes: number): SmallDisk => {
  const made = smallDisk(megabytes);
  disks.push(made);
  return made;
};
/** Disks for all of cell-1 (a server), the data of cell-2 (a server), and cell-4 (a cell only). */
let disk: SmallDisk;
let dataOfServer: SmallDisk;
let ofCell: { readonly log: SmallDisk; readonly data: SmallDisk; readonly engine: SmallDisk };
let engine: OwnEngine;
let cluster: E2eCluster;
let before: readonly string[];

beforeAll(async () => {
  disk = newDisk(1_024);
  dataOfServer = newDisk(1_024);
  ofCell = { log: newDisk(8), data: newDisk(512), engine: newDisk(512) };
  engine = await ownEngine(ofCell.engine.path);
  cluster = await e2eCluster({
    cells: 4,
    servers: 3,
    elsewhere: {
      'cell-1': disk.path,
      'cell-2/data': dataOfServer.path,
      'cell-4/data': ofCell.data.path,
      'cell-4/agent.log': join(ofCell.log.path, 'agent.log'),
    },
    own: { 'cell-4': { dockerHost: engine.host, cell: { memoryMb: 1_024, diskMb: 10_000 } } },
    // Give each agent its own mount namespace, so its /proc/meminfo can be faked.
    program: ['env', 'INVOCATION_ID=a-test-starts-it-again', 'unshare', '--mount', ...skepProgram],
  });
  const made = await cluster.skep(['run', 'web', 'skep-test/busybox:1', '-n', '4', '--', 'sleep', '1d']);
  expect(made).toMatchObject({ code: 0 });
  before = await running();
  expect(before).toHaveLength(4);
  expect(await engine.running()).toHaveLength(1);
});
afterAll(async () => {
  for (const one of disks) one.thaw();
  await cluster?.stop();
  await engine?.close();
  for (const one of disks) await one.close();
});

const agent = () => cluster.agentNamed('cell-1');
const servers = ['cell-1', 'cell-2', 'cell-3'];

const running = async (): Promise<string[]> => [
  ...(await cluster.containers()).map(({ id }) => id),
  ...(await engine.running()),
];

/** Returns the problems that `skep status` reports on this server. */
async function problems(server: string): Promise<string[]> {
  const { stdout, stderr, code } = await cluster.skep(['status', '-o', 'json'], {
    agent: cluster.agentNamed(server),
  });
  if (code !== 0) throw new Error(stderr);
  return (JSON.parse(stdout) as { problems: string[] }).problems;
}

async function says(server: string, what: RegExp): Promise<void> {
  await eventually(`${server} says ${what}`, async () => {
    const found = await problems(server);
    if (!found.some((problem) => what.test(problem))) throw new Error(JSON.stringify(found));
  });
}

async function isWhole(): Promise<void> {
  await eventually('nothing is wrong any more', async () => {
    for (const name of servers) expect(await problems(name)).toEqual([]);
  });
  expect(await running()).toEqual(expect.arrayContaining([...before]));
  for (const one of cluster.agents) expect(one.process?.exitCode).toBeNull();
}

async function takesChanges(instances: number, server = 'cell-2'): Promise<void> {
  await eventually('the others take changes', async () => {
    const changed = await cluster.skep(['scale', 'web', String(instances), '--detach'], {
      agent: cluster.agentNamed(server),
    });
    if (changed.code !== 0) throw new Error(changed.stderr);
  });
}

test("reports and recovers from a full disk holding a server's log, data and etcd", async () => {
  disk.fill();
  await says('cell-2', /^cell-1: the disk containing .* is full; find what is using the space/);
  const etcd = cluster.etcdPid(agent());
  if (etcd !== undefined) process.kill(etcd, 'SIGKILL');
  await says('cell-2', /^etcd is not responding on cell-1 \(1 of 3 servers\)/);
  await says('cell-1', /^cell-1: the disk containing .* is full/);
  await takesChanges(4);
  disk.free();
  await isWhole();
});

longTest('reports and recovers from a hung disk', async () => {
  disk.freeze();
  await says('cell-2', /^cell-1: a small write takes \d+ s on the disk containing .*/);
  await takesChanges(4);
  disk.thaw();
  await isWhole();
});

longTest('reports and recovers from running out of file descriptors', async () => {
  const pid = String(agent().process?.pid);
  const limit = async (count: string) =>
    expect(await run('prlimit', ['--pid', pid, `--nofile=${count}:`], { deadlineMs: 10_000 })).toMatchObject({
      code: 0,
    });
  await limit('32');
  await says('cell-2', /^cell-1: the agent is close to its limit of 32 open files/);
  await says('cell-1', /^cell-1: the agent is close to its limit/);
  await limit('4096');
  await isWhole();
});

longTest('reports and recovers from full log, data and engine disks on a cell', async () => {
  const log = join(ofCell.log.path, 'agent.log');
  ofCell.log.fill(log);
  ofCell.data.fill();
  ofCell.engine.fill();
  await says('cell-2', new RegExp(`^cell-4: the disk containing .*/data is full`));
  await says('cell-2', new RegExp(`^cell-4: the disk containing ${ofCell.engine.path} is full`));
  await says(
    'cell-2',
    new RegExp(`^cell-4: the agent cannot write its log to ${ofCell.log.path}/.*: ENOSPC`),
  );
  const made = await cluster.skep(['run', 'more', 'skep-test/busybox:1', '-n', '4', '--', 'sleep', '1d']);
  expect(made).toMatchObject({ code: 0 });
  expect(made.stdout + made.stderr).not.toMatch(/crashed|cell-4/);
  for (const one of Object.values(ofCell)) one.free();
  await isWhole();
  expect(readFileSync(log, 'utf8')).toContain('host.recovered');
});

longTest('reports and recovers from a read-only data disk on a server', async () => {
  const server = cluster.agentNamed('cell-2');
  await eventually('nobody writes there', async () => {
    const etcd = cluster.etcdPid(server);
    if (etcd !== undefined) process.kill(etcd, 'SIGKILL');
    dataOfServer.remount('ro');
  });
  await says('cell-1', /^cell-2: the disk containing .* is read-only; .*remount,rw/);
  await takesChanges(4, 'cell-1');
  dataOfServer.remount('rw');
  await isWhole();
});

longTest('an agent started on a read-only data disk recovers once it is writable', async () => {
  const server = cluster.agentNamed('cell-2');
  await cluster.kill(server, 'SIGKILL');
  await eventually('nobody writes there', async () => {
    const etcd = cluster.etcdPid(server);
    if (etcd !== undefined) process.kill(etcd, 'SIGKILL');
    dataOfServer.remount('ro');
  });
  cluster.start(server);
  const first = server.process;
  await says('cell-1', /^cell-2: the disk containing .* is read-only/);
  dataOfServer.remount('rw');
  await eventually('the agent makes room for the next one', async () => {
    expect(first?.exitCode).toBe(0);
  });
  cluster.start(server);
  await isWhole();
});

longTest('reports and recovers from low memory', async () => {
  const shown = join(mkdtempSync(join(tmpdir(), 'skep-memory-')), 'meminfo');
  const real = readFileSync('/proc/meminfo', 'utf8');
  writeFileSync(shown, real.replace(/^MemAvailable:.*/m, 'MemAvailable:     150000 kB'));
  const pid = String(cluster.agentNamed('cell-3').process?.pid);
  const within = async (...words: string[]) =>
    expect(
      await run('nsenter', ['--mount', '--target', pid, ...words], { deadlineMs: 10_000 }),
    ).toMatchObject({
      code: 0,
    });
  await within('mount', '--bind', shown, '/proc/meminfo');
  await says('cell-1', /^cell-3: only 128 MiB of memory is available; /);
  await within('umount', '/proc/meminfo');
  await isWhole();
});
