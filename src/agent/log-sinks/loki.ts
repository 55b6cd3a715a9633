/** Sends lines to Loki's push API as JSON. A successful response confirms them. */
import type { IncomingMessage } from 'node:http';
import { quoted, statusText } from '../../api/failure-text.ts';
import type { SinkAddress } from '../../api/log-sinks/sink-url.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { retryAfterMs } from '../../base/outgoing/core/retry-after.ts';
import { HttpClient, readBody } from '../../base/outgoing/http.ts';
import type { Trust } from '../../base/outgoing/trust.ts';
import { withPort } from '../../model/address.ts';
import { logKey } from '../logs/core/stored-log.ts';
import {
  ownLine,
  partsOf,
  type Refusal,
  type Sender,
  SinkError,
  type SinkLine,
  streamOf,
  textOf,
} from './sender.ts';

const requestDeadlineMs = 30_000;
/** Stays below Loki's own line limit of 256 KB. */
const textMaxBytes = 128 * 1_024;
/** An error response may list every line. */
const answerMaxBytes = 1_000_000;
const reasonMaxChars = 8_192;

/** Each container gets its own streams, because Loki rejects lines an hour older than the newest in their stream. */
function labelsOf({ source, entry }: SinkLine, host: string) {
  const stream = streamOf(entry);
  if (source === undefined) return { service: 'skep', host, stream };
  const { application, guid: service, kind, sidecar } = source;
  const index = kind === 'lrp' ? String(source.index) : undefined;
  return { application, service, index, sidecar, host, container: logKey(source), stream };
}

/**
 * Loki deduplicates identical lines with the same timestamp, so derive the nanoseconds from the position, which is
 * stable across retries.
 */
function valuesOf({ entry, position }: SinkLine): string[][] {
  return partsOf(textOf(entry).toWellFormed(), textMaxBytes).map((part, at) => {
    const nanoseconds = (position % 31_250) * 32 + (at % 32);
    return [`${Math.floor(entry.at)}${String(nanoseconds).padStart(6, '0')}`, part];
  });
}

function bodyOf(lines: readonly SinkLine[], host: string): string {
  const streams = [...Map.groupBy(lines, ({ source }) => source).values()]
    .flatMap((ofLog) => [...Map.groupBy(ofLog, ({ entry }) => streamOf(entry)).values()])
    .map((group) => ({ stream: group[0] && labelsOf(group[0], host), values: group.flatMap(valuesOf) }));
  return JSON.stringify({ streams });
}

/** Returns how many lines Loki dropped from a partially accepted request, or undefined for other errors. */
function refusedIn(text: string): number | undefined {
  if (!/total ignored: \d|timestamp too (old|new)|max entry size/i.test(text)) return undefined;
  const counts = [...text.matchAll(/total ignored: (\d+)|(\d+) errors like/g)];
  return counts.reduce((sum, [, ignored, alike]) => sum + Number(ignored ?? alike), 0) || 1;
}

/** Shortens the label list that Loki puts before its reason, because Skep quotes only the start of a response. */
const withoutLabels = (text: string): string =>
  text.slice(0, reasonMaxChars).replace(/\{(?:\w+=\\?"[^"]*"(?:, )?)+\}/g, (labels) => {
    const service = /\bservice=\\?"[^"]*"/.exec(labels)?.[0];
    return `{${service ?? ''}}`;
  });

interface Options extends SinkAddress {
  readonly trust: Trust;
  readonly tenant: string | undefined;
  /** Values to mask in error messages. */
  readonly secrets: readonly string[];
  readonly cellId: string;
  readonly clock: Clock;
}

/** Loki rejected some or all lines of a request, and a retry would not help. */
interface Rejection {
  readonly status: number;
  readonly text: string;
}

export class LokiSender implements Sender {
  readonly isConfirmDue = true;
  readonly #options: Options;
  readonly #client: HttpClient;

  constructor(options: Options) {
    this.#options = options;
    this.#client = new HttpClient(options.trust);
  }

  /** Bisects a fully rejected request to isolate the offending lines. */
  async send(lines: readonly SinkLine[], signal: AbortSignal): Promise<Refusal | undefined> {
    const { secrets } = this.#options;
    const parts = [lines];
    let refusal: Refusal | undefined;
    let isProbed = false;
    for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
      const rejection = await this.#push(part, signal);
      if (rejection === undefined) continue;
      const count = refusedIn(rejection.text);
      if (count === undefined && !isProbed) {
        await this.#probe(rejection, signal);
        isProbed = true;
      }
      const half = Math.ceil(part.length / 2);
      if (count === undefined && part.length > 1) parts.push(part.slice(half), part.slice(0, half));
      else {
        const reason = quoted(withoutLabels(rejection.text), secrets) || `status ${rejection.status}`;
        refusal = { count: (refusal?.count ?? 0) + Math.min(count ?? 1, part.length), reason };
      }
    }
    return refusal;
  }

  confirm(): Promise<void> {
    return Promise.resolve();
  }

  close(): void {
    this.#client.close();
  }

  /**
   * Throws if even a harmless line is rejected. That indicates a misconfiguration, so the lines must be retried later.
   */
  async #probe({ status }: Rejection, signal: AbortSignal): Promise<void> {
    const { clock, secrets } = this.#options;
    const text = `a request failed with status ${status}, so Skep is sending logs in smaller batches`;
    const rejection = await this.#push([ownLine(clock.now(), text)], signal);
    if (rejection !== undefined)
      throw new SinkError(statusText(rejection.status, withoutLabels(rejection.text), secrets));
  }

  #push(lines: readonly SinkLine[], outer: AbortSignal): Promise<Rejection | undefined> {
    const { clock, secrets, cellId } = this.#options;
    const late = () => new SinkError(`no response within ${requestDeadlineMs / 1_000} s`);
    return withDeadline(clock, requestDeadlineMs, outer, late, async (signal) => {
      const response = await this.#post(bodyOf(lines, cellId), signal);
      const { statusCode: status = 0, headers } = response;
      const { text } = await readBody(response, answerMaxBytes);
      if (status === 200 && headers['content-type']?.startsWith('text/html')) {
        throw new SinkError("the URL returned a web page, so it is not Loki's push API");
      }
      // Not every 2xx is a success: Loki returns 260 when it discards the lines.
      if (status >= 200 && status <= 204) return undefined;
      if ([400, 413, 422].includes(status)) return { status, text };
      throw new SinkError(
        statusText(status, withoutLabels(text), secrets),
        retryAfterMs(headers['retry-after'], clock.now()),
      );
    });
  }

  #post(body: string, signal: AbortSignal): Promise<IncomingMessage> {
    const { host, port, path, isTls, login, tenant } = this.#options;
    const headers = {
      'content-type': 'application/json',
      ...(tenant !== undefined && { 'x-scope-orgid': tenant }),
      ...(login && {
        authorization: `Basic ${Buffer.from(`${login.user}:${login.password}`).toString('base64')}`,
      }),
    };
    const url = new URL(`${isTls ? 'https' : 'http'}://${withPort(host, port)}${path}`);
    return this.#client.send(url, { method: 'POST', headers, body, signal });
  }
}
