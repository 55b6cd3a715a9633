import { expect, test } from 'vitest';
import type { Container } from '../runtime.ts';
import { MemoryKills } from './memory-kills.ts';

const id = 'f00d'.repeat(16);
const killed = { id, state: 'exited', exitCode: 137, oomKilled: false, finishedAt: 100_000 } as Container;
const killIn = (group: string, task = 'sh'): string =>
  `oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=x,mems_allowed=0,oom_memcg=${group},task_memcg=${group},task=${task},pid=812,uid=0\n`;

function withLog(log: string) {
  const reads: number[] = [];
  const kills = new MemoryKills(async (since) => {
    reads.push(since);
    return log;
  });
  return { kills, reads };
}

test.each([
  `/system.slice/docker-${id}.scope`,
  `/docker/${id}`,
  `/machine.slice/libpod-${id}.scope/container`,
])('detects an OOM kill that only the kernel logged: %s', async (group) => {
  const { kills } = withLog(killIn('/system.slice/other.service') + killIn(group));
  expect(await kills.completed(killed)).toEqual({ ...killed, oomKilled: true });
});

test('ignores the OOM kill of another process, whatever its name', async () => {
  const { kills } = withLog(killIn('/docker/beef', `,task_memcg=${id}`));
  expect(await kills.completed(killed)).toEqual(killed);
});

test('reads the log once per container, and a later stop does not change the result', async () => {
  const { kills, reads } = withLog(killIn(`/docker/${id}`));
  await Promise.all([kills.completed(killed), kills.completed(killed)]);
  kills.stopping(id);
  expect((await kills.completed(killed)).oomKilled).toBe(true);
  expect(reads).toEqual([40_000]);
});

test('skips the log if the engine reported the OOM kill, the exit code is not 137, or Skep stopped the container', async () => {
  const { kills, reads } = withLog(killIn(`/docker/${id}`));
  expect((await kills.completed({ ...killed, oomKilled: true })).oomKilled).toBe(true);
  expect((await kills.completed({ ...killed, exitCode: 1 })).oomKilled).toBe(false);
  kills.stopping(id);
  expect((await kills.completed(killed)).oomKilled).toBe(false);
  expect(reads).toEqual([]);
});
