/**
 * A UDP server and client, which busybox lacks. They run in a container's network; see network-hosts.ts.
 * `node udp-talk.ts serve PORT NAME` responds to each packet with NAME until stdin closes.
 * `node udp-talk.ts ask HOST PORT` prints the response.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';

const patienceMs = 3_000;

async function serve(port: number, name: string): Promise<void> {
  const socket = createSocket('udp4');
  socket.on('message', (_, { port: from, address }) => socket.send(name, from, address));
  socket.bind(port);
  process.stdin.resume();
  await once(process.stdin, 'end');
  socket.close();
}

async function ask(host: string, port: number): Promise<void> {
  const socket = createSocket('udp4');
  // Connect as most clients do. Only a connected socket receives "port unreachable" errors.
  socket.connect(port, host);
  const signal = AbortSignal.timeout(patienceMs);
  try {
    await once(socket, 'connect', { signal });
    socket.send('who are you?');
    const [answer] = (await once(socket, 'message', { signal })) as [Buffer];
    process.stdout.write(String(answer));
  } finally {
    socket.close();
  }
}

const [verb = '', first = '', second = ''] = process.argv.slice(2);
await (verb === 'serve' ? serve(Number(first), second) : ask(first, Number(second)));
