/** Aggregates one minute of readings into rows. */

import { usageEveryMs } from '../../../api/cells/usage-shapes.ts';
import type { Point, SeriesKind } from '../../../api/metrics/history-shapes.ts';
import { PointSum } from '../../../api/metrics/points.ts';
import { type HostReading, hostSample } from '../../core/stats-rates.ts';
import type { Measured, UsageReading } from '../../core/usage-history.ts';
import type { Row } from './rows.ts';

export type Values = Omit<Point, 'at' | 'minutes'>;

export class Minute {
  readonly at: number;
  readonly #series = new Map<string, Omit<Row, 'point'> & { readonly sum: PointSum }>();

  constructor(at: number) {
    this.at = at;
  }

  /** Readings are aggregated the same way that minutes are aggregated into longer periods. */
  add(kind: SeriesKind, name: string, values: Values): void {
    const key = `${kind} ${name}`;
    const series = this.#series.get(key) ?? { kind, name, sum: new PointSum() };
    this.#series.set(key, series);
    series.sum.add({ ...values, at: this.at, minutes: 1 });
  }

  rows(): Row[] {
    return Array.from(this.#series.values(), ({ kind, name, sum }) => {
      const { cpuPeakPercent: _, ...point } = sum.pointAt(this.at);
      return { kind, name, point: { ...point, minutes: 1 } };
    });
  }
}

export const keyOf = ({ name, instanceGuid }: Measured): string => `${name} ${instanceGuid}`;

/**
 * Computes each instance's usage since the previous readings. During an update an instance has two containers: CPU and
 * network are summed, but memory is the larger of the two, because each has its own limit.
 * @param before the previous readings, indexed by `keyOf`
 */
export function instanceValues(
  measured: readonly Measured[],
  before: ReadonlyMap<string, UsageReading>,
): Map<string, Values> {
  const all = new Map<string, Values>();
  for (const one of measured) {
    const other = all.get(one.name);
    const perS = (counter: Counter, field: keyof Values, unit = 1): number | undefined => {
      const rate = rateOf(one, before.get(keyOf(one)), counter);
      return rate === undefined ? other?.[field] : rate / unit + (other?.[field] ?? 0);
    };
    const fuller = (other?.memoryBytes ?? -1) > (one.reading.memoryBytes ?? -1) ? other : one.reading;
    all.set(one.name, {
      cpuPercent: perS('cpuMs', 'cpuPercent', 10),
      rxBytesPerS: perS('rxBytes', 'rxBytesPerS'),
      txBytesPerS: perS('txBytes', 'txBytesPerS'),
      memoryBytes: fuller?.memoryBytes,
      memoryLimitBytes: fuller?.memoryLimitBytes,
      restarts: 0,
    });
  }
  return all;
}

type Counter = 'cpuMs' | 'rxBytes' | 'txBytes';

/** Returns the rate per second, or undefined if the counter has no usable baseline. */
function rateOf(
  { reading, startedAt }: Measured,
  before: UsageReading | undefined,
  counter: Counter,
): number | undefined {
  const [now, then] = [reading[counter], before?.[counter]];
  if (now === undefined) return undefined;
  if (before !== undefined && then !== undefined && now >= then)
    return reading.at > before.at ? (1_000 * (now - then)) / (reading.at - before.at) : undefined;
  // A new container's CPU counter starts at zero. Its network counters may be the host's, which do not.
  const ageMs = reading.at - (startedAt ?? -Infinity);
  return counter === 'cpuMs' && ageMs >= 500 && ageMs < 2 * usageEveryMs ? (1_000 * now) / ageMs : undefined;
}

export function hostValues(before: HostReading | undefined, now: HostReading): Values {
  const rates = before && hostSample(before, now);
  // The sum of the interfaces or disks falls when one of them is removed.
  const isSteady = before !== undefined && now.rxBytes >= before.rxBytes && now.txBytes >= before.txBytes;
  const isIoSteady =
    before !== undefined && now.readBytes >= before.readBytes && now.writtenBytes >= before.writtenBytes;
  return {
    cpuPercent: rates?.cpuPercent,
    ...(isSteady && { rxBytesPerS: rates?.rxBytesPerS, txBytesPerS: rates?.txBytesPerS }),
    ...(isIoSteady && rates && { ioBytesPerS: rates.diskReadBytesPerS + rates.diskWriteBytesPerS }),
    ...(now.memoryBytes > 0 && { memoryBytes: now.memoryUsedBytes, memoryLimitBytes: now.memoryBytes }),
    ...(now.diskBytes > 0 && {
      diskPercent: now.fullestDiskPercent ?? (100 * now.diskUsedBytes) / now.diskBytes,
    }),
    restarts: 0,
  };
}
