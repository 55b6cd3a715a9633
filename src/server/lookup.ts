/** The errors for unknown names. They suggest the name that was probably meant. */

import { type ErrorCode, SkepError } from '../base/core/errors.ts';
import { didYouMean } from '../base/core/words.ts';
import { lrpNameOf } from '../model/application-names.ts';
import type { DesiredLrp } from '../model/desired-lrp.ts';
import { indexesText, isWanted } from '../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../model/ids.ts';
import type { StoredRecord } from '../store/bbs.ts';
import type { ClusterState } from '../store/core/state.ts';
import { isAsleep } from '../wording/workloads/autoscale-text.ts';
import { decodeRecord } from './write.ts';

/** `shop_proxy` may be a service of a Compose file that runs as a sidecar. */
export function sidecarService(
  state: ClusterState,
  name: string,
): { service: ProcessGuid; sidecar: string } | undefined {
  for (const { value: lrp } of state.desired.values()) {
    const sidecar = lrp.sidecars?.find((one) => lrpNameOf(lrp.domain, one.name) === name)?.name;
    if (sidecar !== undefined && lrp.removedAt === undefined) return { service: lrp.guid, sidecar };
  }
  return undefined;
}

export function noSuchLrp(state: ClusterState, guid: string): SkepError {
  const found = sidecarService(state, guid);
  if (found !== undefined) {
    const hint = `it is a sidecar: refer to it as ${found.service}:${found.sidecar}`;
    return new SkepError('ResourceNotFound', `service "${guid}" not found`, { field: 'sidecar', hint });
  }
  const hint = didYouMean(guid, state.desired.keys()) ?? "list services with 'skep ps'";
  return new SkepError('ResourceNotFound', `service "${guid}" not found`, { field: 'guid', hint });
}

export function noSuchTask(state: ClusterState, guid: string): SkepError {
  const hint = didYouMean(guid, state.tasks.keys()) ?? "list tasks with 'skep task ls'";
  return new SkepError('ResourceNotFound', `task "${guid}" not found`, { field: 'guid', hint });
}

export function noSuchCell(state: ClusterState, id: string): SkepError {
  if (Object.hasOwn(state.roster?.value.cells ?? {}, id) || state.cellSpecs.has(id as CellId)) {
    const hint = `for details and next steps: skep host show ${id}`;
    if (!state.cells.has(id as CellId))
      return new SkepError('ResourceNotFound', `host ${id} is down`, { field: 'id', hint });
  }
  const hint = didYouMean(id, state.cells.keys()) ?? "list hosts with 'skep hosts'";
  return new SkepError('ResourceNotFound', `host "${id}" not found`, { field: 'id', hint });
}

/** Returns an error if the LRP has been stopped, otherwise undefined. */
export function stoppedLrp(state: ClusterState, guid: ProcessGuid, code: ErrorCode): SkepError | undefined {
  const lrp = state.desired.get(guid)?.value;
  if (lrp?.instances !== 0 || lrp.everyCell === true || lrp.removedAt !== undefined || isAsleep(lrp))
    return undefined;
  return new SkepError(code, `${guid} is stopped`, { hint: `to start it: skep start ${guid}` });
}

/** For an index without a record: it is too high, or the instance has not been created yet. */
export function noSuchInstance(state: ClusterState, guid: ProcessGuid, index: number): SkepError {
  const desired = state.desired.get(guid)?.value;
  const slots = state.actual.get(guid);
  if (desired === undefined && slots === undefined) return noSuchLrp(state, guid);
  if (desired !== undefined && isWanted(desired, index)) {
    return new SkepError('ResourceNotFound', `instance ${guid}/${index} does not exist yet`, {
      field: 'index',
      hint: `the scheduler will create the instance shortly. To see what it is waiting for: skep why ${guid}`,
    });
  }
  const stopped = stoppedLrp(state, guid, 'ResourceNotFound');
  if (stopped !== undefined) return stopped;
  const valid = desired === undefined ? 'none' : indexesText(desired);
  const range =
    valid === 'none'
      ? 'it has no instances'
      : `${/^\d+$/.test(valid) ? 'the only valid index is' : 'valid indexes:'} ${valid}`;
  return new SkepError('ResourceNotFound', `service "${guid}" has no instance ${index}: ${range}`, {
    field: 'index',
    hint: `list its instances with 'skep ps ${guid}'`,
  });
}

/** Throws `ResourceNotFound` when there is no such LRP, or when it is being removed. */
export function livingLrp(
  state: ClusterState,
  guid: ProcessGuid,
  record: StoredRecord | undefined,
): DesiredLrp {
  return refuseRemoved(state, guid, decodeRecord('desired', record));
}

/** Like `livingLrp`, for an LRP that has already been decoded. */
export function refuseRemoved(
  state: ClusterState,
  guid: ProcessGuid,
  desired: DesiredLrp | undefined,
): DesiredLrp {
  if (desired === undefined) throw noSuchLrp(state, guid);
  if (desired.removedAt === undefined) return desired;
  throw new SkepError('ResourceNotFound', `service "${guid}" is being removed`, {
    hint: 'you can create it again once its instances have stopped',
  });
}
