/**
 * The metrics history format: one file per series and day, with one fixed-size row per minute. A row holds the minute
 * since 1970, the values as 32-bit floats (NaN if not measured) and a checksum, all little-endian.
 */
import { type Measure, minuteMs, type Point, type SeriesKind } from '../../../api/metrics/history-shapes.ts';

export const dayMs = 86_400_000;

export interface Row {
  readonly kind: SeriesKind;
  readonly name: string;
  readonly point: Point;
}

const ofInstance = [
  'cpuPercent',
  'memoryBytes',
  'memoryLimitBytes',
  'rxBytesPerS',
  'txBytesPerS',
  'restarts',
] as const;

/** An `io` file has the disk I/O for the rows of the `host` file with the same name. */
type FileKind = SeriesKind | 'io';

/** Old files must stay readable, so adding a metric requires a new file kind. */
const columns: Readonly<Record<FileKind, readonly Measure[]>> = {
  instance: ofInstance,
  host: [...ofInstance, 'diskPercent'],
  io: ['ioBytesPerS'],
  volume: ['sizeBytes'],
  route: ['requests', 'errors', 'latencyMs'],
};

export const rowBytes = (kind: FileKind): number => 8 + 4 * columns[kind].length;

export function encodeRow({ kind, point }: { readonly kind: FileKind; readonly point: Point }): Uint8Array {
  const size = rowBytes(kind);
  const view = new DataView(new ArrayBuffer(size));
  view.setUint32(0, point.at / minuteMs, true);
  for (const [place, measure] of columns[kind].entries())
    view.setFloat32(4 + 4 * place, point[measure] ?? Number.NaN, true);
  view.setUint32(size - 4, checksum(view, 0, size - 4), true);
  return new Uint8Array(view.buffer);
}

/** A power failure or full disk can leave a partial row mid-file, so this scans ahead to the next valid row. */
export function decodeRows(kind: FileKind, bytes: Uint8Array, take: (point: Point) => void): void {
  const [size, measures] = [rowBytes(kind), columns[kind]];
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = 0; at + size <= bytes.length; ) {
    if (view.getUint32(at + size - 4, true) !== checksum(view, at, at + size - 4)) {
      at += 1;
      continue;
    }
    const point: { -readonly [K in keyof Point]: Point[K] } = {
      at: view.getUint32(at, true) * minuteMs,
      minutes: 1,
    };
    let from = at;
    for (const measure of measures) {
      from += 4;
      const value = view.getFloat32(from, true);
      if (Number.isFinite(value)) point[measure] = value;
    }
    take(point);
    at += size;
  }
}

/** Hashes word by word, because calling zlib's CRC for each row would dominate the run time. */
function checksum(view: DataView, from: number, to: number): number {
  let hash = 0x811c9dc5;
  for (let at = from; at < to; at += 4) {
    hash = Math.imul(hash ^ view.getUint32(at, true), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash >>> 0;
}

/** Returns the directory name for the UTC day that contains `at`. */
export const dayOf = (at: number): string => new Date(at).toISOString().slice(0, 10);

/** Returns NaN if `day` is not a day directory name. */
export const startOf = (day: string): number =>
  /^\d{4}-\d\d-\d\d$/.test(day) ? Date.parse(`${day}T00:00:00Z`) : Number.NaN;

/** Returns the path within a day directory, such as `instance.web%2F0`. Long names are split across subdirectories. */
export function pathOf(kind: FileKind, name: string): string {
  const escaped = `${kind}.${encodeURIComponent(name.toWellFormed())}`;
  return escaped.replace(/.{200}(?=.)/g, '$&+/+');
}

/** Returns the series name, or undefined for a file of another kind or an unrelated file. */
export function nameOf(kind: FileKind, path: string): string | undefined {
  if (!path.startsWith(`${kind}.`)) return undefined;
  try {
    return decodeURIComponent(path.replaceAll('+/+', '').slice(kind.length + 1));
  } catch {
    return undefined;
  }
}
