/**
 * Holds ports for `HeldPorts`. With systemd, a socket unit holds each port, also while no agent runs. Without systemd,
 * the agent listens itself.
 */

import { createSocket, type Socket as DatagramSocket } from 'node:dgram';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { runShortProgram } from '../../base/short-program.ts';
import { withPort } from '../../model/address.ts';
import { type HeldPort, type PortHolder, portKey } from '../held-ports.ts';

const commandMs = 30_000;
const proxy = '/lib/systemd/systemd-socket-proxyd';

/** Encodes all details in the unit name, so a restarted agent can tell what is held. */
export function unitOf({ protocol, port, hostOnly, service }: HeldPort): string {
  return `skep-port-${protocol}-${port}-${hostOnly ? 'host' : 'all'}-${service.address}-${service.port}`;
}

export function portOfUnit(unit: string): HeldPort | undefined {
  const found = /^skep-port-(tcp|udp)-(\d+)-(host|all)-([\d.]+)-(\d+)\.socket$/.exec(unit);
  if (found === null) return undefined;
  const [, protocol, port, reach, address = '', servicePort] = found;
  return {
    protocol: protocol === 'udp' ? 'udp' : 'tcp',
    port: Number(port),
    hostOnly: reach === 'host',
    service: { address, port: Number(servicePort) },
  };
}

/**
 * Binds the sockets to `lo`, or a rule flush would open the proxy to all clients. IPv6 listens only on ::1, because the
 * access rules cover only IPv4.
 */
export function socketUnitArguments(wanted: HeldPort, hasIpv6: boolean): string[] {
  const { protocol, port, hostOnly, service } = wanted;
  const listen = protocol === 'tcp' ? 'ListenStream' : 'ListenDatagram';
  const serve =
    protocol === 'tcp' ? [proxy, withPort(service.address, service.port)] : ['/usr/bin/sleep', 'infinity'];
  return [
    `--unit=${unitOf(wanted)}`,
    `--description=Skep published port ${port}`,
    // Unload failed units, so a retry can reuse the name.
    '--collect',
    '--socket-property=BindToDevice=lo',
    `--socket-property=${listen}=${withPort(hostOnly ? '127.0.0.1' : '0.0.0.0', port)}`,
    ...(hasIpv6 ? [`--socket-property=${listen}=${withPort('::1', port)}`] : []),
    ...serve,
  ];
}

export const socketUnits: PortHolder = {
  async held({ signal }) {
    const words = ['list-units', '--type=socket', '--state=active', '--plain', '--no-legend', 'skep-port-*'];
    const { stdout } = await runShortProgram('systemctl', words, { signal, deadlineMs: commandMs });
    return stdout.split('\n').flatMap((line) => portOfUnit(line.trim().split(/\s+/)[0] ?? '') ?? []);
  },
  async hold(wanted, { signal }) {
    const hasIpv6 = networkInterfaces()['lo']?.some(({ address }) => address === '::1') === true;
    await runShortProgram('systemd-run', socketUnitArguments(wanted, hasIpv6), {
      signal,
      deadlineMs: commandMs,
    });
  },
  async release(held, { signal }) {
    // With a pattern, systemctl succeeds even if the units are already gone.
    await runShortProgram('systemctl', ['stop', `${unitOf(held)}.*`], { signal, deadlineMs: commandMs });
  },
};

type Listening = Server | DatagramSocket;

/** These listeners close when the agent exits. The nftables rules keep serving other hosts. */
export function ownListeners(signal: AbortSignal): PortHolder {
  const open = new Map<string, readonly Listening[]>();
  const close = (key: string): void => {
    for (const one of open.get(key) ?? []) one.close();
    open.delete(key);
  };
  signal.addEventListener('abort', () => [...open.keys()].forEach(close), { once: true });
  return {
    held: async () => [],
    async hold(wanted) {
      const first = await listen(wanted, '127.0.0.1');
      // Listening on ::1 is optional, since the host may not have IPv6.
      const second = await listen(wanted, '::1').catch(() => undefined);
      open.set(portKey(wanted), second === undefined ? [first] : [first, second]);
    },
    release: async (held) => close(portKey(held)),
  };
}

async function listen({ protocol, port, service }: HeldPort, address: string): Promise<Listening> {
  if (protocol === 'udp') {
    const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4');
    await new Promise<void>((resolve, reject) => {
      socket.once('error', reject);
      socket.bind(port, address, resolve);
    });
    return socket;
  }
  const server = createServer({ allowHalfOpen: true }, (client) =>
    join(client, connect({ host: service.address, port: service.port, allowHalfOpen: true })),
  );
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, address, resolve);
  });
  return server;
}

/** Pipes two sockets together, and destroys each when the other fails. */
function join(client: Socket, service: Socket): void {
  client.on('error', () => service.destroy());
  service.on('error', () => client.resetAndDestroy());
  client.pipe(service).pipe(client);
}
