/** Tests that a rootless cell only gets tasks that it can run as specified. */
import { expect, test } from 'vitest';
import { buildAuctionCell, buildLrpWork, buildTask } from '../../../../test/kit/builders.ts';
import type { Work } from '../../../model/auction.ts';
import type { TaskGuid } from '../../../model/ids.ts';
import { placementSchema } from '../../../model/placement.ts';
import type { Task } from '../../../model/task.ts';
import { auction } from './auction.ts';
import { taskWork } from './work.ts';

const hpc = (unlimited = ['memory', 'cpu', 'pids']) => buildAuctionCell('hpc', { rootless: { unlimited } });
const task = (change: Partial<Task> = {}, guid = 'job'): Work =>
  taskWork(guid as TaskGuid, { ...buildTask(), memoryMb: 0, diskMb: 0, maxPids: 0, ...change });
const secret = { name: 'key', version: 1 };

test.each<[string, Work]>([
  ['services', buildLrpWork('web', 0, 10, 1)],
  ['memory limits, process limits', task({ memoryMb: 8, maxPids: 8 })],
  ['CPU limits', task({ cpuMilli: 500 })],
  ['CPU limits', task({ cpuWeight: 10 })],
  ['volumes', task({ mounts: [{ kind: 'volume', volume: 'data', path: '/data' }] })],
  ['service networking and firewall rules', task({ networks: [{ name: 'shared' }] })],
  ['ownership of secrets and files', task({ secrets: [{ ...secret, uid: 70 }] })],
  ['privileged containers', task({ privileged: true })],
])('a rootless cell rejects workloads that need %s, with a reason', (lacked, work) => {
  const { placements, unplaced } = auction([hpc()], [work]);
  expect(placements).toEqual([]);
  expect(unplaced[0]?.refusal.cause?.code).toBe('rootless');
  expect(unplaced[0]?.refusal.nearest?.lacks).toContain(`root privileges, required for ${lacked}`);
});

test('checks each task in an auction against its own requirements', () => {
  const work = [
    task({ memoryMb: 8 }, 'memory'),
    task({ cpuMilli: 500 }, 'cpu'),
    task({ secrets: [secret] }, 'plain'),
  ];
  const placed = (cell = hpc()) =>
    auction([cell], work)
      .placements.map((one) => one.work.guid)
      .sort();
  expect(placed()).toEqual(['plain']);
  expect(placed(hpc(['cpu']))).toEqual(['memory', 'plain']);
});

test('reports rootless as the cause only if the workload targets that cell', () => {
  const cells = [
    buildAuctionCell('h1'),
    buildAuctionCell('hpc', { rootless: { unlimited: [] }, runtimes: ['kata'] }),
  ];
  const codeOf = (rules: object) =>
    auction(cells, [{ ...buildLrpWork('web', 0, 10, 1), rules: placementSchema.parse(rules) }]).unplaced[0]
      ?.refusal.cause?.code;
  expect(codeOf({ runtime: 'kata' })).toBe('runtime');
  expect(codeOf({ constraints: ['node.id == hpc'] })).toBe('rootless');
});
