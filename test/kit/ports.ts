/** Free TCP ports for tests that start real servers on loopback addresses. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/**
 * Returns distinct ports that are currently free on all the addresses. Each is held until all are found. Successive
 * calls return different ports, so tests in one file do not collide.
 */
export async function freePorts(
  count: number,
  addresses: readonly string[] = ['127.0.0.1'],
): Promise<number[]> {
  const held: Server[] = [];
  const ports: number[] = [];
  try {
    for (let tries = 0; ports.length < count; tries++) {
      if (tries > 200) throw new Error(`no ${count} free ports on ${addresses.join(', ')} after 200 tries`);
      const port = candidate();
      const servers = await holdAll(port, addresses);
      held.push(...servers);
      if (servers.length === addresses.length) ports.push(port);
    }
    return ports;
  } finally {
    await Promise.all(held.map((server) => new Promise((resolve) => server.close(resolve))));
  }
}

/** Returns the first of three consecutive free ports on 127.0.0.1, as `skep dev` and install.sh need. */
export async function portsInARow(): Promise<number> {
  for (let tries = 0; tries < 20; tries++) {
    const [first = 0, second, third] = await freePorts(3);
    if (second === first + 1 && third === first + 2) return first;
  }
  throw new Error('no three free ports in a row on 127.0.0.1');
}

// Stay below Linux's ephemeral port range (32768-60999). Parallel test files get a quarter each, because a port is
// briefly unclaimed between being found and being used.
const place = (Number(process.env['VITEST_POOL_ID'] ?? 1) - 1) % 4;
const low = 15_000 + place * 4_250;
const high = low + 4_249;
let next = low + Math.floor(Math.random() * (high - low));

function candidate(): number {
  next = next >= high ? low : next + 1;
  return next;
}

/** Listens on the port at each address. Returns fewer servers if the port is taken on one of them. */
async function holdAll(port: number, addresses: readonly string[]): Promise<Server[]> {
  const servers: Server[] = [];
  for (const host of addresses) {
    const server = createServer();
    try {
      server.listen({ host, port, exclusive: true });
      await once(server, 'listening');
      servers.push(server);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
      break;
    }
  }
  return servers;
}
