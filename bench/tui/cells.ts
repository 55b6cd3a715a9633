/**
 * Fake cells without containers. They report instance metrics as often as real cells, and serve logs and recent usage
 * to the UI's panes.
 */

import type { MeasureOrder, StreamRequest } from '../../src/api/cells/cell-protocol.ts';
import { packFrame } from '../../src/api/cells/stream-frames.ts';
import { type KeptUsage, usageEveryMs, usageValuesMax } from '../../src/api/cells/usage-shapes.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import type { Socket } from '../../src/base/socket.ts';
import type { CellId } from '../../src/model/ids.ts';
import type { Dispatcher } from '../../src/server/context.ts';
import { LiveMetrics } from '../../src/server/live-metrics.ts';
import type { ClusterState } from '../../src/store/core/state.ts';
import { testDispatcher } from '../../test/kit/server-context.ts';
import { socketPair } from '../../test/kit/socket-pair.ts';

/** How often a cell reports the containers that are being viewed. */
const closeEveryMs = 2_000;
const stepMs = 100;
const logLines = 50;

export interface Cells {
  readonly figures: LiveMetrics;
  readonly dispatcher: Dispatcher;
  /** Makes the metrics change with every report. By default they are constant. */
  vary(isOn: boolean): void;
}

export function startCells(state: ClusterState): Cells {
  const figures = new LiveMetrics(systemClock);
  const all = [...state.claimsByCell].map(
    ([cellId, claims]) =>
      [cellId, Array.from(claims.values(), ({ record }) => record.value.instanceGuid ?? '')] as const,
  );
  const looked = new Map<CellId, { readonly order: MeasureOrder; readonly until: number }>();
  let round = 0;
  let varies = false;

  function report(cellId: CellId, of: string[], isAll: boolean): void {
    const tenths = (least: number): number[] =>
      of.map((_, at) => least + (varies ? ((at + round) * 7) % 40 : 0));
    const used = { cpu: tenths(10), memoryMb: tenths(300), memoryPercent: tenths(200) };
    const host = { cpuPercent: 20 + (varies ? round % 5 : 0), memoryPercent: 40, diskPercent: 50 };
    const look = (order: MeasureOrder): void =>
      void looked.set(cellId, { order, until: performance.now() + order.forMs });
    figures.take(cellId, { type: 'figures', isAll, of, host, ...used }, look);
  }

  for (const [cellId, of] of all) report(cellId, of, true);
  const steps = usageEveryMs / stepMs;
  setInterval(() => {
    round += 1;
    for (const [at, [cellId, of]] of all.entries())
      if (at % steps === round % steps) report(cellId, of, true);
  }, stepMs);
  setInterval(() => {
    for (const [cellId, { order, until }] of looked) {
      if (until < performance.now()) looked.delete(cellId);
      else report(cellId, order.of ?? [], false);
    }
  }, closeEveryMs);
  return { figures, dispatcher, vary: (isOn) => void (varies = isOn) };
}

const dispatcher = testDispatcher({
  serve: () => Promise.reject(new Error('these cells need no connection')),
  isConnected: () => true,
  openStream: (_cellId, request) => Promise.resolve(answerTo(request)),
});

function answerTo(request: StreamRequest): Socket {
  const { left, right } = socketPair({ maxQueued: 2 * logLines });
  const say = (channel: 'control' | 'stdout', value: object): void =>
    void right.send(packFrame(channel, Buffer.from(JSON.stringify(value))));
  say('control', { kind: 'opened' });
  if (request.kind === 'stats') say('stdout', usageOf(request.kept?.of ?? []));
  if (request.kind !== 'logs') return left;
  for (let at = 0; at < logLines; at++)
    say('stdout', { at: systemClock.now(), text: `GET /things/${at} 200 in ${at % 9} ms` });
  return left;
}

function usageOf(containers: readonly string[]): KeptUsage {
  const values = Array.from({ length: usageValuesMax }, (_, at) => 1 + (at % 7));
  const used = { cpuPercent: values, memoryMb: values, memoryLimitMb: 32 };
  const kept = containers.map((instanceGuid) => ({ name: instanceGuid, instanceGuid, ...used }));
  return { everyMs: usageEveryMs, ageMs: 0, kept };
}
