/** Writes one restore point, from standby copies or from volumes that are in use. */

import type { PointPlan } from '../../../api/volumes/point-protocol.ts';
import type { Clock } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { pointLimits } from '../../../model/restore-point.ts';
import { replaceablePoints } from '../../../rules/restore-points.ts';
import type { CellVolumes } from '../cell-volumes.ts';
import { fingerprintListing, requireComplete } from '../check-copy.ts';
import { mismatchOf } from '../core/fingerprinter.ts';
import { tickMs, totalsOf } from '../core/listing.ts';
import type { LocalCopy } from '../directories.ts';
import { pidsOf } from '../pauses.ts';
import type { Capture, StoredVolume } from './ports.ts';
import type { PointStore } from './store.ts';

export interface Making {
  readonly volumes: Pick<CellVolumes, 'folders' | 'canSnapshot' | 'dataPath' | 'whilePaused'>;
  readonly store: PointStore;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly id: string;
  readonly plan: PointPlan;
  /** The point or draft whose unchanged files the new point may share. */
  readonly baseId: string | undefined;
}

interface Written {
  readonly at: number;
  readonly pausedMs: number;
  readonly volumes: StoredVolume[];
}

type Source = PointPlan['volumes'][number];

/** The point exists only once its label is on disk. Returns how long containers were paused. */
export async function makePoint(making: Making): Promise<number> {
  const { store, clock, signal, id, plan } = making;
  const { pauseLimitMs, application, revision, services } = plan;
  const { at, pausedMs, volumes } = await (pauseLimitMs === undefined
    ? copyStandby(making)
    : copyLive(making, pauseLimitMs));

  await store.directories.flush(id, signal);
  const madeAt = clock.now() + tickMs;
  await store.directories.writeLabel({ id, application, at, revision, services, volumes, madeAt });
  return pausedMs;
}

/** Takes no lock, so it delays no sync or failover. It fails if either uses the copies meanwhile. */
async function copyStandby(making: Making): Promise<Written> {
  const { volumes, store, signal, id: pointId, plan, baseId } = making;
  const { folders } = volumes;

  const parts: { source: Source; capture: Capture }[] = [];
  for (const source of plan.volumes) {
    const from = { path: folders.pathOf(source.setId), setFolder: `${folders.root}/${source.setId}` };
    const options = { isClone: await volumes.canSnapshot(source.setId), baseId, signal };
    const capture = await store.directories.capture(from, { pointId, volumeId: source.id }, options);
    await requireAsSynced(making, source, capture);
    parts.push({ source, capture });
  }
  await requireRoom(
    making,
    parts.map(({ capture }) => capture.neededBytes),
  );

  const stored: StoredVolume[] = [];
  for (const { source, capture } of parts) {
    const { fingerprint } = await fingerprintListing(making, await capture.write());
    await requireAsSynced(making, source, capture);
    const mismatch = source.fingerprint && mismatchOf(fingerprint, source.fingerprint);
    if (mismatch !== undefined)
      throw new SkepError(
        'ResourceConflict',
        `the copy of ${source.name} differs from its sync: ${mismatch}`,
      );
    stored.push({ ...factsOf(source), fingerprint, proof: capture.proof, addedBytes: capture.neededBytes });
  }
  return { at: plan.at, pausedMs: 0, volumes: stored };
}

/** A sync renames a copy before it writes to it, and a failover marks it as active. */
async function requireAsSynced({ volumes }: Making, { id, name, setId }: Source, { changedAt }: Capture) {
  const label = await requireComplete(volumes.folders, { volumeId: id, setId });
  if (label.hasCounted === true || changedAt > label.at)
    throw new SkepError('ResourceConflict', `the standby copy of ${name} has changed since its sync`);
}

/** Copies all volumes in one pause, as a backup does. */
async function copyLive(making: Making, limitMs: number): Promise<Written> {
  const { volumes, store, signal, id: pointId, plan } = making;

  const parts: { source: Source; path: string; isClone: boolean }[] = [];
  for (const source of plan.volumes) {
    const path = await volumes.dataPath({ ...source, data: source.setId });
    parts.push({ source, path, isClone: await volumes.canSnapshot(source.setId) });
  }
  const addedBy = ({ source, isClone }: (typeof parts)[number]) => (isClone ? 0 : source.bytes);
  await requireRoom(making, parts.map(addedBy));

  const copies: LocalCopy[] = [];
  for (const { source, path, isClone } of parts)
    copies.push(await store.directories.captureLive(path, { pointId, volumeId: source.id }, isClone));
  for (const copy of copies) await copy.catchUp(signal);

  const ids = plan.volumes.map(({ id }) => id).sort();
  const { at, pausedMs } = await volumes.whilePaused(ids, { limitMs, signal }, async (within, containers) => {
    for (const copy of copies) await copy.finish(pidsOf(containers), within);
  });

  const stored: StoredVolume[] = [];
  for (const part of parts) {
    const { source } = part;
    // Throws if another copy has become active meanwhile.
    await volumes.dataPath({ ...source, data: source.setId });
    const listing = await store.directories.scan({ pointId, volumeId: source.id }, signal);
    const { fingerprint } = await fingerprintListing(making, listing);
    stored.push({
      ...factsOf(source),
      bytes: totalsOf(listing).diskBytes,
      fingerprint,
      addedBytes: addedBy(part),
    });
  }
  return { at, pausedMs, volumes: stored };
}

const factsOf = ({ id, name, bytes, hostnames }: Source) => ({ id, name, bytes, hostnames });

async function requireRoom({ store, plan }: Making, sizes: readonly number[]): Promise<void> {
  const { freePercent } = pointLimits;
  const neededBytes = sizes.reduce((sum, bytes) => sum + bytes, 0);
  if (await store.evict(replaceablePoints(await store.list(), plan), neededBytes, freePercent)) return;

  throw new SkepError('InsufficientResources', `it would leave less than ${freePercent}% of the disk free`);
}
