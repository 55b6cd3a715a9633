/** A syslog server on loopback that reads octet-counted frames strictly. It stops when its test ends. */
import { createServer, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { type Listener, listening } from '../alerts/receivers.ts';

export async function syslogReceiver(tls?: {
  key: string;
  cert: string;
}): Promise<Listener & { messages: string[] }> {
  const messages: string[] = [];
  const read = (socket: Socket): void => {
    let rest = Buffer.alloc(0);
    socket.on('error', () => undefined);
    socket.on('data', (data: Buffer) => {
      rest = Buffer.concat([rest, data]);
      for (let space = rest.indexOf(' '); space > 0; space = rest.indexOf(' ')) {
        const end = space + 1 + Number(rest.toString('ascii', 0, space));
        if (Number.isNaN(end)) return void socket.resetAndDestroy();
        if (end > rest.length) return;
        messages.push(new TextDecoder('utf8', { fatal: true }).decode(rest.subarray(space + 1, end)));
        rest = rest.subarray(end);
      }
    });
  };
  return { ...(await listening(tls ? createTlsServer(tls, read) : createServer(read))), messages };
}

/** Returns a message without its syslog header. */
export const textIn = (message: string): string => message.replace(/^(\S+ ){7}/, '');
