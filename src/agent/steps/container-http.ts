/**
 * Sends HTTP requests from inside a container. A process there only connects and relays bytes. The agent handles TLS
 * and HTTP, so the container is given only the URL's host and port. The host's proxy is not used, since it would bypass
 * the container's egress rules.
 */
import { request as httpRequest, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex, Readable } from 'node:stream';
import { connect } from 'node:tls';
import type { Clock } from '../../base/clock.ts';
import { goDuration } from '../../base/core/words.ts';
import { bareHost } from '../../base/outgoing/proxy.ts';
import { tlsOptionsFor } from '../../base/outgoing/trust.ts';
import type { ProcessStream } from '../runtime.ts';
import { ConnectError, HttpError, StepError } from './core/step-error.ts';
import type { HttpRequest, SendHttp } from './ports.ts';
import type { Runner } from './runner.ts';

function parsed(text: string): URL {
  const url = URL.parse(text);
  // nc would treat a leading dash as an option.
  if (url !== null && /^https?:$/.test(url.protocol) && !url.hostname.startsWith('-')) return url;
  throw new StepError('its URL is not a valid HTTP or HTTPS URL');
}

/** A library's error message might quote the request, so only its code is used. */
const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException | undefined)?.code;

type Frames = AsyncIterator<{ readonly stream: 'stdout' | 'stderr'; readonly data: Uint8Array }>;

/** Waits for the `+` that signals a connection, and returns any bytes that arrived with it. */
async function connected(frames: Frames, { host }: URL): Promise<Uint8Array> {
  let said = '';
  for (let next = await frames.next(); next.done !== true; next = await frames.next()) {
    const { stream, data } = next.value;
    if (stream === 'stdout' && data[0] === 0x2b) return data.subarray(1);
    said = (said + Buffer.from(data).toString()).slice(0, 200);
  }
  const why = /bad address/.test(said) ? 'no such host' : said.split(': ').at(-1)?.trim().toLowerCase();
  throw new ConnectError(host, why || 'reason unknown');
}

function socketOf(process: ProcessStream, frames: Frames, onBytes: () => void): Duplex {
  const pull = async (socket: Duplex): Promise<void> => {
    for (let next = await frames.next(); next.done !== true; next = await frames.next()) {
      onBytes();
      if (next.value.stream === 'stdout' && next.value.data.length > 0)
        return void socket.push(next.value.data);
    }
    socket.push(null);
  };
  return new Duplex({
    read() {
      pull(this).catch((error: unknown) => this.destroy(error as Error));
    },
    write(chunk: Buffer, _encoding, done) {
      onBytes();
      // A server may respond and close before reading the whole request. The read side reports the outcome.
      process.write(chunk).then(
        () => done(),
        () => undefined,
      );
    },
  });
}

function secured(plain: Duplex, url: URL): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const socket = connect({ socket: plain, ...tlsOptionsFor(bareHost(url)) }, () => resolve(socket));
    socket.on('error', (error: Error) => {
      const why = codeOf(error) ?? 'reason unknown';
      const text = /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/.test(why)
        ? `${url.host} responded without TLS. Check the port, or use http://`
        : `TLS with ${url.host} failed: ${why}`;
      reject(new HttpError('unsent', text));
    });
  });
}

function answerOf(
  socket: Duplex,
  url: URL,
  { method, headers, body }: HttpRequest,
): Promise<IncomingMessage> {
  const decoded = (text: string): string =>
    new URLSearchParams(`x=${text.replace(/[+&]/g, encodeURIComponent)}`).get('x') ?? '';
  const login = `${url.username}${url.password}` !== '' && {
    auth: `${decoded(url.username)}:${decoded(url.password)}`,
  };
  return new Promise((resolve, reject) => {
    const request = httpRequest({
      method,
      path: url.pathname + url.search,
      headers: { host: url.host, 'user-agent': 'skep', ...headers },
      ...login,
      // CGI scripts end lines without CR. Each connection carries one request, so response smuggling is not possible.
      insecureHTTPParser: true,
      createConnection: () => socket as Socket,
    });
    request.on('response', resolve).on('error', reject);
    if (body === undefined || body instanceof Uint8Array) return void request.end(body);
    const source = Readable.from(body, { objectMode: false }).on('error', reject);
    source.pipe(request.on('close', () => source.destroy()));
  });
}

const broken = (error: unknown, { host }: URL): Error =>
  error instanceof StepError
    ? error
    : new HttpError(
        'broken',
        `the connection to ${host} closed unexpectedly${codeOf(error) ? ` (${codeOf(error)})` : ''}`,
      );

async function* bodyOf(answer: IncomingMessage, url: URL): AsyncGenerator<Uint8Array> {
  try {
    yield* answer as AsyncIterable<Uint8Array>;
  } catch (error) {
    throw broken(error, url);
  }
}

export function containerHttp(runner: Pick<Runner, 'start'>, clock: Clock, containerId: string): SendHttp {
  return async (request, read) => {
    const url = parsed(request.url);
    const over = new AbortController();
    const signal = AbortSignal.any([request.signal, over.signal]);
    const isSecure = url.protocol === 'https:';
    const port = url.port || (isSecure ? '443' : '80');
    const process = await runner.start({ containerId, signal }, ['connect', bareHost(url), port], true);
    const frames = process.output[Symbol.asyncIterator]();
    let [heardAt, isSent] = [clock.monotonic(), false];
    const look = (): void => {
      const leftMs = heardAt + request.silenceMs - clock.monotonic();
      const text = `${url.host} sent nothing for ${goDuration(request.silenceMs)}`;
      if (leftMs > 0) timer = clock.after(leftMs, look);
      else over.abort(new HttpError(isSent ? 'silent' : 'unsent', text));
    };
    let timer = clock.after(request.silenceMs, look);
    const plain = socketOf(process, frames, () => void (heardAt = clock.monotonic()));
    plain.on('error', () => undefined);
    try {
      const early = await connected(frames, url);
      if (early.length > 0) plain.push(early);
      const socket = isSecure ? await secured(plain, url) : plain;
      isSent = true;
      const answer = await answerOf(socket, url, request).catch((error: unknown) => {
        throw broken(error, url);
      });
      answer.on('error', () => undefined);
      const result = await read({
        status: answer.statusCode ?? 0,
        headers: answer.headers,
        body: bodyOf(answer, url),
      });
      // A response without a length looks complete even if this side aborted it.
      signal.throwIfAborted();
      return result;
    } catch (error) {
      throw signal.aborted ? (signal.reason as Error) : error;
    } finally {
      timer.cancel();
      process.endInput();
      over.abort();
      plain.destroy();
    }
  };
}
