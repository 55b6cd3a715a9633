/** Finds the ports that HAProxy could not bind. With one such port it would neither start nor reload. */
import { createServer } from 'node:net';
import { outgoingConnection } from '../../model/host-trouble.ts';
import type { Kernel } from '../kernel-port.ts';

/** Who has each of the TCP ports that are taken. */
export async function takenPorts(
  ports: readonly number[],
  kernel: Pick<Kernel, 'listeners'>,
  signal: AbortSignal,
): Promise<Map<number, string>> {
  const taken = new Map<number, string>();
  const listeners = ports.length === 0 ? [] : await kernel.listeners({ signal });
  for (const port of ports) {
    const listener = listeners.find((one) => one.port === port && one.protocol === 'tcp');
    if (listener !== undefined) taken.set(port, listener.program || 'another program');
    else if ((await isInUse(port, '0.0.0.0')) || (await isInUse(port, '::')))
      taken.set(port, outgoingConnection);
  }
  return taken;
}

/** Binds as HAProxy does. Other errors, as on a host without IPv6, say nothing about the port. */
function isInUse(port: number, host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'EADDRINUSE'));
    server.listen({ port, host, ipv6Only: host === '::' }, () => server.close(() => resolve(false)));
  });
}
