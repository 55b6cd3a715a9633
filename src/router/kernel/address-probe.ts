/** Probes this host's interfaces, neighbours and HAProxy. */
import { createSocket } from 'node:dgram';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Clock } from '../../base/clock.ts';
import { aliveRequest, type HostNetwork, type ProxyUse } from '../routes/core/public-address.ts';
import { runTool } from './program.ts';

const arpMs = 500;
const discardPort = 9;
const aliveMs = 2_000;

/** Whether an interface with a link has this address. It starts no program, so it is cheap. */
export const isUp = (address: string): boolean =>
  Object.values(networkInterfaces()).some((all) => all?.some((one) => one.address === address));

export const isUpOn = (device: string, address: string): boolean =>
  networkInterfaces()[device]?.some((one) => one.address === address) === true;

interface IpInterface {
  readonly ifname: string;
  readonly addr_info: readonly { readonly local: string; readonly prefixlen: number }[];
}

/** Includes interfaces without a link, so an unplugged cable does not move an address to another interface. */
export async function hostNetwork(own: string, signal: AbortSignal): Promise<HostNetwork> {
  const ip = async (...words: string[]): Promise<unknown> =>
    JSON.parse(await runTool('ip', ['-4', '-json', ...words], { signal }));
  const addresses = ((await ip('address')) as IpInterface[]).flatMap((one) =>
    one.addr_info.map(({ local, prefixlen }) => ({ name: one.ifname, local, bits: prefixlen })),
  );
  return {
    own,
    addresses,
    defaultRoutes: (await ip('route', 'show', 'default')) as HostNetwork['defaultRoutes'],
  };
}

/** The MAC address of the machine that has this address. It answers ARP even behind a firewall. */
export async function neighbourAt(
  address: string,
  clock: Clock,
  signal: AbortSignal,
): Promise<string | undefined> {
  await runTool('ip', ['neighbour', 'flush', 'to', address], { signal });
  const socket = createSocket('udp4').on('error', () => undefined);
  socket.send('', discardPort, address);
  await clock.sleep(arpMs, signal).finally(() => socket.close());
  return /lladdr (\S+)/.exec(await runTool('ip', ['neighbour', 'show', 'to', address], { signal }))?.[1];
}

/** Runs the same health check as keepalived. */
export function proxyAnswers({ speaksHttp }: ProxyUse): Promise<boolean> {
  const socket = connect({ host: '127.0.0.1', port: 80, timeout: aliveMs });
  return new Promise<boolean>((resolve) => {
    socket.on('connect', () => (speaksHttp ? socket.write(`${aliveRequest}\r\n\r\n`) : resolve(true)));
    socket.on('data', (data) => resolve(/^HTTP\S+ 200/.test(String(data))));
    for (const end of ['error', 'timeout', 'close']) socket.on(end, () => resolve(false));
  }).finally(() => socket.destroy());
}
