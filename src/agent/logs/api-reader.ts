/**
 * Follows a log through the engine's API. Used for Podman, for drivers other than json-file, and when the agent cannot
 * read the files. The API has no offsets, so a position is a line's timestamp, checksum and occurrence count.
 */
import { crc32 } from 'node:zlib';
import type { LogLine, Runtime } from '../runtime.ts';
import type { LineFeed } from './line-feed.ts';

/** Timestamps are not ordered across stdout and stderr, and Podman accepts only whole seconds. */
const overlapMs = 2_000;
/** Occurrence counts are only wrong if a container writes more distinct lines than this with one timestamp. */
const countedMax = 20_000;

export interface ApiOptions {
  readonly runtime: Pick<Runtime, 'logs'>;
  readonly containerId: string;
  readonly feed: LineFeed;
  readonly follow: boolean;
  readonly signal: AbortSignal;
  /** Called after each line. The reader waits for it. */
  onLine(): Promise<void> | undefined;
}

/** Derives an ID from each line's timestamp and content, so that rereading yields the same IDs. */
function lineNamer(): (line: LogLine) => string {
  const counts = new Map<string, number>();
  return ({ at, stream, text }) => {
    const name = `${at}:${crc32(stream + text).toString(36)}`;
    const count = (counts.get(name) ?? 0) + 1;
    if (counts.size >= countedMax) counts.clear();
    else if (counts.size % 64 === 63 && count === 1) forgetBefore(counts, at - overlapMs);
    counts.set(name, count);
    return `${name}:${count}`;
  };
}

function forgetBefore(counts: Map<string, number>, at: number): void {
  for (const name of counts.keys()) {
    if (Number.parseInt(name, 10) >= at) return;
    counts.delete(name);
  }
}

/** Reads from the feed's position until the log ends or the signal aborts. */
export async function readThroughApi(options: ApiOptions): Promise<void> {
  const { runtime, containerId, feed, follow, signal } = options;
  feed.rewind();
  const { place, lastAt } = feed;
  // A file position is meaningless to the API, so fall back to the last timestamp.
  const placeAt = /^\d+:/.test(place) ? Number.parseInt(place, 10) : lastAt;
  const since = place === '' ? undefined : Math.max(0, placeAt - overlapMs);
  const isLost = place !== '' && !(await hasLine(options, since, place));
  let isBehind = place !== '';
  const nameOf = lineNamer();
  for await (const line of runtime.logs(containerId, { follow, since, signal })) {
    if (signal.aborted) return;
    const name = nameOf(line);
    if (isBehind && !(isLost && line.at > lastAt)) {
      isBehind = name !== place;
      continue;
    }
    if (isBehind || line.isAfterGap === true) feed.gap('rotated', line.at);
    isBehind = false;
    const ending = line.goesOn === true ? '' : line.ending === '\r\n' ? line.ending : '\n';
    feed.add(line.stream, line.at, line.text + ending);
    if (feed.isClean) feed.moveTo(name);
    await options.onLine();
  }
}

async function hasLine(
  { runtime, containerId, signal }: ApiOptions,
  since: number | undefined,
  name: string,
) {
  const nameOf = lineNamer();
  for await (const line of runtime.logs(containerId, { follow: false, since, signal }))
    if (nameOf(line) === name) return true;
  return false;
}
