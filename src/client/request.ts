/**
 * Sends one HTTP request and parses the JSON response. Each request uses its own connection, because a command makes
 * only one or two.
 */
import type { ClientRequest, RequestOptions } from 'node:http';
import { connect } from 'node:net';
import type { Readable } from 'node:stream';
import {
  releaseHeader,
  requestIdHeader,
  serversHeader,
  staleHeader,
  ticketHeader,
  trustHeader,
} from '../api/paths.ts';
import type { TlsSource } from '../base/certificates.ts';
import { connectionError } from '../base/connection-error.ts';
import { errorFromBody, isNotFound, SkepError } from '../base/core/errors.ts';
import { parseJson } from '../base/core/read-json.ts';
import { currentRelease } from '../model/release.ts';
import type { Tunnel } from './options.ts';
import type { RequestLine } from './urls.ts';

export interface Endpoint {
  /** The address as shown to users. */
  readonly address: string;
  readonly connection: { readonly socketPath: string } | { readonly host: string; readonly port: number };
  /** The prefix for WebSocket URLs. */
  readonly socketBase: string;
  readonly tls?: TlsSource | undefined;
  readonly tunnel?: Tunnel | undefined;
}

export const headersOf = (
  ticket: string | undefined,
  requestId: string | undefined,
): Record<string, string> => ({
  [releaseHeader]: currentRelease,
  ...(ticket !== undefined && { [ticketHeader]: ticket }),
  ...(requestId !== undefined && { [requestIdHeader]: requestId }),
});

const unclear = new WeakMap<Error, string>();

/** Returns the request ID if the outcome can only be found in the cluster's logs and events. */
export const requestToLookUp = (error: Error): string | undefined => unclear.get(error);

/**
 * Attaches the request ID to internal errors, which the server logs, and to failed writes that may still be applied.
 */
export function withRequestId(error: SkepError, method: string, requestId: unknown): SkepError {
  const isUnclear = method !== 'GET' && (error.code === 'Unavailable' || error.code === 'Timeout');
  if (typeof requestId === 'string' && (isUnclear || error.code === 'Internal'))
    unclear.set(error, requestId);
  return error;
}

const answerMaxBytes = 64 * 1024 * 1024;

export interface Answer {
  readonly body: unknown;
  /** Why the response may be stale, or undefined if it is current. */
  readonly stale: string | undefined;
  /** The cluster's trust epoch, or 0 if its CAs were never rotated. */
  readonly trust: number;
  /** The addresses of all servers. Empty if the server did not send them. */
  readonly servers: readonly string[];
}

/** Returns a successful response. Throws the server's error or a connection error. */
export async function requestJson(
  endpoint: Endpoint,
  line: RequestLine,
  own: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<Answer> {
  const { status, headers, text } = await exchange(endpoint, line, own, signal);
  const stale = decoded(headers[staleHeader]);
  const trust = Number(headers[trustHeader] ?? 0) || 0;
  const servers = String(headers[serversHeader] ?? '')
    .split(',')
    .filter(Boolean);
  const body = parseJson(text);
  if (status >= 200 && status < 300 && body !== undefined) return { body, stale, trust, servers };
  if (typeof body === 'object' && body !== null && 'error' in body)
    throw withRequestId(explained(errorFromBody(body), endpoint), line.method, headers[requestIdHeader]);
  throw new SkepError(
    'Unavailable',
    `${endpoint.address} responded with status ${status} and does not appear to be a Skep agent`,
    {
      hint: 'check the server address: a process other than Skep may be listening on that port',
    },
  );
}

/** Whether the error means that the server's release does not have this route. */
export const isUnknownRoute = (error: unknown): boolean =>
  isNotFound(error) && error.message.startsWith('there is nothing at ');

/** An unknown route suggests an older server, because this client calls only routes from its own release. */
function explained(error: SkepError, { address }: Endpoint): SkepError {
  if (!isUnknownRoute(error)) return error;
  return new SkepError(error.code, error.message, {
    hint: `${address} is probably running an older Skep version than this client. Upgrade the cluster first: skep upgrade`,
  });
}

/**
 * Returns a function that starts requests. Loads HTTP and TLS lazily, so that commands on the local socket start
 * faster.
 */
export async function starter({
  address,
  tls,
  tunnel,
  connection,
}: Endpoint): Promise<(options: RequestOptions) => ClientRequest> {
  if (tls === undefined)
    return (options) => process.getBuiltinModule('node:http').request({ ...connection, ...options });
  const [{ request }, { tlsConnection }] = await Promise.all([
    import('node:https'),
    import('../base/certificates.ts'),
  ]);
  return (options) =>
    request({
      ...connection,
      ...tlsConnection(tls),
      ...options,
      ...(tunnel && { socket: tunnel.connect(address) }),
    });
}

interface Question {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string | number>>;
  readonly payload: string | undefined;
  readonly signal: AbortSignal;
}

interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly text: string;
}

async function exchange(
  endpoint: Endpoint,
  { method, path, body }: RequestLine,
  own: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<Reply> {
  const payload = body === undefined ? undefined : JSON.stringify(body);
  const headers = {
    ...own,
    ...(payload === undefined
      ? {}
      : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(payload) }),
  };
  const question = { method, path, headers, payload, signal };
  const { connection } = endpoint;
  const asked =
    'socketPath' in connection
      ? askLocal(connection.socketPath, question)
      : ask(await starter(endpoint), question);
  return await asked.catch((error: unknown) => {
    throw signal.aborted ? signal.reason : connectionError(error, endpoint.address);
  });
}

function ask(
  start: (options: RequestOptions) => ClientRequest,
  { payload, ...options }: Question,
): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const request = start({ ...options, agent: false });
    request.on('error', reject);
    request.on('response', (response) => {
      const { statusCode: status = 0, headers } = response;
      readAll(response).then((bytes) => resolve({ status, headers, text: bytes.toString() }), reject);
    });
    request.end(payload);
  });
}

/**
 * Avoids Node's HTTP client, which would take a sixth of the run time of `skep ps`. An HTTP/1.0 response is not chunked
 * and ends with the connection, so it needs no full parser.
 */
async function askLocal(
  socketPath: string,
  { method, path, headers, payload = '', signal }: Question,
): Promise<Reply> {
  const socket = connect({ path: socketPath, signal });
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  socket.write(`${method} ${path} HTTP/1.0\r\nhost: localhost\r\n${lines.join('')}\r\n${payload}`);
  const bytes = await readAll(socket);
  const end = bytes.indexOf('\r\n\r\n');
  const [first = '', ...fields] = bytes.toString('latin1', 0, Math.max(0, end)).split('\r\n');
  const told: Record<string, string> = {};
  for (const field of fields) {
    const colon = field.indexOf(':');
    told[field.slice(0, colon).toLowerCase()] = field.slice(colon + 1).trim();
  }
  const body = bytes.subarray(end + 4);
  if (end < 0 || body.length < Number(told['content-length'] ?? 0))
    throw Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
  return { status: Number(first.split(' ')[1]) || 0, headers: told, text: body.toString() };
}

function decoded(header: string | readonly string[] | undefined): string | undefined {
  if (typeof header !== 'string') return undefined;
  try {
    return decodeURIComponent(header);
  } catch {
    // The encoding is invalid, but the header still marks the response as stale.
    return header;
  }
}

function readAll(stream: Readable): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    stream.on('data', (chunk: Buffer) => {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > answerMaxBytes)
        stream.destroy(new SkepError('TooLarge', `the response is larger than ${answerMaxBytes} bytes`));
    });
    stream.on('error', reject).on('end', () => resolve(Buffer.concat(chunks)));
  });
}
