/** Grants, renews and revokes etcd leases. Leases are never renewed automatically. */

import { StoreFailure } from '../core/failure.ts';
import type { Endpoint } from './endpoint.ts';
import type { EtcdConnections } from './etcd-connections.ts';
import { KeepAlives } from './keep-alive-stream.ts';
import { lease } from './messages.ts';

export class EtcdLeases {
  readonly #connections: EtcdConnections;
  readonly #keepAlives = new Map<Endpoint, KeepAlives>();

  constructor(connections: EtcdConnections) {
    this.#connections = connections;
  }

  /** etcd counts whole seconds and raises values below its minimum, which is 2 s here. */
  async grant(ttlMs: number, signal: AbortSignal): Promise<string> {
    const request = { ttlSeconds: Math.max(1, Math.ceil(ttlMs / 1_000)) };
    // Safe to retry: if a response is lost, that lease simply expires.
    const policy = { what: 'lease grant', service: 'Lease', repeatable: true, signal } as const;
    const { id } = await this.#connections.unary(lease.grant, () => request, policy);
    return id;
  }

  async keepAlive(leaseId: string, signal: AbortSignal): Promise<boolean> {
    const policy = { what: 'lease keep-alive', service: 'Lease', repeatable: true, signal } as const;
    return this.#connections.call<boolean>(policy, (endpoint, resolve, reject) => {
      const { connection, takeBack } = this.#keepAlivesOf(endpoint).ask(leaseId, { resolve, reject });
      return { connection, cancel: () => takeBack(!signal.aborted) };
    });
  }

  async ageMs(leaseId: string, signal: AbortSignal): Promise<number> {
    const policy = { what: 'lease time to live', service: 'Lease', repeatable: true, signal } as const;
    const { left, granted } = await this.#connections.unary(
      lease.timeToLive,
      () => ({ id: leaseId }),
      policy,
    );
    // etcd rounds the remaining time down, and reports `granted` as 0 for an expired lease.
    return granted === 0 ? 0 : Math.max(0, granted - left - 1) * 1_000;
  }

  /** Ends the streams, because a connection with an open stream does not close. */
  close(): void {
    for (const keepAlives of this.#keepAlives.values()) keepAlives.close();
  }

  #keepAlivesOf(endpoint: Endpoint): KeepAlives {
    const known = this.#keepAlives.get(endpoint) ?? new KeepAlives(endpoint);
    this.#keepAlives.set(endpoint, known);
    return known;
  }

  async revoke(leaseId: string, signal: AbortSignal): Promise<void> {
    const policy = { what: 'lease revoke', service: 'Lease', repeatable: true, signal } as const;
    try {
      await this.#connections.unary(lease.revoke, () => ({ id: leaseId }), policy);
    } catch (error) {
      if (!(error instanceof StoreFailure && error.code === 'ResourceNotFound')) throw error;
    }
  }
}
