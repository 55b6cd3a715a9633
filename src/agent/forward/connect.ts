/** Connects to a container port, directly from the host if possible and otherwise through a relay. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { type Pipe, tcpPipe } from '../../base/tcp-pipe.ts';
import type { Container } from '../core/container.ts';
import type { Witness } from '../host.ts';
import type { Relays } from './relays.ts';

const connectDeadlineMs = 3_000;
/** Keepalives are needed because a container whose network is removed sends no TCP reset. */
const keepAliveMs = 15_000;

export interface Ways {
  readonly clock: Clock;
  readonly witness: Witness | undefined;
  /** With a rootless engine, connecting to a container's address from the host would reach another machine. */
  readonly isRootless: boolean;
  /** Undefined if this host has no static busybox. */
  readonly relays: Pick<Relays, 'connect'> | undefined;
}

/** Returns the container's listeners, such as `8080` and `127.0.0.1:9000`, or undefined if the host cannot see them. */
function listenersOf({ witness }: Ways, container: Container): readonly string[] | undefined {
  const sight = witness?.see(container);
  return typeof sight === 'object' ? sight.listens : undefined;
}

/** Returns an error if the port is known to have no listener. */
export function closedPort(ways: Ways, container: Container, port: number): SkepError | undefined {
  const listeners = listenersOf(ways, container);
  if (listeners === undefined || listeners.some((one) => one.split(':').at(-1) === `${port}`))
    return undefined;
  return new SkepError('ResourceNotFound', `nothing is listening on port ${port}`, {
    hint: listeners.length === 0 ? undefined : `it listens on ${someOf(listeners, 10)}`,
  });
}

/** @param container the container that owns the instance's network */
export async function connectTo(
  ways: Ways,
  container: Container,
  port: number,
  signal: AbortSignal,
): Promise<Pipe> {
  const { network, ipAddress } = container;
  const own = ways.isRootless || ipAddress === '' ? [] : [ipAddress];
  for (const host of network === 'host' ? ['127.0.0.1', '::1'] : own) {
    const pipe = await connectFromHost(ways.clock, host, port, signal);
    if (pipe !== undefined) return pipe;
  }
  const closed = closedPort(ways, container, port);
  if (closed !== undefined) throw closed;
  if (ways.relays === undefined) {
    throw new SkepError('InvalidConfig', `the host cannot reach port ${port} from outside the container`, {
      hint: 'connecting from inside the container requires a static busybox on the host: apt-get install busybox-static',
    });
  }
  const listeners = listenersOf(ways, container) ?? [];
  const isOnlyV6 = listeners.includes(`[::1]:${port}`) && !listeners.includes(`127.0.0.1:${port}`);
  return await ways.relays.connect(container, isOnlyV6 ? '::1' : '127.0.0.1', port, signal);
}

/** Returns undefined if the connection is refused or times out. */
async function connectFromHost(
  clock: Clock,
  host: string,
  port: number,
  signal: AbortSignal,
): Promise<Pipe | undefined> {
  const keepAlive = { keepAlive: true, keepAliveInitialDelay: keepAliveMs };
  const socket = connect({ host, port, allowHalfOpen: true, noDelay: true, ...keepAlive });
  const pipe = tcpPipe(socket);
  const late = () => new SkepError('Timeout', `port ${port} is not responding`);
  try {
    await withDeadline(clock, connectDeadlineMs, signal, late, () => once(socket, 'connect'));
    return pipe;
  } catch {
    socket.destroy();
    signal.throwIfAborted();
    return undefined;
  }
}
