/**
 * Computes a cell's assignments from the records, and the changes to send it. If a record is unreadable, the cell keeps
 * the last definition that it was sent.
 */

import type { AssignmentItem } from '../../api/cells/assignment-item.ts';
import { isSameHostname } from '../../api/cells/cell-protocol.ts';
import type { AssignedVolumes } from '../../api/volumes/volume-protocol.ts';
import { definitionOf } from '../../model/desired-lrp.ts';
import type { CellId, TaskGuid } from '../../model/ids.ts';
import { hasMounts } from '../../model/volume-use.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import { parseKey, strayEndKey, taskKey } from '../../store/core/keys.ts';
import { secretsStamp } from '../../store/core/secrets.ts';
import type { ActualRef, ClusterState } from '../../store/core/state.ts';
import { directoryGrantsFor } from '../access/core/directory-grants.ts';
import { dependencyDepthOf } from '../applications/dependencies.ts';
import { awaitedPortsOf } from '../networking/core/client-ports.ts';
import { volumesFor } from '../volumes/cell-view.ts';
import { hostnameFor } from '../volumes/core/hostnames.ts';
import { runOrderFor } from '../workloads/earlier-runs.ts';
import { mustAskFirst } from '../workloads/missed-starts.ts';
import { type AssignmentDifference, diffAssignments, type SentAssignments } from './core/assignments.ts';

/** Tracks what this server has sent to one cell. */
export class AssignmentTracker {
  readonly #cellId: CellId;
  #items = new Map<string, AssignmentItem>();
  #idByKey = new Map<string, string>();
  /** A record was unreadable when the last message was sent. */
  #sawCorrupt = false;
  #volumes = JSON.stringify({ records: [], discards: [] });

  constructor(cellId: CellId) {
    this.#cellId = cellId;
  }

  /** Compares all assignments of the cell. */
  tellAll(state: ClusterState): AssignmentDifference {
    const wanted = assignmentsOf(state, this.#cellId, this.#items);
    const difference = diffAssignments(this.#items, wanted);
    this.#items = wanted;
    this.#sawCorrupt = state.corrupt.size > 0;
    this.#idByKey = new Map([...wanted.values()].map(({ key, id }) => [key, id]));
    return difference;
  }

  /** The volumes of the cell, if they have changed. Call it after the assignments. */
  tellVolumes(state: ClusterState): AssignedVolumes | undefined {
    const directoryGrants = directoryGrantsFor(state, this.#items.values());
    const volumes = { ...volumesFor(state, this.#cellId, this.#items.values()), directoryGrants };
    const before = this.#volumes;
    this.#volumes = JSON.stringify(volumes);
    return this.#volumes === before ? undefined : volumes;
  }

  /** Whether these records contain more than the cell itself reported, and so must be sent immediately. */
  isNews(state: ClusterState, keys: Iterable<string>): boolean {
    if (state.corrupt.size > 0 || this.#sawCorrupt) return true;
    for (const key of keys) if (!this.#isEcho(state, key)) return true;
    return false;
  }

  #isEcho(state: ClusterState, key: string): boolean {
    const told = this.#items.get(this.#idByKey.get(key) ?? '');
    const after = state.claimsByCell.get(this.#cellId)?.get(key)?.record.value;
    if (told === undefined || after === undefined || !('lrp' in told)) return false;
    const { actual: before, desired } = told.lrp;
    if (after.state !== 'RUNNING' || after.instanceGuid !== before.instanceGuid) return false;
    if (after.presence !== before.presence || (after.retire ?? before.retire) !== undefined) return false;
    const now = lrpOf(state, after) ?? desired;
    if (secretsStamp(state, now) !== told.lrp.secretsStamp) return false;
    return now === desired || definitionOf(now) === definitionOf(desired);
  }

  /** Compares only the records of these keys. A cell holds hundreds, and few change at a time. */
  tellChanged(state: ClusterState, keys: ReadonlySet<string>): AssignmentDifference {
    // An unreadable record keeps its last assignment until it is repaired or deleted.
    if (state.corrupt.size > 0 || this.#sawCorrupt) return this.tellAll(state);
    const wanted = new Map<string, AssignmentItem>();
    const before = new Map<string, AssignmentItem>();
    for (const key of keys) {
      const told = this.#items.get(this.#idByKey.get(key) ?? '');
      // An instance that has moved to another slot has a different key.
      if (told?.key === key) before.set(told.id, told);
      const item = itemAt(state, this.#cellId, key, this.#items);
      if (item === undefined) this.#idByKey.delete(key);
      else {
        this.#idByKey.set(key, item.id);
        wanted.set(item.id, item);
      }
    }
    // Delete only what is gone, because a Map grows when entries are deleted and re-added.
    for (const id of before.keys()) if (!wanted.has(id)) this.#items.delete(id);
    for (const item of wanted.values()) this.#items.set(item.id, item);
    const difference = diffAssignments(before, wanted);
    const ended = endedStrays(state, this.#cellId, keys);
    if (ended.length === 0) return difference;
    return { ...difference, gone: [...difference.gone, ...ended], changed: true };
  }
}

/**
 * Unknown containers whose LRP was just removed. They were never assigned, but listing them makes the cell check them
 * immediately.
 */
function endedStrays(state: ClusterState, cellId: CellId, keys: ReadonlySet<string>): string[] {
  const strays = state.strays.get(cellId)?.value.instances ?? [];
  return strays.flatMap(({ guid, instanceGuid }) => (keys.has(strayEndKey(guid)) ? [instanceGuid] : []));
}

/**
 * A cell's instances and tasks, by ID.
 * @param sent what the cell was sent before. It supplies the definitions whose records are now unreadable
 */
function assignmentsOf(
  state: ClusterState,
  cellId: CellId,
  sent: SentAssignments,
): Map<string, AssignmentItem> {
  const wanted = new Map<string, AssignmentItem>();
  for (const ref of state.claimsByCell.get(cellId)?.values() ?? []) {
    const item = claimItem(state, ref, sent);
    if (item !== undefined) wanted.set(item.id, item);
  }
  for (const tasks of [state.tasksByCell, state.failedByCell]) {
    for (const guid of tasks.get(cellId) ?? []) {
      const item = taskItem(state, guid);
      if (item !== undefined) wanted.set(guid, item);
    }
  }
  if (state.corrupt.size > 0) {
    for (const item of sent.values()) if (state.corrupt.has(item.key)) wanted.set(item.id, item);
  }
  return wanted;
}

/** The assignment that a key's record gives the cell, if any. */
function itemAt(
  state: ClusterState,
  cellId: CellId,
  text: string,
  sent: SentAssignments,
): AssignmentItem | undefined {
  const ref = state.claimsByCell.get(cellId)?.get(text);
  if (ref !== undefined) return claimItem(state, ref, sent);
  const key = parseKey(text);
  if (key?.kind !== 'task') return undefined;
  const isHere = [state.tasksByCell, state.failedByCell].some((tasks) => tasks.get(cellId)?.has(key.guid));
  return isHere ? taskItem(state, key.guid) : undefined;
}

/** Includes failed tasks, so that the cell keeps their logs. */
function taskItem(state: ClusterState, guid: TaskGuid): AssignmentItem | undefined {
  const task = state.tasks.get(guid);
  if (task === undefined) return undefined;
  const { result: _long, ...short } = task.value;
  // The result of a command inside an instance is its log.
  const value = task.value.inside === undefined ? short : task.value;
  return { id: guid, key: taskKey(guid), revision: task.revision, task: value };
}

function claimItem(state: ClusterState, ref: ActualRef, sent: SentAssignments): AssignmentItem | undefined {
  const { record } = ref;
  const id = record.value.instanceGuid;
  if (id === undefined) return undefined;
  const before = sent.get(id);
  const told = before !== undefined && 'lrp' in before ? before.lrp : undefined;
  const desired = lrpOf(state, record.value) ?? told?.desired;
  if (desired === undefined) return undefined;
  const stamp = secretsStamp(state, desired);
  const hostname = hasMounts(desired) ? hostnameFor(state, desired, record.value) : undefined;
  // The usual case: nothing changed since the last message.
  const isSame = told?.actual === record.value && told.desired === desired && told.secretsStamp === stamp;
  if (isSame && isSameHostname(told.hostname, hostname)) return before;

  const dependencyDepth = dependencyDepthOf(state, desired);
  const awaitedPorts = awaitedPortsOf(state, record.value);
  const run = runOrderFor(state, desired, record.value);
  const lrp = {
    actual: record.value,
    desired,
    ...(run && { run }),
    ...(hostname && { hostname }),
    ...(dependencyDepth > 0 && { dependencyDepth }),
    ...(awaitedPorts && { awaitedPorts }),
    ...(mustAskFirst(state, desired, record.value) && { asksFirst: true }),
    ...(stamp === undefined ? {} : { secretsStamp: stamp }),
  };
  return { id, key: record.key, revision: record.revision, lrp };
}
