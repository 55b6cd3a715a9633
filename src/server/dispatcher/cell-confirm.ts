/**
 * Tells a cell which of its unassigned containers to keep. The cell stops any that the response omits, so uncertain
 * ones are always included. After a restore, that covers unknown containers too (see model/restored.ts).
 */

import type { CellRequestParams, CellRequestResult } from '../../api/cells/cell-protocol.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { type DesiredLrp, definitionOf, isDefinitionOf } from '../../model/desired-lrp.ts';
import { type CellId, instanceName } from '../../model/ids.ts';
import { isReplaced, isStray, type Restored, replacedMs, type Strays } from '../../model/restored.ts';
import type { Task } from '../../model/task.ts';
import type { StoredRecord } from '../../store/bbs.ts';
import { encode } from '../../store/core/codec.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import { type ActualSlot, actualKey, desiredKey, straysKey, taskKey } from '../../store/core/keys.ts';
import type { CellLine } from '../cell-events.ts';
import { type CellContext, eventPuts, type Slot, slotOf } from '../cell-report.ts';
import { lastCopies } from '../images/holders.ts';
import { namedImages } from '../images/named.ts';
import { waitsForStray } from '../volumes/later-writers.ts';

const slots: readonly ActualSlot[] = ['ordinary', 'suspect', 'evacuating'];

type Asked = CellRequestParams<'confirm'>;
type InstanceRef = Asked['instances'][number];

/**
 * Checks the requested records with a quorum read. Unreadable records are treated as assigned, and so are unknown
 * containers for a while after a restore.
 */
export async function confirmClaims(
  context: CellContext,
  asked: Asked,
): Promise<CellRequestResult<'confirm'>> {
  if (asked.images !== undefined) {
    return { instances: [], tasks: [], ...(await confirmImages(context, asked.images)) };
  }
  const { bbs, replica, clock, cellId, signal } = context;
  const { instances, tasks } = asked;
  const restored = replica.state.restored?.value;
  const keepsStrays = restored !== undefined && clock.now() < restored.keepUntil;
  const keys = [
    ...instances.flatMap((i) => slots.map((slot) => actualKey(i.guid, i.index, slot))),
    ...tasks.map((task) => taskKey(task.guid)),
    ...(keepsStrays ? [straysKey(cellId)] : []),
  ];
  const wanted = asked.kept && {
    kept: await withLrp(context, asked.kept, keepsStrays),
    ...(!keepsStrays && (await replacedOf(context, asked.kept))),
  };
  if (keys.length === 0) return { instances: [], tasks: [], ...wanted };
  const { records } = await bbs.read(keys, { signal });
  const slotsOf = (ref: InstanceRef) => {
    const first = instances.indexOf(ref) * slots.length;
    return records.slice(first, first + slots.length);
  };
  const taskRecords = records.slice(instances.length * slots.length);
  const claimed = instances.filter((ref) =>
    slotsOf(ref).some((record) => holds(context, ref.instanceGuid, record)),
  );
  const claimedTasks = tasks.filter((ref, i) =>
    ownsTask(context, ref.attempt, slotOf('task', taskRecords[i])),
  );
  const unclaimed = {
    instances: instances.filter((ref) => !claimed.includes(ref)),
    tasks: tasks.filter((ref) => !claimedTasks.includes(ref)),
    epoch: asked.epoch,
  };
  const kept = keepsStrays
    ? await keepStrays(context, restored, unclaimed, records.at(-1), (ref) => slotsOf(ref)[0])
    : { instances: [], tasks: [] };
  return {
    instances: [...claimed, ...kept.instances].map((ref) => ref.instanceGuid),
    tasks: [...claimedTasks, ...kept.tasks].map((ref) => ref.guid),
    ...wanted,
  };
}

/** Returns undefined while this server's list of LRPs may be incomplete, so that the cell removes no images. */
async function confirmImages(context: CellContext, asked: readonly string[]) {
  const { cellId, signal } = context;
  const named = await namedImages(context, asked, signal);
  if (named === undefined) return undefined;
  const { needed, older } = named;
  return { images: [...needed, ...(await lastCopies(context, cellId, older, signal))], olderImages: older };
}

/**
 * Returns the instance guids of crashed containers whose LRP still exists. The replica may lag, so missing LRPs are
 * rechecked with a quorum read.
 */
async function withLrp(
  { bbs, replica, signal }: CellContext,
  kept: NonNullable<Asked['kept']>,
  keepsStrays: boolean,
): Promise<string[]> {
  const { desired, strayEnds } = replica.state;
  const isOf = (lrp: DesiredLrp | undefined, definition: string | undefined): boolean =>
    lrp !== undefined && lrp.removedAt === undefined && isDefinitionOf(lrp, definition);
  const doubted = kept.filter(({ guid, definition }) => !isOf(desired.get(guid)?.value, definition));
  const keys = [...new Set(doubted.map(({ guid }) => desiredKey(guid)))];
  const { records } = keys.length === 0 ? { records: [] } : await bbs.read(keys, { signal });
  const gone = doubted.filter(({ guid, definition }) => {
    // The restored state may predate the LRP.
    if (keepsStrays && !strayEnds.has(guid)) return false;
    const slot = slotOf('desired', records[keys.indexOf(desiredKey(guid))]);
    return slot !== 'corrupt' && !isOf(slot?.value, definition);
  });
  return kept.filter((ref) => !gone.includes(ref)).map(({ instanceGuid }) => instanceGuid);
}

/** Finds the exited containers whose files no instance is waiting for. A stale replica could show their predecessor. */
async function replacedOf({ bbs, replica, signal }: CellContext, kept: NonNullable<Asked['kept']>) {
  const replaces = (lrp: ActualLrp | undefined, { instanceGuid }: InstanceRef): lrp is ActualLrp =>
    lrp?.state === 'RUNNING' && lrp.retire === undefined && lrp.instanceGuid !== instanceGuid;
  const likely = kept.filter(
    (ref) =>
      ref.hasFiles === true &&
      replaces(replica.state.actual.get(ref.guid)?.get(ref.index)?.ordinary?.value, ref),
  );
  if (likely.length === 0) return {};

  const keys = [...new Set(likely.map(({ guid, index }) => actualKey(guid, index)))];
  const { records } = await bbs.read(keys, { signal });
  const replaced = likely.flatMap((ref) => {
    const slot = slotOf('actual', records[keys.indexOf(actualKey(ref.guid, ref.index))]);
    const lrp = slot === 'corrupt' ? undefined : slot?.value;
    if (!replaces(lrp, ref)) return [];
    return {
      instanceGuid: ref.instanceGuid,
      isOutdated: !ref.definition?.endsWith(`/${lrp.definition ?? 1}`),
    };
  });
  return { replaced };
}

/**
 * Returns the containers that may keep running without a record. The decision is stored before it is sent to the cell.
 * @param record the previous decision
 * @param ordinaryOf returns the ordinary record at an instance's index
 */
async function keepStrays(
  context: CellContext,
  restored: Restored,
  { instances, tasks, epoch }: Asked,
  record: StoredRecord | undefined,
  ordinaryOf: (ref: InstanceRef) => StoredRecord | undefined,
): Promise<Pick<Asked, 'instances' | 'tasks'>> {
  const { clock, cellId } = context;
  const slot: Slot<Strays> = slotOf('strays', record);
  const before = slot === 'corrupt' || slot?.value.epoch !== restored.at ? undefined : slot.value;
  const isIn = (unique: string, startedAt: number | undefined): boolean =>
    isStray(unique, restored, before, startedAt, clock.now());
  const strays = instances.filter((ref) => isIn(ref.instanceGuid, ref.startedAt));
  const endings = new Map(strays.map((ref) => [ref, whyEnds(context, ref, before, ordinaryOf(ref))]));
  const kept = {
    instances: strays.filter((ref) => endings.get(ref) === undefined),
    tasks: tasks.filter((ref) => ref.hasEnded !== true && isIn(ref.attempt, ref.startedAt)),
  };
  const isAll = epoch === restored.at;
  // Without `epoch`, the cell's list may be partial. Keep the previous decision, or else carry over the containers
  // known to the restored state.
  if (!isAll && before !== undefined && before.known === undefined) return kept;
  const after: Strays = {
    v: 1,
    cellId,
    epoch: restored.at,
    ...(isAll ? { saidAt: before?.saidAt ?? clock.now() } : { known: before?.known ?? [] }),
    // If the cell sent its full list, containers that must stop stay listed until they have stopped.
    instances: (isAll ? strays : kept.instances).map((ref) => ({
      guid: ref.guid,
      index: ref.index,
      instanceGuid: ref.instanceGuid,
      ...(endings.get(ref) === undefined ? {} : { isEnding: true }),
    })),
    tasks: kept.tasks.map(({ guid, attempt }) => ({ guid, attempt })),
  };
  if (before !== undefined && encode('strays', before) === encode('strays', after)) return kept;
  const key = straysKey(cellId);
  const decision = {
    compare: [{ key, revision: record?.revision ?? 0 }],
    puts: [{ key, value: encode('strays', after) }],
  };
  const lines = [...keptLines(restored, before, kept), ...endedLines(endings, before, cellId)];
  const told = lines.flatMap((line) => eventPuts(context, line)).map((put) => ({ compare: [], puts: [put] }));
  const [outcome] = await context.bbs.commit([decision, ...told], { signal: context.signal });
  if (outcome?.committed === true) return kept;
  throw new SkepError(
    'ResourceConflict',
    `the containers on host ${cellId} were just reconciled by another server`,
    {
      hint: 'try again',
    },
  );
}

/** Returns the reason an unknown container must stop, or undefined if it may keep running. */
function whyEnds(
  context: CellContext,
  ref: InstanceRef,
  before: Strays | undefined,
  ordinary: StoredRecord | undefined,
): string | undefined {
  if (context.replica.state.strayEnds.has(ref.guid)) return 'its service was removed';
  const slot: Slot<ActualLrp> = slotOf('actual', ordinary);
  const isHere = slot !== 'corrupt' && slot?.value.cellId === context.cellId;
  if (isHere && waitsForStray(context.replica.state, slot.value, ref.definition, context.clock.now()))
    return 'its replacement is waiting for its volume';
  const isEnding = before?.instances.some((one) => one.isEnding && one.instanceGuid === ref.instanceGuid);
  if (isEnding !== true && !isSurplus(context, ref, ordinary)) return undefined;
  return `its replacement has been running for ${replacedMs / 60_000} minutes`;
}

const orUntilReplaced = `, or until a replacement with the same configuration has been running for ${replacedMs / 60_000} minutes`;

/** Returns one event per newly kept container, so repeated requests add no duplicates. */
function keptLines(
  { keepUntil }: Restored,
  before: Strays | undefined,
  { instances, tasks }: Pick<Asked, 'instances' | 'tasks'>,
): CellLine[] {
  const told = new Set([
    ...(before?.instances ?? []).map(({ instanceGuid }) => instanceGuid as string),
    ...(before?.tasks ?? []).map(({ attempt }) => attempt),
  ]);
  const line = (subject: string, orUntil: string): CellLine => {
    const message = `this container is newer than the restored cluster state. It will keep running until ${new Date(keepUntil).toISOString()}${orUntil}`;
    return { type: 'instance.kept', subject, message };
  };
  return [
    ...instances
      .filter(({ instanceGuid }) => !told.has(instanceGuid))
      .map(({ guid, index, definition }) =>
        line(
          instanceName(guid, index),
          `, until you run 'skep rm ${guid}'${definition === undefined ? '' : orUntilReplaced}`,
        ),
      ),
    ...tasks.filter(({ attempt }) => !told.has(attempt)).map(({ guid }) => line(guid, '')),
  ];
}

function endedLines(
  endings: ReadonlyMap<InstanceRef, string | undefined>,
  before: Strays | undefined,
  cellId: CellId,
): CellLine[] {
  const told = new Set(
    before?.instances.flatMap((one) => (one.isEnding === true ? [one.instanceGuid] : [])) ?? [],
  );
  return [...endings].flatMap(([{ guid, index, instanceGuid }, why]) => {
    if (why === undefined || told.has(instanceGuid)) return [];
    const message = `stopping unknown container ${instanceGuid} on ${cellId}: ${why}`;
    return [{ type: 'instance.retired', subject: instanceName(guid, index), message }];
  });
}

/** @param ordinary the ordinary record at the container's index */
function isSurplus(
  { replica, clock }: CellContext,
  ref: InstanceRef,
  ordinary: StoredRecord | undefined,
): boolean {
  const { restored, desired, cells, strays } = replica.state;
  const lrp = desired.get(ref.guid)?.value;
  const slot: Slot<ActualLrp> = slotOf('actual', ordinary);
  if (restored === undefined || lrp === undefined || slot === undefined || slot === 'corrupt') return false;
  const { cellId, updatedAt } = slot.value;
  const said = cellId === undefined ? undefined : strays.get(cellId)?.value;
  // The restore record is written last, so any later revision comes from the live cluster. A record unchanged since the
  // restore is trusted once its cell has listed all its containers, because the cell would have reported an exit.
  const vouchedAt =
    slot.revision > restored.revision
      ? updatedAt
      : said?.epoch === restored.value.at
        ? said.saidAt
        : undefined;
  const isCellPresent = cellId !== undefined && cells.has(cellId);
  // An update may have changed the LRP's definition since the instance started.
  const definition = definitionOf(lrpOf(replica.state, slot.value) ?? lrp);
  const isOnEveryCell = lrp.everyCell === true && !lrp.placement.sticky;
  const index = { record: slot.value, vouchedAt, isCellPresent, isOnEveryCell, definition };
  return isReplaced(ref.definition, index, clock.now());
}

function holds(context: CellContext, instanceGuid: string, record: StoredRecord | undefined): boolean {
  const slot: Slot<ActualLrp> = slotOf('actual', record);
  if (slot === undefined || slot === 'corrupt') return slot === 'corrupt';
  return slot.value.instanceGuid === instanceGuid && slot.value.cellId === context.cellId;
}

function ownsTask(context: CellContext, attempt: string, slot: Slot<Task>): boolean {
  if (slot === undefined || slot === 'corrupt') return slot === 'corrupt';
  const { state, cellId } = slot.value;
  return state === 'RUNNING' && cellId === context.cellId && slot.value.attempt === attempt;
}
