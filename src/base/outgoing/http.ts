/**
 * HTTP requests to peers outside the cluster, using the CAs from trust.ts and the host's proxy. Does not follow
 * redirects.
 */
import { Agent, type IncomingMessage, type OutgoingHttpHeaders, request as plainRequest } from 'node:http';
import { Agent as TlsAgent, request as tlsRequest } from 'node:https';
import type { Duplex } from 'node:stream';
import { ProxyError } from './core/proxy-error.ts';
import { chooseProxy } from './proxy.ts';
import { secureContextFor, type Trust } from './trust.ts';

export interface OutgoingRequest {
  readonly method?: string | undefined;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string | undefined;
  /** The caller's deadline, which also aborts the response body. */
  readonly signal: AbortSignal;
}

/** Shorter than the time after which most servers close an unused connection. */
const idleMs = 4_000;

/** Sends one request on its own connection. Resolves for any response status. */
export const sendRequest = (url: URL, request: OutgoingRequest, trust: Trust): Promise<IncomingMessage> =>
  new HttpClient(trust, false).send(url, request);

/** Reuses connections between requests. Clients do not share connections, because their trust settings differ. */
export class HttpClient {
  readonly #trust: Trust;
  readonly #keepAlive: boolean;
  /** The HTTP agents, by origin. */
  readonly #agents = new Map<string, Agent>();

  constructor(trust: Trust, keepAlive = true) {
    this.#trust = trust;
    this.#keepAlive = keepAlive;
  }

  /** Resolves for any response status. */
  async send(url: URL, { method, headers, body, signal }: OutgoingRequest): Promise<IncomingMessage> {
    signal.throwIfAborted();
    const proxy = chooseProxy(url, process.env);
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const fail = (error: Error) => reject(isFromTunnel(error) && proxy ? proxyError(proxy, error) : error);
    let toProxy: Duplex | undefined;
    const onProxySocket: ProxyHook = (socket) => {
      toProxy = socket.prependListener('error', (error) => reject(proxy ? proxyError(proxy, error) : error));
    };
    // Node attaches the socket to the request only once the tunnel is established, so destroy it here.
    const abort = (): void => {
      reject(signal.reason);
      toProxy?.destroy();
    };
    signal.addEventListener('abort', abort);
    try {
      const agent = this.#agentFor(url, proxy);
      const options = { method, headers: { 'user-agent': 'skep', ...headers }, signal, agent, onProxySocket };
      const attempt = (): void => {
        let hasResponse = false;
        const request = (url.protocol === 'https:' ? tlsRequest : plainRequest)(url, options, (response) => {
          hasResponse = true;
          resolve(response);
        });
        // The peer may have closed an idle connection. Each retry discards one, and a new connection is never retried.
        request.on('error', (error) =>
          request.reusedSocket && !hasResponse && isReset(error) ? attempt() : fail(error),
        );
        request.end(body);
      };
      attempt();

      const answer = await promise;
      if (proxy === undefined || answer.statusCode !== 407) return answer;
      throw proxyError(proxy, answer.destroy());
    } finally {
      signal.removeEventListener('abort', abort);
    }
  }

  /** Closes all connections. Idle ones also close automatically. */
  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
    this.#agents.clear();
  }

  #agentFor({ origin, protocol }: URL, proxy: URL | undefined): Agent {
    const known = this.#agents.get(origin);
    if (known !== undefined) return known;
    const options = {
      ...(this.#keepAlive && { keepAlive: true, timeout: idleMs }),
      proxyEnv: proxy && { HTTP_PROXY: proxy.href, HTTPS_PROXY: proxy.href },
    };
    const agent =
      protocol === 'https:'
        ? new TlsAgent({ ...options, secureContext: secureContextFor(this.#trust) })
        : new Agent(options);
    if (proxy !== undefined) reportProxySockets(agent);
    this.#agents.set(origin, agent);
    return agent;
  }
}

type ProxyHook = (socket: Duplex) => void;

/** Gives each new connection to the `onProxySocket` of its request. */
function reportProxySockets(agent: Agent): void {
  const connect = agent.createConnection.bind(agent);
  agent.createConnection = (options, done) => {
    // Node would otherwise use the idle timeout as the deadline for establishing the tunnel.
    const socket = connect({ ...options, timeout: 0 }, done);
    if (socket) (options as { onProxySocket?: ProxyHook }).onProxySocket?.(socket);
    return socket;
  };
}

const isReset = ({ code }: NodeJS.ErrnoException): boolean => code === 'ECONNRESET' || code === 'EPIPE';

const isFromTunnel = (error: NodeJS.ErrnoException): boolean => error.code === 'ERR_PROXY_TUNNEL';

function proxyError({ host }: URL, failure: object): ProxyError {
  const { statusCode, code } = failure as { readonly statusCode?: number; readonly code?: string };
  if (statusCode === 407)
    return new ProxyError(`the proxy ${host} requires valid credentials. Add them to the proxy URL`);
  const what = statusCode
    ? `refused the connection with status ${statusCode}`
    : `is not responding (${code})`;
  return new ProxyError(
    `the proxy ${host} ${what}. To bypass the proxy, add the destination host to NO_PROXY`,
  );
}

/** Reads at most `maxBytes` of a response. If `isCut`, the body was truncated and the connection closed. */
export async function readBody(
  answer: IncomingMessage,
  maxBytes: number,
): Promise<{ readonly text: string; readonly isCut: boolean }> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > maxBytes) break;
  }
  return { text: Buffer.concat(chunks).toString('utf8', 0, maxBytes), isCut: bytes > maxBytes };
}
