/**
 * Renews a context's certificate in the background, after two thirds of its lifetime or when the cluster rotates its
 * CAs. Renewal generates a new key and replaces the file atomically. It never fails a command or prints the file's
 * contents. Also keeps the context's server list up to date.
 */

import type { TlsSource } from '../../base/certificates.ts';
import { messageOf } from '../../base/core/errors.ts';
import { type Client, createClient } from '../../client/client.ts';
import type { Tunnel } from '../../client/options.ts';
import type { NamedContext } from '../core/context.ts';
import { type Context, contextText, parseContext, withServers } from '../core/context.ts';
import { escapeLines } from '../core/escape.ts';
import type { Io } from '../terminal/io.ts';
import { tlsOf } from './contexts.ts';

export interface ContextRenewal {
  /** The current certificate, for new connections. */
  readonly tls: TlsSource;
  /** Reports the trust epoch of the cluster. If the context has an older one, it is renewed. */
  noticed(epoch: number): void;
  /** Records the cluster's server list and the address that responded. */
  heard(servers: readonly string[], answered: string): void;
  /** Renews the certificate if due, and waits for any renewal in progress. */
  settle(signal: AbortSignal): Promise<void>;
  /** Re-enables renewal after a failure. For long-running programs. */
  tryAgain(): void;
}

export type RenewalIo = Pick<Io, 'clock' | 'contexts' | 'dial' | 'makeRequest' | 'stderr'>;

/** A command waits for the renewal at most this long. */
const deadlineMs = 5_000;

export function contextRenewal(
  io: RenewalIo,
  { name, context }: NamedContext,
  tunnel?: Tunnel,
): ContextRenewal {
  let current: Context = context;
  let source = tlsOf(context);
  let running: Promise<void> | undefined;
  let refused = false;
  const tls: TlsSource = { current: () => source.current() };
  const byAge = (): boolean => current.renewAt !== undefined && io.clock.now() >= current.renewAt;

  const stored = (): Context | undefined => storedContext(io, name);

  /** Uses the certificate in the file if another command has renewed it meanwhile. */
  function adopt(): boolean {
    const other = stored();
    if (other === undefined || other.certificate === current.certificate) return false;
    // `skep host add` has replaced the context, so there is nothing to renew.
    if (other.user !== current.user) return true;
    current = other;
    source = tlsOf(other);
    return !byAge();
  }

  async function renew(signal: AbortSignal): Promise<void> {
    try {
      if (adopt()) return;
      const client = createClient({ servers: current.servers, tls, tunnel, dial: io.dial, clock: io.clock });
      const before = current;
      current = await renewContext(io, client, before, signal);
      source = tlsOf(current);
      // Leave the file alone if the context was removed or replaced in the meantime.
      const kept = stored();
      if (kept?.certificate === before.certificate)
        io.contexts.write(
          name,
          contextText({ ...current, servers: kept.servers, learned: kept.learned, ssh: kept.ssh }),
        );
    } catch (error) {
      if (signal.aborted) return;
      refused = true;
      const left =
        current.endsAt === undefined ? '' : `; it expires at ${new Date(current.endsAt).toISOString()}`;
      io.stderr.write(
        `skep: could not renew the certificate for context ${name}: ${escapeLines(messageOf(error))}${left}\n`,
      );
    }
  }

  const begin = (signal: AbortSignal): void => {
    running ??= renew(signal).finally(() => {
      running = undefined;
    });
  };
  return {
    tls,
    noticed(epoch) {
      if (!refused && epoch > (current.trust ?? 0)) begin(AbortSignal.timeout(deadlineMs));
    },
    heard(servers, answered) {
      const next = withServers(current, servers, answered);
      if (next.servers.join() === current.servers.join() && current.learned !== undefined) return;
      current = next;
      storeServers(io, { name, context }, servers, answered);
    },
    async settle(signal) {
      if (!refused && running === undefined && byAge()) begin(signal);
      await running;
    },
    tryAgain() {
      refused = false;
    },
  };
}

function storedContext({ contexts }: RenewalIo, name: string): Context | undefined {
  const text = contexts.read(name);
  return text === undefined ? undefined : parseContext(text, name);
}

/** Rereads the file first, because another command may have renewed or changed it. */
function storeServers(
  io: RenewalIo,
  { name, context }: NamedContext,
  servers: readonly string[],
  answered: string,
): void {
  try {
    const kept = storedContext(io, name);
    if (kept?.clusterId === context.clusterId)
      io.contexts.write(name, contextText(withServers(kept, servers, answered)));
  } catch {
    // The file may be read-only on purpose. The next command tries again.
  }
}

async function renewContext(
  io: Pick<RenewalIo, 'makeRequest'>,
  client: Client,
  context: Context,
  signal: AbortSignal,
): Promise<Context> {
  const { key, request } = await io.makeRequest(context.user);
  const answer = await client.call('renewUser', { body: { request } }, { signal, deadlineMs });
  const { renewAt: _renewAt, ...rest } = context;
  return { ...rest, ...answer, servers: context.servers, key };
}
