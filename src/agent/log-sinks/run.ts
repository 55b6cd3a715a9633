/** Runs one feed per sink and reports their progress. */
import type { CellSink, SinkList } from '../../api/log-sinks/sink-protocol.ts';
import { toNextBeat, wakeableSleep } from '../../base/clock.ts';
import type { LogStore } from '../logs/log-store.ts';
import { beatMs, Feed } from './feed.ts';
import type { SinkHost } from './host.ts';
import { positionFile, removeOldFiles } from './position-file.ts';
import { openSender } from './senders.ts';

type Host = SinkHost & { readonly logs: LogStore };

interface Running {
  readonly sink: CellSink;
  /** After a restore, the same version can refer to a different target. */
  readonly epoch: number;
  readonly feed: Feed;
  readonly stop: AbortController;
  readonly done: Promise<void>;
}

export async function runSinks(
  host: Host,
  directory: string,
  wanted: () => SinkList | undefined,
): Promise<void> {
  const { clock, links, signal } = host;
  const rest = wakeableSleep(clock, signal);
  let running: Running[] = [];
  do {
    const { epoch = 0, list = [] } = wanted() ?? {};
    const isWanted = (one: Running): boolean =>
      one.epoch === epoch &&
      list.some(({ id, version }) => id === one.sink.id && version === one.sink.version);
    // A replaced sink must save its position before its successor reads it.
    await stopAll(running.filter((one) => !isWanted(one)));
    running = running.filter(isWanted);
    const added = list.filter(({ id }) => !running.some(({ sink }) => sink.id === id));
    if (added.length > 0) await removeOldFiles(directory, list, clock.now());
    running.push(...added.map((sink) => start(host, directory, sink, epoch)));
    const sinks = running.flatMap(({ sink: { id, version }, feed: { progress } }) =>
      progress === undefined ? [] : { id, version, ...progress },
    );
    links.tellSinks({ type: 'sinks', sinks });
  } while (await rest.take(toNextBeat(clock, beatMs)));
  await stopAll(running);
}

function start(host: Host, directory: string, sink: CellSink, epoch: number): Running {
  const { clock, rng, links, logs, config } = host;
  const { name, id, version } = sink;
  const stop = new AbortController();
  const feed = new Feed({
    sink,
    logs,
    clock,
    rng,
    log: host.log.with({ sink: name }),
    file: positionFile(directory, id),
    open: async (signal) =>
      openSender(await links.request('sink', { name, id, version }, { signal }), config.cellId, clock),
  });
  return { sink, epoch, feed, stop, done: feed.run(AbortSignal.any([host.signal, stop.signal])) };
}

async function stopAll(running: readonly Running[]): Promise<void> {
  for (const { stop } of running) stop.abort();
  await Promise.all(running.map(({ done }) => done));
}
