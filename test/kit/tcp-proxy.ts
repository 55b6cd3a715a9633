/** A TCP proxy on loopback that injects faults between a client and a real server. */
import { connect, createServer, type Socket } from 'node:net';

export type Silence = 'nothing' | 'answers' | 'everything';

export interface TcpProxy {
  /** The proxy's address, as `host:port`. */
  readonly address: string;
  /** The number of open connections. */
  readonly connections: number;
  /** Resets every open connection, but still accepts new ones. */
  dropConnections(): void;
  /** The open connections stop carrying data without being closed. New ones work. */
  stallConnections(): void;
  /** While enabled, resets all existing and new connections. */
  refuse(refusing: boolean): void;
  /** Silently drops all traffic, as if a cable were cut, or only the responses. */
  silence(what: Silence): void;
  /** While enabled, pauses traffic without losing data, as TCP does while packets are being dropped. */
  hold(holding: boolean): void;
  close(): Promise<void>;
}

/** @param port the server's port on 127.0.0.1 */
export async function tcpProxy(port: number): Promise<TcpProxy> {
  const pairs = new Set<readonly [Socket, Socket]>();
  let refusing = false;
  let silent: Silence = 'nothing';
  let held = false;

  function drop(): void {
    for (const pair of pairs) for (const socket of pair) socket.destroy();
  }

  const server = createServer((client) => {
    if (refusing) {
      client.destroy();
      return;
    }
    const upstream = connect(port, '127.0.0.1');
    const pair = [client, upstream] as const;
    pairs.add(pair);
    for (const [from, to] of [pair, [upstream, client] as const]) {
      from.on('data', (data) => {
        if (silent === 'nothing' || (silent === 'answers' && from === client)) to.write(data);
      });
      // Resets are expected here. Pass them on by closing the other side.
      from.on('error', () => to.destroy());
      from.on('close', () => {
        to.destroy();
        pairs.delete(pair);
      });
      if (held) from.pause();
    }
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port: own } = server.address() as { port: number };

  return {
    address: `127.0.0.1:${own}`,
    get connections() {
      return pairs.size;
    },
    dropConnections: drop,
    stallConnections() {
      for (const socket of [...pairs].flat()) socket.pause();
    },
    refuse(next) {
      refusing = next;
      if (next) drop();
    },
    silence(what) {
      silent = what;
    },
    hold(next) {
      held = next;
      for (const socket of [...pairs].flat()) {
        if (next) socket.pause();
        else socket.resume();
      }
    },
    async close() {
      drop();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
