/** The connections to one etcd member. They are replaced when the certificate is renewed or the network stalls. */
import type { ChannelOptions } from '@grpc/grpc-js';
import type { Clock, Timer } from '../../base/clock.ts';
import { type Connection, dial, isConnected, type StoreCredentials, type StoreMaterial } from './grpc.ts';

/**
 * Each gRPC service gets its own connection, because a watch with 60,000 changes can delay lease renewals on a shared
 * one until the lease expires.
 */
export type Service = 'KV' | 'Lease' | 'Watch' | 'Maintenance';

export interface Access {
  /** For an etcd with TLS. */
  readonly credentials?: StoreCredentials | undefined;
  /** The member runs on this host. A local connection cannot stall, so it needs no pings. */
  readonly isLocal?: boolean;
}

/** How long a replaced connection stays open. Watches resume automatically. */
const retiredMs = 60_000;
/** gRPC has no connect timeout, and after a long partition TCP waits up to a minute between attempts. */
const redialMs = 5_000;

const channelOptions: ChannelOptions = {
  // etcd sends a watch its missed changes in messages of up to its own request limit (10.5 MiB here). If the client
  // refused one, etcd would resend it forever, and the cache would stop updating.
  'grpc.max_receive_message_length': 16 * 1024 * 1024,
  // Without this, gRPC uses one connection for all clients of an address.
  'grpc.use_local_subchannel_pool': 1,
  // With HTTP/2's default of 64 KiB, a busy event loop reads only 430 KiB/s.
  'grpc-node.flow_control_window': 4 * 1024 * 1024,
};

const withPings: ChannelOptions = {
  ...channelOptions,
  // etcd closes connections that ping more often than every 5 s. The watch has its own check.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 3_000,
};

export class Endpoint {
  readonly address: string;
  readonly #access: Access;
  readonly #clock: Clock;
  #connections = new Map<Service, Connection>();
  #madeWith: StoreMaterial | undefined;
  /** Replaced connections, and the timers that close them. */
  readonly #retired = new Map<Connection, Timer>();
  readonly #unconnectedSinceMs = new WeakMap<Connection, number>();

  constructor(address: string, clock: Clock, access: Access) {
    this.address = address;
    this.#clock = clock;
    this.#access = access;
  }

  /** Replaces an outdated or stalled connection, and gives its pending calls time to finish. */
  connection(service: Service): Connection {
    const material = this.#access.credentials?.();
    if (material !== this.#madeWith) {
      for (const old of this.#connections.values()) this.#retire(old);
      this.#connections = new Map();
      this.#madeWith = material;
    }

    const known = this.#connections.get(service);
    if (known !== undefined) {
      if (!this.#trackStall(known)) return known;
      this.#retire(known);
    }

    const options = this.#access.isLocal === true ? channelOptions : withPings;
    const connection = dial(this.address, material, options);
    this.#connections.set(service, connection);
    return connection;
  }

  /** Also closes replaced connections, so that they do not delay shutdown. */
  close(): void {
    for (const [connection, timer] of this.#retired) {
      timer.cancel();
      connection.close();
    }
    this.#retired.clear();
    for (const connection of this.#connections.values()) connection.close();
  }

  /** Returns true once a connection to another host has been unable to connect for too long. */
  #trackStall(connection: Connection): boolean {
    if (this.#access.isLocal === true || isConnected(connection)) {
      this.#unconnectedSinceMs.delete(connection);
      return false;
    }

    const nowMs = this.#clock.monotonic();
    const sinceMs = this.#unconnectedSinceMs.get(connection) ?? nowMs;
    this.#unconnectedSinceMs.set(connection, sinceMs);
    return nowMs - sinceMs >= redialMs;
  }

  #retire(connection: Connection): void {
    const timer = this.#clock.after(retiredMs, () => {
      this.#retired.delete(connection);
      connection.close();
    });
    this.#retired.set(connection, timer);
  }
}
