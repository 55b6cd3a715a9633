/**
 * A load generator that opens a new connection per request at a fixed rate. It neither waits for earlier responses nor
 * retries, so its counts match what users would see. It is a separate program because it runs in a host's or
 * container's network; see network-hosts.ts.
 * node connection-load.ts URL EVERY_MS PATIENCE_MS [HOST_HEADER]
 * When stdin closes, it prints its counts as JSON and exits.
 */
import { get } from 'node:http';

export interface Failure {
  readonly at: number;
  readonly ms: number;
  /** Whether the connection was established before the request failed. */
  readonly isConnected: boolean;
  readonly reason: string;
}

export interface LoadReport {
  readonly asked: number;
  /** `at`: when the request began, in ms since 1970. */
  readonly failed: readonly Failure[];
  /** The slowest successful request. */
  readonly slowest: { readonly at: number; readonly ms: number };
  /** When the first response arrived. */
  readonly firstAnswerAt?: number;
  /** The longest gap between responses, or from the last response to the end. */
  readonly longestSilenceMs: number;
  /** Counts by response body. Each server responds with its own name. */
  readonly answers: Readonly<Record<string, number>>;
}

interface Counts extends LoadReport {
  asked: number;
  failed: Failure[];
  slowest: { at: number; ms: number };
  firstAnswerAt?: number;
  lastAnswerAt?: number;
  isOver?: boolean;
  longestSilenceMs: number;
  answers: Record<string, number>;
}

function endSilence(counts: Counts): void {
  const now = Date.now();
  counts.longestSilenceMs = Math.max(counts.longestSilenceMs, now - (counts.lastAnswerAt ?? now));
  counts.lastAnswerAt = now;
}

function ask(url: string, host: string, patienceMs: number, counts: Counts): Promise<void> {
  const at = Date.now();
  const startedAt = performance.now();
  counts.asked += 1;
  return new Promise((resolve) => {
    let isDone = false;
    let isConnected = false;
    const done = (reason: string | undefined, answer = ''): void => {
      // An aborted response may report its failure twice.
      if (isDone) return;
      isDone = true;
      const ms = Math.round(performance.now() - startedAt);
      if (reason !== undefined) {
        counts.failed.push({ at, ms, isConnected, reason });
      } else {
        counts.answers[answer] = (counts.answers[answer] ?? 0) + 1;
        counts.firstAnswerAt ??= Date.now();
        if (!counts.isOver) endSilence(counts);
        if (ms > counts.slowest.ms) counts.slowest = { at, ms };
      }
      resolve();
    };
    const signal = AbortSignal.timeout(patienceMs);
    const request = get(url, { agent: false, signal, headers: host === '' ? {} : { host } }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk;
      });
      response.on('end', () =>
        done(response.statusCode === 200 ? undefined : `status ${response.statusCode}`, text.trim()),
      );
      response.on('error', (error) => done(error.message));
    });
    request.on('socket', (socket) => {
      socket.on('connect', () => {
        isConnected = true;
      });
    });
    request.on('error', (error) => done(error.message));
  });
}

async function main([
  url = '',
  everyMs = '50',
  patienceMs = '10000',
  host = '',
]: readonly string[]): Promise<void> {
  const counts: Counts = {
    asked: 0,
    failed: [],
    slowest: { at: 0, ms: 0 },
    answers: {},
    longestSilenceMs: 0,
  };
  const running = new Set<Promise<void>>();
  const timer = setInterval(() => {
    const one = ask(url, host, Number(patienceMs), counts);
    running.add(one);
    void one.then(() => running.delete(one));
  }, Number(everyMs));
  process.stdin.resume();
  await new Promise((resolve) => process.stdin.once('end', resolve));
  clearInterval(timer);
  endSilence(counts);
  counts.isOver = true;
  await Promise.all(running);
  process.stdout.write(JSON.stringify(counts));
}

if (import.meta.main) await main(process.argv.slice(2));
