/** Builds the failover guard's ports on a state file, a UDP socket and nftables. */

import {
  createHmac,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  randomUUID,
} from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { uptime } from 'node:os';
import type { FailoverPorts } from '../agent/failover/ports.ts';
import { hasProcesses } from '../agent/host/container-processes.ts';
import type { Clock } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { hostBootHere } from '../base/host-boot.ts';
import type { Log } from '../base/log.ts';
import { copyPort } from '../model/reserved-ports.ts';
import { isUp } from '../router/kernel/address-probe.ts';
import { type StrandedClients } from '../router/kernel/stranded-clients.ts';
import { askHost } from '../router/watch.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { applyFence, failoverFiles } from './fence.ts';

/** Long enough for TCP to resend a lost probe. */
const probeTimeoutMs = 2_000;

interface Options {
  readonly config: Pick<AgentConfig, 'dataDir' | 'address' | 'mesh'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  readonly router: { readonly bindsAddresses: boolean };
  readonly stranded: Pick<StrandedClients, 'trackFence'>;
}

export function failoverPorts(options: Options): FailoverPorts {
  const { config, clock, router, stranded, signal } = options;
  return {
    ...failoverFiles(config.dataDir),
    ...datagrams(options),
    boot: hostBootHere() ?? randomUUID(),
    uptimeMs: () => Math.round(uptime() * 1_000),
    createKeys,
    sign: signer(),
    probe: (address) => probe(address, clock),
    hasProcesses,
    canFence: () => router.bindsAddresses,
    async fence(addresses) {
      await applyFence(addresses, 'skep-fence', options.log);
      stranded.trackFence(addresses, signal);
    },
  };
}

function createKeys(): ReturnType<FailoverPorts['createKeys']> {
  const { publicKey, privateKey } = generateKeyPairSync('x25519');
  return {
    publicKey: publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
    privateKey: privateKey.export({ type: 'pkcs8', format: 'der' }).toString('base64'),
  };
}

/** HMAC with an X25519 shared secret, so the cluster state holds only public keys. */
function signer(): FailoverPorts['sign'] {
  const secrets = new Map<string, Buffer>();
  const der = (base64: string) => ({ key: Buffer.from(base64, 'base64'), format: 'der' }) as const;

  return (text, privateKey, peerKey) => {
    const secret =
      secrets.get(peerKey) ??
      diffieHellman({
        privateKey: createPrivateKey({ ...der(privateKey), type: 'pkcs8' }),
        publicKey: createPublicKey({ ...der(peerKey), type: 'spki' }),
      });
    secrets.set(peerKey, secret);
    return createHmac('sha256', secret).update(text).digest('base64');
  };
}

/** Behind 1:1 NAT, the host's address is on none of its interfaces. */
export const listenAddressOf = ({ address, mesh }: Pick<AgentConfig, 'address' | 'mesh'>): string =>
  mesh || isUp(address) ? address : '0.0.0.0';

function datagrams({ config, log, signal }: Options): Pick<FailoverPorts, 'listen' | 'send'> {
  let socket: Socket | undefined;
  const close = (): void => {
    socket?.close();
    socket = undefined;
  };
  signal.addEventListener('abort', close, { once: true });

  return {
    listen(receive) {
      if (socket !== undefined || signal.aborted) return;

      socket = createSocket('udp4', (datagram) => {
        try {
          receive(datagram.toString());
        } catch (error) {
          log.debug('failover.invalid_datagram', { reason: messageOf(error) });
        }
      });
      socket.on('error', (error) => {
        log.warn('failover.socket_failed', { reason: messageOf(error) });
        close();
      });
      socket.bind(copyPort, listenAddressOf(config));
    },
    // A datagram that cannot be sent counts as lost.
    send: (address, datagram) => socket?.send(datagram, copyPort, address, () => undefined),
  };
}

async function probe(address: string, clock: Clock): Promise<boolean> {
  const { promise, resolve, reject } = Promise.withResolvers<boolean>();
  const cancel = askHost(address, (answer) =>
    answer === 'alive' ? resolve(true) : reject(new SkepError('Unavailable', 'could not open a socket')),
  );
  // After a stall, timers run before a response that has already arrived is read.
  const timer = clock.after(probeTimeoutMs, () => setImmediate(resolve, false));

  return await promise.finally(() => {
    timer.cancel();
    cancel();
  });
}
