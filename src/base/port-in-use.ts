/** Whether a port of this host can be bound. A list of listeners would miss the ports of outgoing connections. */
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';
import type { Protocol } from '../model/service.ts';

/** Briefly binds the port. Errors other than EADDRINUSE, as on a host without IPv6, are ignored. */
export function isPortInUse(port: number, host: string, protocol: Protocol = 'tcp'): Promise<boolean> {
  return new Promise((resolve) => {
    const ipv6Only = host.includes(':');
    const trial =
      protocol === 'tcp'
        ? createServer((socket) => socket.destroy()).listen({ port, host, ipv6Only })
        : createSocket({ type: ipv6Only ? 'udp6' : 'udp4', ipv6Only }).bind(port, host);
    const events: NodeJS.EventEmitter = trial;
    const end = (isInUse: boolean): void => void trial.close(() => resolve(isInUse));
    events.once('error', (error: NodeJS.ErrnoException) => end(error.code === 'EADDRINUSE'));
    events.once('listening', () => end(false));
  });
}
