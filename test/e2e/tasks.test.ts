/**
 * Tests that a task runs at most once, whatever fails. Tasks report to a counter outside the cluster, so actual runs
 * are counted.
 */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SkepError } from '../../src/base/core/errors.ts';
import type { LocalAgent } from '../../src/cli/run/local-cluster.ts';
import type { Task } from '../../src/model/task.ts';
import { type E2eCluster, e2eCluster, run, testImage } from '../kit/e2e-cluster.ts';
import { eventually } from '../kit/wait.ts';

let cluster: E2eCluster;
let counter: Server;
let counterUrl: string;
const ran = new Map<string, number>();

beforeAll(async () => {
  cluster = await e2eCluster({ cells: 3, servers: 3 });
  // Containers reach this machine at the address of Docker's own bridge, which is their gateway.
  const route = await run('docker', ['run', '--rm', testImage, 'ip', 'route'], { deadlineMs: 60_000 });
  const address = /default via (\S+)/.exec(route.stdout)?.[1];
  if (address === undefined) throw new Error(`containers have no gateway: ${route.stdout}${route.stderr}`);
  counter = createServer((request, response) => {
    const name = request.url?.split('/').at(-1) ?? '';
    ran.set(name, (ran.get(name) ?? 0) + 1);
    response.end('counted\n');
  });
  counter.listen(0, address);
  await once(counter, 'listening');
  counterUrl = `http://${address}:${(counter.address() as { port: number }).port}/ran`;
});

afterAll(async () => {
  counter?.closeAllConnections();
  counter?.close();
  await cluster?.stop();
});

const call = () => ({ signal: AbortSignal.timeout(20_000), deadlineMs: 15_000 });

async function desire(guid: string, script: string): Promise<void> {
  const body = {
    guid,
    image: testImage,
    memoryMb: 16,
    action: { kind: 'run' as const, args: ['sh', '-c', script] },
  };
  await eventually(`${guid} is acknowledged`, async () => {
    try {
      await cluster.client().call('desireTask', { body }, call());
    } catch (error) {
      // A request that timed out may still have created the task.
      if (!(error instanceof SkepError && error.code === 'ResourceExists')) throw error;
    }
  });
}

async function tasksNamed(prefix: string): Promise<Task[]> {
  const { rows } = await cluster.client().call('listTasks', { query: {} }, call());
  return rows.filter((task) => task.guid.startsWith(prefix));
}

const skep = (...args: string[]) => cluster.skep(args);

describe('tasks', () => {
  it('[diego 1] run to completion and expose their output and result', async () => {
    const started = await skep(
      'task',
      'run',
      'hello',
      testImage,
      '--',
      'sh',
      '-c',
      'echo out; echo err >&2; exit 3',
    );
    expect(started.code, started.stderr).not.toBe(0);
    const shown = await skep('task', 'show', 'hello', '-o', 'json');
    expect(JSON.parse(shown.stdout)).toMatchObject({ state: 'COMPLETED', failed: true, exitCode: 3 });
    const logs = await skep('task', 'logs', 'hello');
    expect(logs.stdout).toContain('out');
    await skep('task', 'rm', 'hello', '--yes');
    expect((await skep('task', 'show', 'hello')).code).toBe(3);
  });

  it('report a one-line failure reason and stay in the status until their logs are read', async () => {
    const script = 'echo "Error: cannot open /etc/app.conf" >&2; echo "  at main" >&2; exit 3';
    await desire('broken', script);
    const firstLine = async () => (await cluster.skep(['status'])).stdout.split('\n')[0] ?? '';
    await eventually('it is news', async () => expect(await firstLine()).toContain('✗ task broken failed'));
    const [task] = await tasksNamed('broken');
    expect(task?.crashCause).toMatchObject({ code: 'exited', status: 3, line: 'cannot open /etc/app.conf' });
    expect((await cluster.skep(['task', 'logs', 'broken'])).stdout).toContain('cannot open');
    await eventually('it is no news', async () => expect(await firstLine()).not.toContain('broken'));
  });

  it('[diego 343] have their request ID in the server, leader and cell logs', async () => {
    const env = { SKEP_REQUEST_ID: 'trace-343' };
    expect((await cluster.skep(['task', 'run', 'traced', testImage, '--', 'true'], { env })).code).toBe(0);
    await eventually('all have logged it', async () => {
      const lines = cluster.agents.flatMap((agent) => cluster.logTail(agent, 200).split('\n'));
      const traced = lines.filter((line) => line.includes('trace-343')).join('\n');
      for (const event of ['api.request', 'brain.acted', 'cell.assigned']) expect(traced).toContain(event);
    });
    const events = JSON.parse((await skep('events', '--request', 'trace-343', '-o', 'json')).stdout);
    expect(events.map(({ type }: { type: string }) => type)).toEqual(
      expect.arrayContaining(['task.desired', 'task.started', 'task.completed']),
    );
  });

  it('[diego 61] call their callback and are then deleted, even if they never got an image or a cell', async () => {
    const images = { told: testImage, absent: '127.0.0.1:1/absent:1' };
    for (const [name, image] of Object.entries(images)) {
      const flags = ['--callback', `${counterUrl}/back-${name}`, '--pull', 'never'];
      expect((await skep('task', 'run', `back-${name}`, image, ...flags, '--', 'true')).code).toBe(0);
    }
    await skep('task', 'run', 'back-huge', testImage, '-m', '900G', '--callback', `${counterUrl}/back-huge`);
    expect((await skep('task', 'cancel', 'back-huge')).code).toBe(0);
    await eventually('they are gone', async () => expect(await tasksNamed('back-')).toEqual([]));
    expect([ran.get('back-told'), ran.get('back-absent'), ran.get('back-huge')]).toEqual([1, 1, 1]);
  });

  it('[diego 42] are marked cancelled immediately, and their container stops', async () => {
    await desire('cancelled', 'sleep 1000');
    await eventually('it runs', async () =>
      expect((await tasksNamed('cancelled'))[0]?.state).toBe('RUNNING'),
    );
    expect((await skep('task', 'cancel', 'cancelled')).code).toBe(0);
    expect((await tasksNamed('cancelled'))[0]).toMatchObject({
      state: 'COMPLETED',
      failureReason: 'task was cancelled',
    });
    await eventually('its container has stopped', async () => {
      const running = (await cluster.containers()).filter((one) => one.instance === 'cancelled/0');
      expect(running).toEqual([]);
    });
  });

  it('[diego 54] all complete and run at most once when a cell and its containers are killed', async () => {
    const names = Array.from({ length: 100 }, (_, index) => `many-${index}`);
    const script = (name: string): string =>
      `wget -q -O- ${counterUrl}/${name} && sleep 4 && echo ${name} done`;
    await Promise.all(names.map((name) => desire(name, script(name))));
    const victim = cluster.agents[2] as LocalAgent;
    await eventually('some run on the cell that is to die', async () => {
      const running = (await tasksNamed('many-')).filter((task) => task.state === 'RUNNING');
      expect(running.filter((task) => task.cellId === victim.name).length).toBeGreaterThan(2);
    });
    await cluster.kill(victim, 'SIGKILL');
    const doomed = (await cluster.containers({ cell: victim.name })).map((one) => one.id);
    if (doomed.length > 0) await run('docker', ['kill', ...doomed], { deadlineMs: 60_000 });
    // On a busy machine the engine starts less than one container a second.
    const ended = await eventually('all have ended', async () => {
      const tasks = await tasksNamed('many-');
      expect(tasks.filter((task) => task.state === 'COMPLETED')).toHaveLength(100);
      return tasks;
    });
    expect([...ran.values()].filter((times) => times > 1)).toEqual([]);
    const failed = ended.filter((task) => task.failed);
    expect(failed.length).toBeGreaterThan(0);
    expect(new Set(failed.map((task) => `${task.cellId}: ${task.failureReason}`))).toEqual(
      new Set([`${victim.name}: cell disappeared before completion`]),
    );
    for (const task of ended.filter((one) => !one.failed)) expect(ran.get(task.guid), task.guid).toBe(1);
    cluster.start(victim);
    await eventually('the cell is back and has cleaned up', async () => {
      expect((await cluster.containers({ cell: victim.name })).filter((one) => one.running)).toEqual([]);
      expect((await cluster.client(victim).call('status', {}, call())).cells.present).toBe(3);
    });
    expect([...ran.values()].filter((times) => times > 1)).toEqual([]);
  }, 600_000);
});
