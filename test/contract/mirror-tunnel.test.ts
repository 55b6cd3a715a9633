/** The replication tunnel with real HAProxy, between loopback addresses. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { createDirectory, HaproxyTunnel } from '../../src/daemon/mirror-tunnel.ts';
import { until } from '../kit/wait.ts';

const address = `127.74.${process.pid % 250}.1`;

function createHost() {
  const folder = mkdtempSync(join(tmpdir(), 't-'));
  const directories = { lasting: folder, volatile: folder, sockets: join(folder, 's') };
  const { signal } = new AbortController();
  const tunnel = new HaproxyTunnel({
    ...directories,
    listenAddress: () => address,
    socketOf: async (key) => key,
    clock: systemClock,
    signal,
  });

  onTestFinished(async () => {
    await tunnel.apply({ incoming: [], outgoing: [] });
    rmSync(folder, { recursive: true });
  });
  return { ...directories, tunnel };
}

test('connects a follower only from its own host, and only to its primary', async () => {
  const [primary, mirror, other] = [createHost(), createHost(), createHost()];
  await createDirectory(join(primary.sockets, 'db'), 0o755);
  const database = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .resume()
      .end('N'),
  );
  await once(
    database.listen({ path: join(primary.sockets, 'db/.s.PGSQL.5432'), writableAll: true }),
    'listening',
  );
  onTestFinished(() => void database.close());

  const route = async (follower: string, { tunnel }: typeof primary) => ({
    follower,
    certificate: await tunnel.certificate(),
    address,
    primaryKey: 'db',
    port: 5432,
  });
  await primary.tunnel.apply({
    incoming: [await route('a', mirror), await route('b', other), await route('c', mirror)],
    outgoing: [],
  });
  await mirror.tunnel.apply({
    incoming: [],
    outgoing: [await route('a', primary), await route('b', primary), await route('c', other)],
  });

  await until(() => mirror.tunnel.probe('a'));
  expect([await mirror.tunnel.probe('b'), await mirror.tunnel.probe('c')]).toEqual([false, false]);
});
