/**
 * Compares the volume copies on a cell's disk with the records. A copy is never deleted just because no record
 * references it.
 */
import {
  type AssignedVolume,
  type AssignedVolumes,
  type DiskWriter,
  diskWritersMax,
} from '../../../api/volumes/volume-protocol.ts';
import { type FoundSet, foundSetsMax, latestEpoch, volumeNotesMax } from '../../../model/volume-disk.ts';
import { isSameVolume, volumeText } from '../../../model/volume-use.ts';
import type { MountedSet } from '../../core/container.ts';
import type { SetLabel } from './set-label.ts';

/** Grace period for a job to add a completed copy to the record. */
const settleMs = 60_000;

export type Stamp = Partial<
  Pick<
    SetLabel,
    | 'epoch'
    | 'hasCounted'
    | 'replacedIn'
    | 'domain'
    | 'name'
    | 'filling'
    | 'writtenBy'
    | 'isSealed'
    | 'importedFrom'
    | 'directoryId'
    | 'isAltered'
    | 'isComposeOwned'
    | 'isUpgrading'
  >
>;

/** Whether a label update preserves the timestamp, which users rely on to choose between copies. */
export const keepsAge = (stamp: Stamp): boolean =>
  Object.keys(stamp).every((key) =>
    ['domain', 'name', 'filling', 'writtenBy', 'isComposeOwned', 'isUpgrading'].includes(key),
  );

/** Whether the active copy's volume name differs from the one in the restored store. */
const isRenamed = (label: SetLabel, record: AssignedVolume): boolean =>
  record.isAsRestored === true && label.id === record.data && !isSameVolume(label, record);

/** Whether the copy is newer than the record, because the store was restored or the server's replica is stale. */
function isAhead(label: SetLabel, record: AssignedVolume): boolean {
  if (label.volumeId !== record.volumeId) return false;
  const isReplaced = label.id === record.data && label.replacedIn === record.epoch;
  return isReplaced || latestEpoch(label) > record.epoch || isRenamed(label, record);
}

/**
 * Whether the copy should be deleted. One that was ever active must also meet the conditions of the discard request.
 */
export const isDiscarded = ({ discards }: AssignedVolumes, label: SetLabel): boolean =>
  discards.some(({ id, isCopy, ifEpoch = Infinity, ifNamed = volumeText(label) }) => {
    const isAsExpected = isCopy !== true && label.epoch <= ifEpoch && ifNamed === volumeText(label);
    return id === label.id && (isAsExpected || !(label.hasCounted || label.isAltered));
  });

/** Returns the update that brings a label in line with the record, or undefined if none is needed. */
export function stampFor(label: SetLabel, record: AssignedVolume, cellId: string): Stamp | undefined {
  if (label.volumeId !== record.volumeId || !label.isComplete || isAhead(label, record)) return undefined;
  const { domain, name, isComposeOwned } = record;
  const epoch = epochStamp(label, record, cellId);
  // A storage pool is set up without the servers, and reads the owner from the label.
  const stamp =
    label.docker && label.isComposeOwned !== isComposeOwned ? { ...epoch, isComposeOwned } : epoch;
  // A job may be rewriting a spare's label, so defer the rename until it finishes.
  return isSameVolume(label, record) || record.hasJob ? stamp : { ...stamp, domain, name };
}

/** Returns the copy's writers with this one added, or undefined if the label already lists it. */
export function writersWith(
  { writtenBy: writers = [] }: SetLabel,
  writer: DiskWriter,
): DiskWriter[] | undefined {
  const textOf = ({ lrp, lrpEpoch, definition, image, restoredAt, sidecars = [] }: DiskWriter): string =>
    [lrp, lrpEpoch, definition, restoredAt, image, ...sidecars.map((sidecar) => sidecar.image)].join(' ');
  if (writers.some((other) => textOf(other) === textOf(writer))) return undefined;
  return [...writers.filter(({ lrp }) => lrp !== writer.lrp), writer].slice(-diskWritersMax);
}

/** Returns the label update for a copy that has become active or been replaced, or undefined if it is up to date. */
function epochStamp(label: SetLabel, record: AssignedVolume, cellId: string): Stamp | undefined {
  const isActive = record.home === cellId && record.data === label.id;
  if (isActive) {
    const isStamped = label.epoch === record.epoch && label.hasCounted === true;
    if (record.isNew === true || isStamped) return undefined;
    return { epoch: record.epoch, hasCounted: true, replacedIn: undefined };
  }

  const claimsToBeActive = label.hasCounted === true && label.replacedIn === undefined;
  return claimsToBeActive && label.epoch < record.epoch ? { replacedIn: record.epoch } : undefined;
}

/**
 * Explains why containers cannot start on a volume stored on this cell. Returns undefined if the record matches the
 * disk, or the volume is new.
 * @param path the directory of the active copy
 */
export function disagreement(
  record: AssignedVolume,
  assigned: AssignedVolumes,
  labels: readonly SetLabel[],
  path: string,
): string | undefined {
  const text = volumeText(record);
  const kept = labels.filter((label) => !isDiscarded(assigned, label));

  const ahead = kept.find((label) => isAhead(label, record));
  if (ahead !== undefined) return aheadText(ahead, record);

  if (record.isNew === true) {
    const hidesData = kept.some((label) => isEarlierDataOfName(label, record, assigned));
    if (record.startsEmpty === true || !hidesData) return undefined;
    return `volume ${text} is not in the cluster state, but a volume with that name already exists on disk. To use that data, run 'skep volume use ${text}'. To start with an empty volume: skep volume add ${text} --empty`;
  }

  const active = kept.find(({ id }) => id === record.data);
  if (active?.volumeId === record.volumeId && active.isComplete) return undefined;
  return `data for volume ${text} is missing: ${path} does not exist, or its set.json does not match. Mount the disk, or list other copies: skep volume use ${text}`;
}

function aheadText(label: SetLabel, record: AssignedVolume): string {
  const text = volumeText(record);
  return isRenamed(label, record)
    ? `the cluster state was restored, but volume ${text} is named ${volumeText(label)} on disk. For options, run: skep volume show ${text}`
    : `the cluster state has volume ${text} at epoch ${record.epoch}, but the data on disk is newer (epoch ${latestEpoch(label)}). If you restored the cluster state, choose the active copy: skep volume use ${text}`;
}

/**
 * Whether this was the active copy of a same-named volume that has no record. The name alone is not enough, because a
 * just-renamed volume's label still has the old name.
 */
const isEarlierDataOfName = (
  label: SetLabel,
  record: AssignedVolume,
  { records }: AssignedVolumes,
): boolean =>
  label.hasCounted === true &&
  isSameVolume(label, record) &&
  !records.some(({ volumeId }) => volumeId === label.volumeId);

/** Whether a container mounts a copy that is no longer active. A stale record never triggers this. */
export function isCutOff(mounted: MountedSet, assigned: AssignedVolumes): boolean {
  const record = assigned.records.find(({ volumeId }) => volumeId === mounted.volumeId);
  if (record?.data === mounted.setId) return false;
  const isRemoved = assigned.discards.some(
    ({ id, isCopy, ifEpoch = Infinity }) =>
      id === mounted.setId && isCopy !== true && mounted.epoch <= ifEpoch,
  );
  return isRemoved || (record !== undefined && record.epoch > mounted.epoch);
}

/** Whether the copy is incomplete and no job will resume it. */
export function isAbandoned(label: SetLabel, { records }: AssignedVolumes): boolean {
  if (label.isComplete || label.hasCounted === true) return false;
  const record = records.find(({ volumeId }) => volumeId === label.volumeId);
  return record === undefined || !(record.hasJob || namesSet(record, label.id));
}

const namesSet = ({ data, sets, spares }: AssignedVolume, id: string): boolean =>
  data === id || spares.includes(id) || sets.some((set) => set.id === id);

/**
 * Lists recorded copies that are missing from disk, and copies on disk that the records do not account for.
 * @param now in ms since 1970
 */
export function notesOn(
  labels: readonly SetLabel[],
  assigned: AssignedVolumes,
  now: number,
): { readonly missing: string[]; readonly found: FoundSet[]; readonly moreFound: FoundSet[] } {
  const records = new Map(assigned.records.map((record) => [record.volumeId, record]));
  const complete = labels.filter((label) => label.isComplete && !isDiscarded(assigned, label));
  const ids = new Set(complete.map(({ id }) => id));
  const expected = assigned.records.flatMap(({ isNew, sets }) =>
    isNew === true ? [] : sets.map(({ id }) => id),
  );

  const isFound = (label: SetLabel): boolean => {
    const record = records.get(label.volumeId);
    if (record !== undefined && namesSet(record, label.id)) return isAhead(label, record);
    return label.hasCounted === true || Math.abs(now - label.at) > settleMs;
  };
  const found = complete
    .filter(isFound)
    .sort((a, b) => Number(b.hasCounted ?? false) - Number(a.hasCounted ?? false) || (a.id < b.id ? -1 : 1))
    .map(({ isComplete: _always, writtenBy: _writers, ...set }) => set);

  return {
    missing: expected.filter((id) => !ids.has(id)).slice(0, volumeNotesMax),
    found: found.slice(0, volumeNotesMax),
    moreFound: found.slice(volumeNotesMax, foundSetsMax),
  };
}
