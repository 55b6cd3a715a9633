/** Scenarios 31 and 44: the disk of the leader's host is full, or slow. */
import { availableParallelism } from 'node:os';
import { runShortProgram } from '../../../src/base/short-program.ts';
import { eventually } from '../../kit/wait.ts';
import { servers } from '../hosts/cluster.ts';
import { must, rig } from '../hosts/rig.ts';
import { storeOptions } from '../hosts/store-watch.ts';
import type { Row, RowDefinition } from '../row.ts';

const filler = '/var/filler';
/** Allocates most of the space with fallocate, and writes the rest. */
const fill = `: >${filler}; for size in 4096 512 64 8 1; do
  while fallocate -o $(stat -c %s ${filler}) -l "$size"M ${filler} 2>/dev/null; do :; done
done; dd if=/dev/zero bs=4k oflag=append conv=notrunc of=${filler} 2>/dev/null || true`;

/**
 * Uses up etcd's preallocated space. At over 100 MB, that is too much to write through the API of a busy cluster. The
 * scenario's watches see only the small key, and would report a revision without it as a gap.
 */
async function writeMuch(row: Row, server: string, isOver: () => boolean): Promise<void> {
  const words = [...storeOptions(row.lab.cluster.store, [server]), 'txn'];
  const input = `\nput /skep-reliability/noise x\nput /noise ${'x'.repeat(500_000)}\n\n\n`;
  // The write that fills the leader's store fails.
  while (!isOver())
    await runShortProgram('etcdctl', words, { input, deadlineMs: 10_000 }).catch(() => undefined);
}

async function saysFull(row: Row, server: string, host: string): Promise<void> {
  await eventually(`${server} says that the disk of ${host} is full`, async () => {
    const { problems } = await row.lab.cluster.status(server);
    if (!problems.some((problem) => new RegExp(`^${host}: the disk containing .* is full`).test(problem)))
      throw new Error(JSON.stringify(problems));
  });
}

export const diskFull: RowDefinition = {
  id: 31,
  name: 'disk-full',
  fault: "The leader's disk fills up",
  outcome: 'Another server takes over, new workloads go elsewhere, and containers keep running',
  headline: /^full/,
  async play(row) {
    const steady = await row.runs('steady', 10);
    const leader = await row.leader();
    const [other] = servers.filter((server) => server !== leader) as [string];
    const agent = await must(leader, 'cat /run/skep/agent.pid');
    const from = Date.now();
    await must(leader, fill);
    await saysFull(row, other, leader);
    row.time('full → reported by another server', Date.now() - from, 15_000);
    let hasMoved = false;
    const writing = writeMuch(row, other, () => hasMoved);
    try {
      await row.newLeader(from, leader, 120_000);
    } finally {
      hasMoved = true;
      await writing;
    }
    row.holds('new leader once its etcd needs space', true);
    await saysFull(row, leader, leader);
    row.holds('the host itself says so too', true);
    const placed = await row.runs('placed', 5);
    const cells = (await row.instances(placed)).map(({ cellId }) => String(cellId));
    row.holds('new work goes to other hosts', !cells.includes(leader), cells.join(' '));
    const ran = (await row.lab.engines.running()).filter(({ guid }) => guid === steady);
    row.count('containers that run on', ran.length, 10, true);
    const freedAt = Date.now();
    await must(leader, `rm ${filler}`);
    await row.timeWhole('space again → recovered', freedAt, 90_000, 30_000);
    await eventually('nothing is wrong any more', async () => {
      const { problemList } = await row.lab.cluster.status(leader);
      // Crashes and task failures caused by the full disk stay in the list for a while.
      const left = problemList.filter(({ code }) => code !== 'task.failed' && code !== 'lrp.unhealthy');
      if (left.length > 0) throw new Error(left.map(({ text }) => text).join('; '));
    });
    row.holds(
      'the same agent',
      (await must(leader, 'cat /run/skep/agent.pid; kill -0 $(cat /run/skep/agent.pid)')) === agent,
    );
    row.count('restarts of running containers', row.restarts(from), 0);
  },
};

const slowMinutes = 10;
/** Typical of a busy spinning disk. */
const syncDelayMs = 200;

export const diskSlow: RowDefinition = {
  id: 44,
  name: 'slow-disk',
  fault: "The leader's disk syncs are delayed by 200 ms for ten minutes, with both cores busy",
  outcome: 'The leader does not change, and no container restarts',
  headline: /^elections/,
  packages: ['strace'],
  async play(row) {
    await row.runs('steady', 10);
    const leader = await row.leader();
    const from = Date.now();
    const limit = ['timeout', `${slowMinutes}m`];
    const slow = [
      '-f',
      '-o',
      '/root/syncs',
      '-e',
      'trace=fdatasync',
      '-e',
      `inject=fdatasync:delay_exit=${syncDelayMs}ms`,
    ];
    const etcd = (await must(leader, 'pidof etcd')).trim();
    await rig('spawn', leader, 'slow', 'nice', '-n', '-10', ...limit, 'strace', ...slow, '-p', etcd);
    for (let core = 0; core < availableParallelism(); core++)
      await rig('spawn', leader, `busy-${core}`, ...limit, 'sh', '-c', 'while :; do :; done');
    await row.wait(slowMinutes * 60_000);
    row.count('syncs that were slow', Number(await must(leader, 'grep -c DELAYED /root/syncs')), 100, true);
    const { changes } = row.lab.store.history();
    const won = changes.filter(({ key, seenAt }) => key === '/skep/v1/brain/leader' && seenAt >= from);
    row.count('elections', won.length, 0);
    row.count('restarts of running containers', row.restarts(from), 0);
  },
};
