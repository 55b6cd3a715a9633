import { expect, test } from 'vitest';
import { memoryBbs } from '../../test/kit/store/memory/memory-bbs.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { silentLog } from '../base/log.ts';
import { etcdTurnKey } from '../store/core/keys.ts';
import { runInTurn } from './etcd-turn.ts';

const { signal } = new AbortController();

function world(answering: number) {
  const clock = virtualClock();
  const bbs = memoryBbs({ clock });
  const voters = async () => ({ all: 3, answering });
  const turn = (server: string, work: () => Promise<void>) =>
    runInTurn({ server, bbs, log: silentLog }, voters, signal, work);
  return { bbs, clock, turn };
}

test('lets one server restart at a time, and releases the lock even after a failure', async () => {
  const { bbs, turn } = world(3);
  const done: string[] = [];
  await turn('a', async () => {
    await expect(turn('b', async () => void done.push('b'))).rejects.toThrow(/restarting on another server/);
    done.push('a');
  });
  await expect(
    turn('b', async () => {
      throw new Error('etcd does not come back');
    }),
  ).rejects.toThrow('does not come back');
  expect((await bbs.read([etcdTurnKey], { signal })).records).toEqual([undefined]);
  await turn('c', async () => void done.push('c'));
  expect(done).toEqual(['a', 'c']);
});

test('a server that dies holding the lock blocks the others for a minute', async () => {
  const { clock, turn } = world(3);
  const hanging = turn('a', () => new Promise(() => undefined));
  hanging.catch(() => undefined);
  await clock.advance(30_000);
  await expect(turn('b', async () => undefined)).rejects.toThrow(/another server/);
  await clock.advance(31_000);
  await turn('b', async () => undefined);
});

test('does not restart etcd if that would lose quorum', async () => {
  const { turn } = world(2);
  await expect(turn('a', async () => undefined)).rejects.toThrow('2 of 3 members are responding');
});
