/** Calls to one specific etcd member. They are never retried, because callers poll and need a current result. */
import { Metadata, type ServiceError } from '@grpc/grpc-js';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { defaults } from '../../model/defaults.ts';
import type { MemberStatus } from '../members.ts';
import { Endpoint } from './endpoint.ts';
import { plainly } from './etcd-errors.ts';
import type { Connection, Method, StoreCredentials } from './grpc.ts';
import { maintenance } from './messages.ts';

interface MemberCall {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly deadlineMs: number;
  /** The name of the call, for errors: `etcd member status of http://…`. */
  readonly what: string;
}

export interface MemberClient {
  /** Calls once. Throws what `callMember` throws. */
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    call: MemberCall,
  ): Promise<Response>;
  close(): void;
}

/**
 * A client of one member. The caller closes it.
 * @param isRemote for a long-lived client of another host's member, which must notice a stalled connection
 */
export function memberClient(
  clientUrl: string,
  credentials?: StoreCredentials,
  isRemote = false,
): MemberClient {
  let endpoint: Endpoint | undefined;
  const connect = (clock: Clock): Connection => {
    endpoint ??= new Endpoint(clientUrl, clock, { credentials, isLocal: !isRemote });
    return endpoint.connection('Maintenance');
  };
  return {
    call: (method, request, call) =>
      callMember(call, (signal) => once(connect(call.clock), method, request, signal)),
    close: () => endpoint?.close(),
  };
}

/** Runs a call with a deadline. Throws `Unavailable` for every error of etcd or the network. */
export async function callMember<T>(
  { clock, signal, deadlineMs, what }: MemberCall,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const late = (): SkepError =>
    new SkepError('Unavailable', `${what}: no response within ${deadlineMs} ms`, { hint: hints.late });
  try {
    return await withDeadline(clock, deadlineMs, signal, late, run);
  } catch (error) {
    if (signal.aborted) throw signal.reason;
    if (error instanceof SkepError) throw error;
    const detail = (error as Partial<ServiceError>).details || messageOf(error);
    throw new SkepError('Unavailable', `${what}: ${plainly(detail)}`, { hint: hints.failed, cause: error });
  }
}

function once<Request, Response>(
  connection: Connection,
  { path, encode, decode }: Method<Request, Response>,
  request: Request,
  signal: AbortSignal,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const call = connection.makeUnaryRequest(
      path,
      encode,
      decode,
      request,
      new Metadata(),
      (error, answer) => (error === null ? resolve(answer as Response) : reject(error)),
    );
    signal.addEventListener('abort', () => call.cancel(), { once: true });
  });
}

const hints = {
  late: "etcd needs a quorum to respond: check 'skep status' and etcd.log",
  failed: 'check that etcd is running on that server, and see etcd.log in its data directory',
};

// Reads one member's status. Each call costs 1 ms of CPU time, so callers can accept a cached result.

export interface MemberStatusReader {
  /**
   * Throws `Unavailable` if the member does not respond within a second.
   * @param maxAgeMs accepts a cached result up to this age. Defaults to 0, which always queries
   */
  read(signal: AbortSignal, maxAgeMs?: number): Promise<MemberStatus>;
  close(): void;
}

/** Reads the status of the member at a client URL. */
export function memberStatus(options: {
  readonly clientUrl: string;
  readonly credentials?: StoreCredentials | undefined;
  readonly isRemote?: boolean;
  readonly clock: Clock;
}): MemberStatusReader {
  const client = memberClient(options.clientUrl, options.credentials, options.isRemote);
  const what = `status of the etcd member at ${options.clientUrl}`;
  let last: { readonly askedAtMs: number; readonly status: MemberStatus } | undefined;
  return {
    async read(signal, maxAgeMs = 0) {
      const askedAtMs = options.clock.monotonic();
      if (last !== undefined && askedAtMs - last.askedAtMs < maxAgeMs) return last.status;
      const call = { clock: options.clock, signal, deadlineMs: defaults.etcdProbeMs, what };
      const { header, errors, ...rest } = await client.call(maintenance.status, {}, call);
      const isFull = errors.some((message) => message.includes('NOSPACE'));
      const status = { ...rest, memberId: header.memberId, isFull };
      last = { askedAtMs, status };
      return status;
    },
    close: () => client.close(),
  };
}
