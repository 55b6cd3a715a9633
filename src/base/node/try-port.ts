/** Sends a try to a port of another host. */

import { createSocket } from 'node:dgram';
import { setTimeout as sleep } from 'node:timers/promises';
import { withPort } from '../../model/address.ts';
import type { Protocol } from '../../model/service.ts';
import { tcpProblem } from './tcp-probe.ts';

/** A bad line may lose one or two. */
const datagrams = 4;
const pauseMs = 100;

/** Why no TCP connection was made, or ''. Only the other host can say whether UDP has arrived. Never rejects. */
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
