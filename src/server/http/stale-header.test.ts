/** A server stops checking its cache while nobody reads it. That alone must not mark a response as stale. */
import { expect, onTestFinished, test } from 'vitest';
import { startTlsServer } from '../../../test/kit/tls-server.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { wsDial } from '../../base/node/ws-socket.ts';
import { createClient } from '../../client/client.ts';
import type { ApiContext } from '../context.ts';
import { serverHealth } from '../quorum/server-health.ts';

async function startServer() {
  const slowly = async <T>(result: T): Promise<T> => {
    await server.clock.advance(10_000);
    return result;
  };
  const server = await startTlsServer({
    more: {
      doctor: () => slowly({ server: 'host-a', version: '0.0.0-test', now: 0, checks: [] }),
    },
  });
  onTestFinished(() => server.close());

  const warnings: string[] = [];
  const client = createClient({
    servers: [server.listening.address],
    tls: await server.holder('admin', ['admin']),
    dial: wsDial,
    clock: systemClock,
    onStale: (reason) => void warnings.push(reason),
  });
  return { server, client, warnings };
}

test.for(['version', 'whoAmI', 'doctor'] as const)(
  '%s is not stale on an idle server',
  async (route, { signal }) => {
    const { server, client, warnings } = await startServer();
    await server.clock.advance(10_000);

    await client.call(route, {}, { signal });

    expect(warnings).toEqual([]);
  },
);

test('an idle server is not stale after a health check', async ({ signal }) => {
  const { replica, clock } = (await startServer()).server;
  const context: Partial<ApiContext> = { replica, clock };
  await clock.advance(10_000);

  await serverHealth(context as ApiContext, replica.state, signal);

  expect(replica.staleReason).toBe('');
});
