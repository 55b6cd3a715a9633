/** The interface for sending to a log sink, and code shared by its two protocols. */
import type { LogEntry } from '../logs/core/log-entry.ts';
import type { LogSource } from '../logs/core/stored-log.ts';

export interface SinkLine {
  /** Undefined for a line about the cell as a whole. */
  readonly source?: LogSource;
  readonly entry: LogEntry;
  /** The line's position in its log. */
  readonly position: number;
}

/** Lines that the target rejected permanently. */
export interface Refusal {
  readonly count: number;
  readonly reason: string;
}

/** Calls must not overlap. Each has a deadline, and throws a `SinkError` or its signal's abort reason. */
export interface Sender {
  /** The lines count as delivered only after `confirm`. */
  send(lines: readonly SinkLine[], signal: AbortSignal): Promise<Refusal | undefined>;
  readonly isConfirmDue: boolean;
  /** Resolves when the target has all lines that were sent since the last `confirm` or `close`. */
  confirm(signal: AbortSignal): Promise<void>;
  /** Drops the connection. The next `send` opens another. */
  close(): void;
}

/** The message is visible to viewers. */
export class SinkError extends Error {
  /** The retry delay requested by the target. */
  readonly retryAfterMs: number | undefined;

  constructor(message: string, retryAfterMs?: number) {
    super(message);
    this.retryAfterMs = retryAfterMs;
  }
}

export const ownLine = (at: number, text: string): SinkLine => ({
  entry: { kind: 'dropped', at, text },
  position: 0,
});

/** Gaps and other Skep messages use a separate stream, so containers cannot forge them. */
export const streamOf = (entry: LogEntry): string => (entry.kind === 'line' ? entry.stream : 'skep');

export function textOf(entry: LogEntry): string {
  if (entry.kind !== 'gap') return entry.text.endsWith('\r') ? entry.text.slice(0, -1) : entry.text;
  return `${entry.text} (since ${new Date(entry.from).toISOString()})`;
}

/** Splits a text into parts of at most `maxBytes` in UTF-8, between characters. */
export function partsOf(text: string, maxBytes: number): string[] {
  if (text.length * 3 <= maxBytes) return [text];
  const bytes = Buffer.from(text);
  const parts: string[] = [];
  for (let from = 0, to = 0; from < bytes.length; from = to) {
    to = from + maxBytes;
    while (((bytes[to] ?? 0) & 0xc0) === 0x80) to -= 1;
    parts.push(bytes.toString('utf8', from, to));
  }
  return parts;
}
