/**
 * Lets a terminal UI that started on the local socket fail over to another server, using a certificate from the first.
 */
import type { Client } from '../../client/client.ts';
import { type Address, anotherServer, type Cli } from '../session/cli.ts';
import { tlsOf } from '../session/contexts.ts';

export interface ServerPass {
  /** Returns the address of another server, or the first server's until failover is available. */
  addressOf(apiAddress: string): Address;
}

/** Requests a certificate in the background if needed. Without one, the UI cannot switch servers. */
export function serverPass(
  { address: first, io, signal }: Pick<Cli, 'address' | 'io' | 'signal'>,
  client: Client,
): ServerPass {
  let other: ((apiAddress: string) => Address) | undefined;

  async function ask(): Promise<void> {
    const { key, request } = await io.makeRequest('session');
    const { pass } = await client.call('enter', { body: { request } }, { signal });
    if (pass === undefined) {
      other = (apiAddress) => ({ baseUrl: `http://${apiAddress}` });
      return;
    }
    const tls = tlsOf({ v: 1, user: 'session', key, ...pass });
    other = (apiAddress) => ({ servers: [apiAddress], tls });
  }

  // Delay key generation, so it does not slow down the first screen.
  if ('socketPath' in first) {
    io.clock.after(askAfterMs, () => {
      // On failure, the UI stays on its server and reports if that server goes down.
      ask().catch(() => undefined);
    });
  }
  return { addressOf: (apiAddress) => other?.(apiAddress) ?? anotherServer(first, apiAddress) };
}

const askAfterMs = 2_000;
