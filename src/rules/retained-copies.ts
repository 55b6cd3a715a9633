/** When a standby copy is retained as an old copy, instead of being overwritten or deleted. */
import type { DataSet, Volume } from '../model/volume.ts';

type Reason = NonNullable<DataSet['retainedFor']>;
type Copy = Omit<DataSet, 'kind'>;

/** Keeps a volume that empties regularly, such as a queue, from filling the standby host's disk. */
export const retainedMax = 3;
/** Compaction and log rotation usually remove less than this. */
const emptiedShare = { files: 0.8, bytes: 0.9 };

/** @param missingSamples the number of paths sampled from `previous` that are missing from `next` */
function isEmptied(previous: Copy, next: Copy, missingSamples: number): boolean {
  const [before, after] = [previous.bytes ?? 0, next.bytes ?? Infinity];
  if (before > 2 ** 20 && before - after >= emptiedShare.bytes * before) return true;
  if (next.fingerprint?.files === 0) return (previous.fingerprint?.files ?? before - after) > 0;

  return missingSamples >= emptiedShare.files * (previous.fingerprint?.sample.length || Infinity);
}

/** A restore, import or rollback retains the data that it replaces, so a difference is expected. */
const wasReplaced = ({ epoch, ended = {} }: Volume, previous: Copy): boolean =>
  previous.epoch !== epoch &&
  Object.entries(ended).some(
    ([kind, { outcome, at }]) =>
      !['copy', 'backup', 'move'].includes(kind) && outcome === 'done' && at >= previous.at,
  );

export const retainedCopies = ({ sets }: Volume, reason: Reason): DataSet[] =>
  sets.filter(({ retainedFor }) => retainedFor === reason);

const asRetained = (
  { gaps }: Volume,
  { baseline: _baseline, ...copy }: Copy,
  retainedFor: Reason,
): DataSet => ({
  ...copy,
  kind: 'aside',
  retainedFor,
  ...(gaps && { gaps }),
});

/** The previous standby copy as an old copy, if a sync must not discard it. */
export function retainedAfterSync(
  volume: Volume,
  previous: Copy,
  next: Copy,
  missingSamples: number,
): DataSet | undefined {
  const hasLostData = isEmptied(previous, next, missingSamples) && !wasReplaced(volume, previous);
  if (!hasLostData && previous.damage === undefined) return undefined;

  const reason = hasLostData ? 'emptied' : 'damaged';
  const others = retainedCopies(volume, reason);
  const isMuchLarger = others.every(({ bytes = 0 }) => (previous.bytes ?? 0) > 2 * bytes);
  return others.length < retainedMax || isMuchLarger ? asRetained(volume, previous, reason) : undefined;
}

/** When a damaged copy is activated, the one from the sync before it may be the only good copy left. */
export function retainedAfterTakeover(volume: Volume, activated: DataSet): DataSet[] {
  if (activated.damage === undefined) return [];

  return (volume.spares ?? []).flatMap(({ id, cellId, baseline }) =>
    baseline?.data === volume.data
      ? asRetained(volume, { id, cellId, epoch: volume.epoch, at: baseline.at }, 'takeover')
      : [],
  );
}
