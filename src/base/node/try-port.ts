/** Probes a port on another host. */

import { createSocket } from 'node:dgram';
import { setTimeout as sleep } from 'node:timers/promises';
import { withPort } from '../../model/address.ts';
import type { Protocol } from '../../model/service.ts';
import { tcpProblem } from './tcp-probe.ts';

/** Sends several, because a lossy network may drop one or two. */
const datagrams = 4;
const pauseMs = 100;

/** Returns the TCP connection error, or ''. Only the receiver can tell whether a UDP probe arrived. Never rejects. */
export async function tryPort(to: { address: string; port: number; protocol: Protocol }): Promise<string> {
  if (to.protocol === 'tcp') return await tcpProblem(withPort(to.address, to.port));
  const socket = createSocket('udp4').on('error', () => undefined);
  for (let sent = 0; sent < datagrams; sent++) {
    socket.send('', to.port, to.address);
    await sleep(pauseMs);
  }
  socket.close();
  return '';
}
