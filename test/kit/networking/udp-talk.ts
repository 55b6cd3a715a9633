/**
 * A server and a client of UDP, which busybox lacks. They run in the network of a container: see network-hosts.ts.
 *
 *     node udp-talk.ts serve PORT NAME          answers each packet with its name, until its standard input ends
 *     node udp-talk.ts ask HOST PORT            prints the answer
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
  // As most clients do: only a connected socket hears that nobody answers there.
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
