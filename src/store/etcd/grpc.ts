/** gRPC connections to etcd's members. No other file uses the gRPC package. */
import { type ChannelOptions, Client, connectivityState, credentials, Metadata } from '@grpc/grpc-js';

/** Certificates and key for a client of etcd (PEM). */
export interface StoreMaterial {
  readonly rootCertificate: Buffer;
  /** Omitted for an external etcd that does not require a client certificate. */
  readonly privateKey?: Buffer;
  readonly certChain?: Buffer;
  /** Whether the certificate must contain the address. False for Skep's own members: see `anyAddress`. */
  readonly verifiesAddress?: boolean;
}

/** Returns the same object until the certificate is renewed. A new object leads to new connections. */
export type StoreCredentials = () => StoreMaterial;

/** A method of etcd's services, and how its messages are written and read. */
export interface Method<Request, Response> {
  /** The gRPC method path, such as `/etcdserverpb.KV/Txn`. */
  readonly path: string;
  readonly encode: (request: Request) => Buffer;
  readonly decode: (bytes: Buffer) => Response;
}

/** A bidirectional stream. */
export interface Stream<Request, Response> {
  write(request: Request): void;
  cancel(): void;
  on(event: 'data', listener: (response: Response) => void): void;
  on(event: 'error', listener: (error: Error) => void): void;
  on(event: 'end', listener: () => void): void;
}

/** A connection to one member. It connects lazily and reconnects automatically. */
export type Connection = Client;

const common: ChannelOptions = {
  // Disables per-call statistics, which only feed a debugging service that Skep does not expose.
  'grpc.enable_channelz': 0,
  // Ignore the host's HTTP proxy, which is meant for traffic leaving the cluster.
  'grpc.enable_http_proxy': 0,
  // Without this, gRPC waits up to two minutes before it connects again to a member that was down.
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.min_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
};

/**
 * Every certificate of the store's CA contains localhost, and only servers have one. So the address of a member
 * need not be checked. (RFC 6066 does not allow an IP address as the server name.)
 */
const anyAddress: ChannelOptions = { 'grpc.ssl_target_name_override': 'localhost' };

/**
 * @param address `host:port`, or a URL; with `https:` and without material, the CAs that Node knows are trusted
 */
export function dial(
  address: string,
  material: StoreMaterial | undefined,
  options: ChannelOptions = {},
): Connection {
  const target = address.replace(/^https?:\/\//, '');
  const all = { ...common, ...options };
  if (material === undefined) {
    const isSecure = address.startsWith('https:');
    return new Client(target, isSecure ? credentials.createSsl() : credentials.createInsecure(), all);
  }
  const { rootCertificate, privateKey = null, certChain = null, verifiesAddress = false } = material;
  const secured = credentials.createSsl(rootCertificate, privateKey, certChain);
  return new Client(target, secured, verifiesAddress ? all : { ...all, ...anyAddress });
}

export const isConnected = (connection: Connection): boolean =>
  connection.getChannel().getConnectivityState(false) === connectivityState.READY;

/** With `hasleader`, a member that has no leader rejects the call immediately instead of blocking. */
export function withLeader(): Metadata {
  const metadata = new Metadata();
  metadata.set('hasleader', 'true');
  return metadata;
}

interface Caller<Response> {
  resolve(response: Response): void;
  reject(error: unknown): void;
}

const asItIs = (bytes: Buffer): Buffer => bytes;

/**
 * Makes a unary call and returns a function that cancels it.
 *
 * Node only frees a finished call, and everything it references, in a full GC. So gRPC is given only bytes, and the
 * call drops its reference to the caller.
 */
export function callOnce<Request, Response>(
  connection: Connection,
  { path, encode, decode }: Method<Request, Response>,
  request: Request,
  caller: Caller<Response> | undefined,
): () => void {
  const answered = (error: Error | null, bytes?: Buffer): void => {
    try {
      if (error !== null) throw error;
      caller?.resolve(decode(bytes as Buffer));
    } catch (failure) {
      caller?.reject(failure);
    }
    caller = undefined;
  };
  const call = connection.makeUnaryRequest(path, asItIs, asItIs, encode(request), withLeader(), {}, answered);
  return () => call.cancel();
}

/** Opens a stream to a member. It ends if the member loses quorum, because its data could then be stale. */
export const openStream = <Request, Response>(
  connection: Connection,
  { path, encode, decode }: Method<Request, Response>,
): Stream<Request, Response> => connection.makeBidiStreamRequest(path, encode, decode, withLeader());
