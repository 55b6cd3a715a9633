/**
 * Stores output that does not go through the engine's log. If the disk cannot keep up, it drops lines rather than slow
 * the process.
 */
import type { Clock } from '../../base/clock.ts';
import type { Hide } from '../core/hide-secrets.ts';
import { gapOf, type LogEntry } from './core/log-entry.ts';
import { LineFeed } from './line-feed.ts';
import type { LogArchive } from './log-archive.ts';
import type { LogWriter } from './log-store.ts';

const waitingCharsMax = 8 * 2 ** 20;

interface Options {
  /** Resolves once the store has loaded its directory. */
  readonly opened: Promise<LogArchive>;
  readonly hide: Hide;
  readonly clock: Clock;
  onAdd(archive: LogArchive): void;
  close(written: Promise<LogArchive>): Promise<void>;
}

export function archiveWriter(options: Options): LogWriter {
  const decoders = { stdout: new TextDecoder(), stderr: new TextDecoder() };
  const early: LogEntry[] = [];
  let earlyChars = 0;
  let archive: LogArchive | undefined;
  let lost: { readonly from: number; at: number } | undefined;
  let ending: Promise<void> | undefined;
  const keep = (entry: LogEntry): void => {
    if (archive !== undefined) return archive.add(entry);
    early.push(entry);
    earlyChars += entry.text.length + 17;
  };
  const markLost = (): void => {
    if (lost !== undefined) keep(gapOf('disk', lost.from, lost.at));
    lost = undefined;
  };
  const add = (entry: LogEntry): void => {
    if ((archive?.pendingChars ?? earlyChars) < waitingCharsMax) {
      markLost();
      keep(entry);
    } else lost = { from: lost?.from ?? entry.at, at: entry.at };
  };
  const feed = new LineFeed({ containerId: '', cursor: '', add });
  feed.hide = options.hide;
  const opened = options.opened.then((one) => {
    archive = one;
    for (const entry of early.splice(0)) one.add(entry);
    options.onAdd(one);
    return one;
  });
  return {
    write(stream, data) {
      if (ending !== undefined) return;
      const text = typeof data === 'string' ? data : decoders[stream].decode(data, { stream: true });
      feed.add(stream, Math.floor(options.clock.now()), text);
      if (archive !== undefined) options.onAdd(archive);
    },
    end() {
      if (ending !== undefined) return ending;
      for (const stream of ['stdout', 'stderr'] as const) this.write(stream, decoders[stream].decode());
      feed.endLines();
      markLost();
      ending = options.close(opened);
      return ending;
    },
  };
}
