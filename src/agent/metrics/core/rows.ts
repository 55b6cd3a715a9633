/**
 * The files of the history: one for each series and day, with one row of fixed size for each minute. A row has the
 * minute since 1970, its measures as 32-bit floats (NaN: not measured), and a checksum. All are little-endian.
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

/** Old files must stay readable, so other measures need another kind. */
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

/** A power cut or a full disk may leave a part of a row, and later rows follow it. So this searches for the next whole one. */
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

/** Mixes word by word, because a call of zlib's CRC for each row would take longer than all the rest. */
function checksum(view: DataView, from: number, to: number): number {
  let hash = 0x811c9dc5;
  for (let at = from; at < to; at += 4) {
    hash = Math.imul(hash ^ view.getUint32(at, true), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash >>> 0;
}

/** The directory of a day, by UTC. */
export const dayOf = (at: number): string => new Date(at).toISOString().slice(0, 10);

/** NaN when it is no directory of a day. */
export const startOf = (day: string): number =>
  /^\d{4}-\d\d-\d\d$/.test(day) ? Date.parse(`${day}T00:00:00Z`) : Number.NaN;

/** The path below the directory of a day, such as `instance.web%2F0`. A name that is too long for a file continues below it. */
export function pathOf(kind: FileKind, name: string): string {
  const escaped = `${kind}.${encodeURIComponent(name.toWellFormed())}`;
  return escaped.replace(/.{200}(?=.)/g, '$&+/+');
}

/** Undefined for a file of another kind, or of somebody else. */
export function nameOf(kind: FileKind, path: string): string | undefined {
  if (!path.startsWith(`${kind}.`)) return undefined;
  try {
    return decodeURIComponent(path.replaceAll('+/+', '').slice(kind.length + 1));
  } catch {
    return undefined;
  }
}
