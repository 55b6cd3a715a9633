/** Raw HTTP over one TLS connection, for sending malformed requests that a normal client cannot produce. */
import { connect, type TLSSocket } from 'node:tls';
import type { TlsSource } from '../../src/base/certificates.ts';

export interface RawAnswer {
  readonly status: number;
  /** Header names are lowercase. */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: string;
}

export interface RawHttp {
  readonly isOpen: boolean;
  /**
   * Sends the bytes and resolves with the next response, or undefined if the server closes the connection or times out.
   * @param hasBody false for HEAD requests
   */
  ask(bytes: Uint8Array | string, hasBody?: boolean): Promise<RawAnswer | undefined>;
  /**
   * True if the server closed the connection after its advertised keep-alive timeout, without sending any response to
   * the last request. That request was never read and may be retried on a new connection (RFC 9110 9.2.2, RFC 9112
   * 9.5).
   */
  readonly endedUnused: boolean;
  close(): void;
}

const deadlineMs = 10_000;

/** Opens a connection as `holder`. */
export async function rawHttp(address: string, holder: TlsSource): Promise<RawHttp> {
  const [host = '', port = ''] = address.split(':');
  const { ca, certificate, key } = holder.current();
  const socket = await new Promise<TLSSocket>((resolve, reject) => {
    const own = certificate === undefined ? {} : { cert: certificate, key };
    const checkServerIdentity = (): undefined => undefined;
    const opening = connect({ host, port: Number(port), ca, ...own, checkServerIdentity }, () =>
      resolve(opening),
    );
    opening.once('error', reject);
  });
  let received: Buffer = Buffer.alloc(0);
  // Concatenated only once enough has arrived, because large responses come in thousands of chunks.
  let pieces: Buffer[] = [];
  let waiting = 0;
  let needed = 0;
  const gather = (): void => {
    if (received.length + waiting < needed) return;
    received = Buffer.concat([received, ...pieces]);
    pieces = [];
    waiting = 0;
    needed = neededOf(received);
  };
  let isOpen = true;
  let askedAt = 0;
  // Infinite until the server advertises a timeout. Measured from the request, so it is slightly earlier than the
  // server's deadline.
  let keptUntil = Number.POSITIVE_INFINITY;
  let endedAt = 0;
  let wake = (): void => undefined;
  socket.on('error', () => undefined);
  socket.on('data', (data: Buffer) => {
    pieces.push(data);
    waiting += data.length;
    wake();
  });
  socket.on('close', () => {
    isOpen = false;
    endedAt = performance.now();
    wake();
  });

  return {
    get isOpen() {
      return isOpen;
    },
    get endedUnused() {
      return !isOpen && received.length + waiting === 0 && endedAt >= keptUntil;
    },
    ask(bytes, hasBody = true) {
      askedAt = performance.now();
      socket.write(bytes);
      return new Promise((resolve) => {
        const finish = (answer: RawAnswer | undefined): void => {
          clearTimeout(timer);
          wake = () => undefined;
          resolve(answer);
        };
        const timer = setTimeout(() => finish(undefined), deadlineMs);
        wake = () => {
          gather();
          const [answer, length] = parseAnswer(received, hasBody) ?? [];
          if (answer !== undefined) {
            received = received.subarray(length);
            needed = 0;
            keptUntil = askedAt + keptForMs(answer);
            finish(answer);
          } else if (!isOpen) finish(undefined);
        };
        wake();
      });
    },
    close: () => void socket.destroy(),
  };
}

/** Returns the server's advertised keep-alive timeout, or infinity if there is none. */
function keptForMs({ headers }: RawAnswer): number {
  const seconds = /\btimeout=(\d+)/.exec(headers.get('keep-alive') ?? '')?.[1];
  return seconds === undefined ? Number.POSITIVE_INFINITY : Number(seconds) * 1_000;
}

/**
 * Returns the length of the first response, including interim responses, according to its headers. Concatenating a
 * large response after every chunk would be slow enough to look like a timeout.
 */
export function neededOf(bytes: Buffer): number {
  const end = bytes.indexOf('\r\n\r\n');
  const head = end < 0 ? '' : bytes.subarray(0, end).toString('latin1');
  const from = end + 4;
  if (isInterim(statusOf(head))) return from + neededOf(bytes.subarray(from));
  return from + Number(/^content-length: *(\d+)/im.exec(head)?.[1] ?? 0);
}

const statusOf = (head: string): number => Number(head.split(' ', 2)[1]);

/** 101 is final, because the connection then switches protocols. */
const isInterim = (status: number): boolean => status >= 100 && status < 200 && status !== 101;

/** Returns the first complete response and its length, skipping interim (1xx) responses. */
function parseAnswer(bytes: Buffer, hasBody: boolean): [RawAnswer, number] | undefined {
  const end = bytes.indexOf('\r\n\r\n');
  if (end < 0) return undefined;
  const [first = '', ...lines] = bytes.subarray(0, end).toString('latin1').split('\r\n');
  const status = statusOf(first);
  const from = end + 4;
  if (isInterim(status)) {
    const later = parseAnswer(bytes.subarray(from), hasBody);
    return later && [later[0], later[1] + from];
  }
  const headers = new Map(
    lines.map((line): [string, string] => {
      const colon = line.indexOf(':');
      return [line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim()];
    }),
  );
  if (!hasBody || status === 101 || status === 204) return [{ status, headers, body: '' }, from];
  if (headers.get('transfer-encoding') === 'chunked') {
    const chunks = unchunk(bytes, from);
    return chunks && [{ status, headers, body: chunks.body.toString('utf8') }, chunks.end];
  }
  const length = Number(headers.get('content-length') ?? 0);
  if (bytes.length < from + length) return undefined;
  return [{ status, headers, body: bytes.subarray(from, from + length).toString('utf8') }, from + length];
}

function unchunk(bytes: Buffer, from: number): { readonly body: Buffer; readonly end: number } | undefined {
  const parts: Buffer[] = [];
  for (let at = from; ; ) {
    const line = bytes.indexOf('\r\n', at);
    if (line < 0) return undefined;
    const size = Number.parseInt(bytes.subarray(at, line).toString('latin1'), 16);
    const next = line + 2 + size + 2;
    if (bytes.length < next) return undefined;
    if (size === 0) return { body: Buffer.concat(parts), end: next };
    parts.push(bytes.subarray(line + 2, line + 2 + size));
    at = next;
  }
}
