/**
 * Sends RFC 5424 messages with octet counting over TCP or TLS. Syslog has no acknowledgements, and a write only fills a
 * buffer. The sender therefore ends each connection after a window: if the receiver then closes its side, it has read
 * everything.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { SinkAddress } from '../../api/log-sinks/sink-url.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { type Trust, tlsOptionsFor } from '../../base/outgoing/trust.ts';
import { partsOf, type Sender, SinkError, type SinkLine, streamOf, textOf } from './sender.ts';

export const windowMs = 30_000;
/** A slow receiver must be able to read a whole window within the deadline. */
export const windowBytes = 1_000_000;
/** Close idle connections before a proxy does, which would cause duplicates. */
export const idleMs = 5_000;
const connectDeadlineMs = 10_000;
const readDeadlineMs = 60_000;
/** Delay before closing, so that a receiver that is shutting down closes first and is not mistaken for confirming. */
const settleMs = 200;
/**
 * Keeps a message with its header below rsyslog's 8096-byte limit. rsyslog would treat the excess as a separate
 * message.
 */
export const textMaxBytes = 7_600;

const severities: Readonly<Record<string, number>> = { stdout: 6, stderr: 3, skep: 4 };
const userFacility = 8;

const field = (text: string, max: number): string => text.replace(/[^!-~]/g, '_').slice(0, max) || '-';

/** Escapes control characters as rsyslog does, because a relay may use newline framing. */
const withoutControls = (text: string): string =>
  text.replace(/[^\P{Cc}\t]/gu, (char) => `#${char.charCodeAt(0).toString(8).padStart(3, '0')}`);

function originOf(source: SinkLine['source']): string {
  if (source === undefined) return 'skep -';
  const { kind, guid, index, application = '', sidecar } = source;
  const process = [application, kind === 'task' ? 'task' : index, sidecar ?? []].flat().join('/');
  return `${field(guid, 48)} ${field(process, 128)}`;
}

function framesOf({ source, entry }: SinkLine, host: string): string {
  const stream = streamOf(entry);
  const start = `<${userFacility + (severities[stream] ?? 0)}>1 ${new Date(entry.at).toISOString()}`;
  const parts = partsOf(withoutControls(textOf(entry)), textMaxBytes);
  const frames = parts.map((part, at) => {
    const continues = at < parts.length - 1 || (entry.kind === 'line' && entry.goesOn === true);
    const message = `${start} ${host} ${originOf(source)} ${stream}${continues ? '+' : ''} - ${part}`;
    return `${Buffer.byteLength(message)} ${message}`;
  });
  return frames.join('');
}

interface Options extends Pick<SinkAddress, 'host' | 'port' | 'isTls'> {
  readonly trust: Trust;
  readonly cellId: string;
  readonly clock: Clock;
}

interface Connection {
  readonly socket: Socket;
  readonly openedAt: number;
  /** Resolves when the connection has ended: with undefined if the receiver closed it after the sender did. */
  readonly ended: Promise<Error | undefined>;
  bytes: number;
  sentAt: number;
}

export class SyslogSender implements Sender {
  readonly #options: Options;
  #connection: Connection | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  get isConfirmDue(): boolean {
    if (this.#connection === undefined) return true;
    const { socket, openedAt, sentAt, bytes } = this.#connection;
    const now = this.#options.clock.monotonic();
    return socket.destroyed || bytes >= windowBytes || now - openedAt >= windowMs || now - sentAt >= idleMs;
  }

  async send(lines: readonly SinkLine[], signal: AbortSignal): Promise<undefined> {
    const connection = this.#connection ?? (await this.#connect(signal));
    const host = field(this.#options.cellId, 255);
    const data = Buffer.from(lines.map((line) => framesOf(line, host)).join(''));
    connection.bytes += data.length;
    connection.sentAt = this.#options.clock.monotonic();
    const written = new Promise<Error | undefined>((resolve) =>
      connection.socket.write(data, (error) => resolve(error ? connection.ended : undefined)),
    );
    await this.#untilRead(written, signal);
  }

  async confirm(signal: AbortSignal): Promise<void> {
    if (this.#connection === undefined) return;
    const { socket, ended } = this.#connection;
    await this.#options.clock.sleep(settleMs, signal);
    socket.end();
    await this.#untilRead(ended, signal);
    this.close();
  }

  close(): void {
    this.#connection?.socket.destroy();
    this.#connection = undefined;
  }

  async #untilRead(outcome: Promise<Error | undefined>, signal: AbortSignal): Promise<void> {
    const late = () =>
      new SinkError(`the receiver did not read the lines within ${readDeadlineMs / 1_000} s`);
    const error = await withDeadline(this.#options.clock, readDeadlineMs, signal, late, () => outcome);
    if (error !== undefined) throw error;
  }

  async #connect(signal: AbortSignal): Promise<Connection> {
    const { host, port, isTls, trust, clock } = this.#options;
    // Bypass any proxy, whose close would be mistaken for the receiver's confirmation.
    const socket = isTls ? connectTls({ ...tlsOptionsFor(host, trust), port }) : connect({ host, port });
    const connection = { socket, openedAt: clock.monotonic(), ended: endOf(socket), bytes: 0, sentAt: 0 };
    this.#connection = connection;
    const late = () => new SinkError(`no response within ${connectDeadlineMs / 1_000} s`);
    await withDeadline(clock, connectDeadlineMs, signal, late, (inner) =>
      once(socket, isTls ? 'secureConnect' : 'connect', { signal: inner }),
    );
    return connection;
  }
}

function endOf(socket: Socket): Promise<Error | undefined> {
  const closed = new SinkError('the receiver closed the connection before acknowledging the lines');
  const answers = new SinkError(
    'the receiver sent a response, so it does not appear to be a syslog server: check the URL scheme and port',
  );
  return new Promise<Error | undefined>((resolve) => {
    socket.on('data', () => resolve(answers));
    socket.on('error', ({ code, message }: NodeJS.ErrnoException) => {
      const isCut = /ECONNRESET|EPIPE/.test(code ?? '');
      resolve(isCut ? closed : Object.assign(new Error(message), { code }));
    });
    socket.on('end', () => resolve(socket.writableFinished ? undefined : closed));
    socket.on('close', () => resolve(closed));
  }).finally(() => socket.destroy());
}
