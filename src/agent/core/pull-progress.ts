/** Tracks an image pull's progress from the engine's output. */

export interface PullProgress {
  /** How many layers the engine has reported so far. */
  readonly layers: number;
  readonly layersDone: number;
  readonly bytes: number;
  /** Covers only the layers whose size is known. */
  readonly bytesTotal: number;
}

export const pullBegun: PullProgress = { layers: 0, layersDone: 0, bytes: 0, bytesTotal: 0 };

export interface PullMeter {
  /** Processes one line, which may be malformed. */
  take(line: unknown): PullProgress;
  /** Whether all layers are downloaded and only extraction remains. */
  readonly isDownloaded: boolean;
  /** Whether any layer is partly downloaded. */
  readonly isReceiving: boolean;
  /**
   * Whether the last line showed progress. Docker's containerd store repeats its lines ten times a second, even when
   * stalled.
   */
  readonly hasAdvanced: boolean;
}

interface Layer {
  readonly bytes: number;
  readonly totalBytes: number;
  readonly isHere: boolean;
  readonly isDone: boolean;
}

interface Line {
  readonly status?: unknown;
  readonly id?: unknown;
  readonly progressDetail?: { readonly current?: unknown; readonly total?: unknown };
}

/** An image has at most 127 layers. The limit protects against a faulty engine. */
const layersMax = 512;
/** The statuses that refer to a layer, unlike lines such as `Pulling from library/nginx`. */
const layerStatuses: ReadonlySet<unknown> = new Set([
  'Pulling fs layer',
  'Waiting',
  'Downloading',
  'Verifying Checksum',
  'Download complete',
  'Extracting',
  'Pull complete',
  'Already exists',
]);
const doneStatuses: ReadonlySet<unknown> = new Set(['Pull complete', 'Already exists']);

export function pullMeter(): PullMeter {
  const layers = new Map<string, Layer>();
  /** The last reported byte count, keyed by layer and status. */
  const counts = new Map<string, number | undefined>();
  let hasAdvanced = false;
  return {
    get hasAdvanced() {
      return hasAdvanced;
    },
    get isReceiving() {
      return [...layers.values()].some(({ bytes, isHere }) => bytes > 0 && !isHere);
    },
    get isDownloaded() {
      return layers.size > 0 && [...layers.values()].every(({ isHere }) => isHere);
    },
    take(line) {
      const { status, id, progressDetail } = (line ?? {}) as Line;
      const isKnown = typeof id === 'string' && (layers.has(id) || layers.size < layersMax);
      if (isKnown && layerStatuses.has(status)) {
        layers.set(id, layerAfter(layers.get(id), status, progressDetail));
      }
      const [key, count] = [JSON.stringify([id, status]), bytesOf(progressDetail?.current)];
      const isUnpacking = status === 'Extracting' && this.isDownloaded;
      hasAdvanced = isUnpacking || !counts.has(key) || counts.get(key) !== count;
      if (counts.size > layersMax * layerStatuses.size) counts.clear();
      counts.set(key, count);
      return sumOf(layers);
    },
  };
}

function layerAfter(before: Layer | undefined, status: unknown, detail: Line['progressDetail']): Layer {
  const { bytes, totalBytes } = before ?? { bytes: 0, totalBytes: 0 };
  const isDone = doneStatuses.has(status);
  if (status === 'Downloading') {
    return {
      bytes: bytesOf(detail?.current) ?? bytes,
      totalBytes: bytesOf(detail?.total) ?? totalBytes,
      isHere: false,
      isDone,
    };
  }
  const isHere = isDone || status === 'Download complete' || status === 'Extracting';
  return { bytes: isHere ? totalBytes : bytes, totalBytes, isHere, isDone };
}

function sumOf(layers: ReadonlyMap<string, Layer>): PullProgress {
  const sum = { layers: layers.size, layersDone: 0, bytes: 0, bytesTotal: 0 };
  for (const { bytes, totalBytes, isDone } of layers.values()) {
    sum.bytes += bytes;
    sum.bytesTotal += totalBytes;
    if (isDone) sum.layersDone += 1;
  }
  return sum;
}

const bytesOf = (value: unknown): number | undefined =>
  typeof value === 'number' && Number.isFinite(value) && value >= 0 ? value : undefined;

/** Formats progress as `3 of 7 layers, 45 of 210 MB`. Returns undefined until the engine reports a layer. */
export function pullText({ layers, layersDone, bytes, bytesTotal }: PullProgress): string | undefined {
  if (layers === 0) return undefined;
  const counted = `${layersDone} of ${layers} ${layers === 1 ? 'layer' : 'layers'}`;
  return bytesTotal === 0 ? counted : `${counted}, ${megabytes(bytes)} of ${megabytes(bytesTotal)} MB`;
}

const megabytes = (bytes: number): number => Math.round(bytes / 1_000_000);
