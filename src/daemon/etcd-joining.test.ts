import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { recordingLog } from '../../test/kit/recording-log.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { seededRng } from '../base/core/rng.ts';
import type { AgentContext } from './context.ts';
import { prepareBootstrap, promoteToVoter } from './etcd-joining.ts';

test("retries when the etcd member's status times out", async () => {
  const clock = virtualClock();
  const { log, lines } = recordingLog();
  const context = { clock, log, rng: seededRng(1), config: { name: 'a' } } as unknown as AgentContext;
  let asked = 0;
  const status = async () => {
    asked += 1;
    if (asked < 4)
      throw new SkepError('Unavailable', 'status of the etcd member: no response within 1000 ms');
    return { learner: false };
  };
  const done = promoteToVoter(context, status, new AbortController().signal);
  await clock.advance(10_000);
  await done;
  expect(asked).toBe(4);
  expect(lines.map(({ event }) => event)).toEqual(Array(3).fill('server.store_unavailable'));
});

test('contacts the other servers again if the first join left no WAL', async () => {
  const folder = mkdtempSync(`${tmpdir()}/skep-joining-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const config = { name: 'a', join: ['127.0.0.1:1'] };
  const context = { clock: virtualClock(), rng: seededRng(1), config } as unknown as AgentContext;
  // The aborted signal only takes effect if the other servers are contacted.
  const begin = () =>
    prepareBootstrap(context, folder, 'https://a', AbortSignal.abort(new Error('it asked')));
  mkdirSync(`${folder}/data/member/snap`, { recursive: true });
  await expect(begin()).rejects.toThrow('it asked');
  mkdirSync(`${folder}/data/member/wal`);
  expect(await begin()).toMatchObject({ initialCluster: 'a=https://a', initialClusterState: 'existing' });
});
