/** Compares the sets on a cell's disk with the records. Nothing here deletes a set only because no record names it. */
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

/** A job needs a moment to get a set into the record after it has completed it. */
const settleMs = 60_000;

export type Stamp = Partial<
  Pick<SetLabel, 'epoch' | 'hasCounted' | 'replacedIn' | 'domain' | 'name' | 'filling' | 'writtenBy'>
>;

/** People choose data by the time in its label, so a new name, a fill or a writer must not change that. */
export const keepsAge = (stamp: Stamp): boolean =>
  Object.keys(stamp).every((key) => ['domain', 'name', 'filling', 'writtenBy'].includes(key));

/** The active copy has another name than the restored store knows. */
const isRenamed = (label: SetLabel, record: AssignedVolume): boolean =>
  record.isAsRestored === true && label.id === record.data && !isSameVolume(label, record);

/** The set has seen a later state than the record says. The store was restored, or the server's copy is old. */
function isAhead(label: SetLabel, record: AssignedVolume): boolean {
  if (label.volumeId !== record.volumeId) return false;
  const isReplaced = label.id === record.data && label.replacedIn === record.epoch;
  return isReplaced || latestEpoch(label) > record.epoch || isRenamed(label, record);
}

/** Whether the set is to be deleted. One that has counted goes only if it is as the order expects. */
export const isDiscarded = ({ discards }: AssignedVolumes, label: SetLabel): boolean =>
  discards.some(({ id, isCopy, ifEpoch = Infinity, ifNamed = volumeText(label) }) => {
    const isAsExpected = isCopy !== true && label.epoch <= ifEpoch && ifNamed === volumeText(label);
    return id === label.id && (isAsExpected || label.hasCounted !== true);
  });

/** What the label of a set must learn from the record. Undefined: nothing. */
export function stampFor(label: SetLabel, record: AssignedVolume, cellId: string): Stamp | undefined {
  if (label.volumeId !== record.volumeId || !label.isComplete || isAhead(label, record)) return undefined;
  const { domain, name } = record;
  const stamp = epochFor(label, record, cellId);
  // A job may be rewriting the label of a spare, so a new name waits for its end.
  return isSameVolume(label, record) || record.hasJob ? stamp : { ...stamp, domain, name };
}

/** The writers of a set when this one starts. Undefined: the label has it already. */
export function writersWith(
  { writtenBy: writers = [] }: SetLabel,
  writer: DiskWriter,
): DiskWriter[] | undefined {
  const textOf = ({ lrp, lrpEpoch, definition, image, restoredAt, sidecars = [] }: DiskWriter): string =>
    [lrp, lrpEpoch, definition, restoredAt, image, ...sidecars.map((one) => one.image)].join(' ');
  if (writers.some((one) => textOf(one) === textOf(writer))) return undefined;
  return [...writers.filter(({ lrp }) => lrp !== writer.lrp), writer].slice(-diskWritersMax);
}

function epochFor(label: SetLabel, record: AssignedVolume, cellId: string): Stamp | undefined {
  if (record.home === cellId && record.data === label.id) {
    const isStamped = label.epoch === record.epoch && label.hasCounted === true;
    if (record.isNew === true || isStamped) return undefined;
    return { epoch: record.epoch, hasCounted: true, replacedIn: undefined };
  }
  const isNews = label.hasCounted === true && label.replacedIn === undefined && label.epoch < record.epoch;
  return isNews ? { replacedIn: record.epoch } : undefined;
}

/**
 * Why no container may start on a volume of which this cell is the home. Undefined: the record and the disk agree, or
 * the volume is new.
 *
 * @param path of the active copy
 */
export function disagreement(
  record: AssignedVolume,
  told: AssignedVolumes,
  labels: readonly SetLabel[],
  path: string,
): string | undefined {
  const text = volumeText(record);
  const kept = labels.filter((label) => !isDiscarded(told, label));
  const ahead = kept.find((label) => isAhead(label, record));
  if (ahead !== undefined && isRenamed(ahead, record))
    return `the store was restored, but the disk knows volume ${text} as ${volumeText(ahead)}. See what to do: skep volume show ${text}`;
  if (ahead !== undefined) {
    return `the store has epoch ${record.epoch} of volume ${text}, but the disk has seen a later state (epoch ${latestEpoch(ahead)}). If the store was restored, choose the active copy: skep volume use ${text}`;
  }
  if (record.isNew === true) {
    // The label of a volume that was just renamed still has the name.
    const isNamesake = (label: SetLabel) =>
      label.hasCounted === true &&
      isSameVolume(label, record) &&
      !told.records.some(({ volumeId }) => volumeId === label.volumeId);
    if (record.startsEmpty === true || !kept.some(isNamesake)) return undefined;
    return `volume ${text} is new to the store, but the disk has data of that name. Choose the active copy: skep volume use ${text}; or to start empty: skep volume create ${text} --empty`;
  }
  const own = kept.find(({ id }) => id === record.data);
  if (own?.volumeId === record.volumeId && own.isComplete) return undefined;
  return `the data of volume ${text} is missing: ${path} is gone, or its set.json does not fit. Mount its disk, or see which other data there is: skep volume use ${text}`;
}

/** Whether a container writes to a set that has stopped counting. An older record never says so. */
export function isCutOff(mounted: MountedSet, told: AssignedVolumes): boolean {
  const record = told.records.find(({ volumeId }) => volumeId === mounted.volumeId);
  if (record?.data === mounted.setId) return false;
  const isRemoved = told.discards.some(
    ({ id, isCopy, ifEpoch = Infinity }) =>
      id === mounted.setId && isCopy !== true && mounted.epoch <= ifEpoch,
  );
  return isRemoved || (record !== undefined && record.epoch > mounted.epoch);
}

/** An incomplete set that no job will continue with. */
export function isAbandoned(label: SetLabel, { records }: AssignedVolumes): boolean {
  if (label.isComplete || label.hasCounted === true) return false;
  const record = records.find(({ volumeId }) => volumeId === label.volumeId);
  return record === undefined || !(record.hasJob || names(record, label.id));
}

const names = ({ data, sets, spares }: AssignedVolume, id: string): boolean =>
  data === id || spares.includes(id) || sets.some((set) => set.id === id);

/**
 * What an operator must hear about the disk.
 * @param now in ms since 1970
 */
export function notesOn(
  labels: readonly SetLabel[],
  told: AssignedVolumes,
  now: number,
): { readonly missing: string[]; readonly found: FoundSet[]; readonly moreFound: FoundSet[] } {
  const records = new Map(told.records.map((record) => [record.volumeId, record]));
  const complete = labels.filter((label) => label.isComplete && !isDiscarded(told, label));
  const ids = new Set(complete.map(({ id }) => id));
  const expected = told.records.flatMap(({ isNew, sets }) =>
    isNew === true ? [] : sets.map(({ id }) => id),
  );
  const isFound = (label: SetLabel): boolean => {
    const record = records.get(label.volumeId);
    if (record !== undefined && names(record, label.id)) return isAhead(label, record);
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
