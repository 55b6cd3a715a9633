/** Tests waiting for a host whose agent restarts during an upgrade. */
import { expect, test } from 'vitest';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { sendData } from '../../agent/links/send.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import type { Cli } from '../session/cli.ts';
import { upgradeHost } from './host.ts';

/** The agent exits on the request and, by default, reports success after restarting. */
function fixture(report = { code: 0, lines: [] as string[] }) {
  const clock = virtualClock();
  const interrupt = new AbortController();
  const host = { bootId: 'old', version: '0.2.0', engine: { ok: true, reason: 'it hangs' } };
  const server = { isAway: false };
  const said: string[] = [];
  const client = {
    call: (name: string) =>
      server.isAway
        ? Promise.reject(new SkepError('Unavailable', 'no server answers'))
        : Promise.resolve(
            { getCell: { presence: { ...host } }, status: { leader: {}, servers: [] } }[name] ?? { rows: [] },
          ),
    async openStream() {
      const { left: near, right: far } = socketPair();
      if (host.bootId === 'old') far.close(1001, 'the agent ends');
      else await sendData(far, report);
      return near;
    },
  };
  const say = (line: string): void => void said.push(line);
  const io = { clock, env: {}, stderr: { write: say } };
  const cli = { client, io, flags: {}, signal: interrupt.signal, note: say, warn: say } as unknown as Cli;
  const task = { name: 'h1' as CellId, action: 'rollback', file: undefined, version: '0.2.0' } as const;
  const end = upgradeHost(cli, task).catch((error: unknown) => error);
  return { clock, interrupt, host, server, said, end };
}

const restarted = { bootId: 'new', version: '0.1.0' };

test('waits quietly while no server responds for over a minute', async () => {
  const s = fixture();
  await s.clock.advance(1_000);
  s.server.isAway = true;
  await s.clock.advance(90_000);
  s.server.isAway = false;
  Object.assign(s.host, restarted);
  await s.clock.advance(1_000);
  expect(await s.end).toEqual({ name: 'h1', ranOn: 0, instances: 0 });
  expect(s.said).toEqual([]);
  expect(s.clock.pendingTimers).toBe(0);
});

test('accepts a rollback that keeps the Skep version and only reverts etcd', async () => {
  const s = fixture();
  await s.clock.advance(1_000);
  s.host.bootId = 'new';
  await s.clock.advance(1_000);
  expect(await s.end).toMatchObject({ name: 'h1' });
});

test.each([
  [{}, 'h1 did not reconnect within 180 s: its agent has not restarted'],
  [
    { ...restarted, engine: { ok: false, reason: 'it hangs' } },
    'h1 is not healthy: container engine error: it hangs',
  ],
])('reports the last reason on timeout: %j', async (change, message) => {
  const s = fixture();
  await s.clock.advance(1_000);
  Object.assign(s.host, change);
  await s.clock.advance(181_000);
  expect(await s.end).toMatchObject({ code: 'Timeout', message });
});

test('includes the failure reason even when a long log follows it', async () => {
  const s = fixture({
    code: 9,
    lines: ['install.sh: no leader', ...Array.from({ length: 20 }, () => 'log')],
  });
  await s.clock.advance(1_000);
  s.host.bootId = 'new';
  await s.clock.advance(1_000);
  expect(await s.end).toMatchObject({ message: expect.stringContaining('install.sh: no leader') });
});

test('reports after Ctrl-C that the operation continues and how to watch it', async () => {
  const s = fixture();
  await s.clock.advance(1_000);
  const reason = new SkepError('Cancelled', 'interrupted');
  s.interrupt.abort(reason);
  expect(await s.end).toBe(reason);
  expect(s.said).toEqual(['Stopped watching; the operation on h1 continues: skep host show h1']);
});
