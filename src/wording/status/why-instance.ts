/** Explains an instance's state and suggests a next step. */

import { atText, sinceText } from '../../api/moments.ts';
import {
  type ActivityAnswer,
  activityText,
  type InstanceActivity,
  isNoteworthy,
} from '../../api/workloads/instance-activity.ts';
import { spanOf, times } from '../../base/core/words.ts';
import type { ActualLrp, Refusal } from '../../model/actual-lrp.ts';
import { type CellPresence, stepOn } from '../../model/cell.ts';
import type { Check } from '../../model/check.ts';
import { endedByItself, neverRan } from '../../model/crash-cause.ts';
import type { Defined } from '../../model/definition.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { type CellId, instanceName, type Millis, type ProcessGuid } from '../../model/ids.ts';
import { lastCrash } from '../../model/old-reason.ts';
import { isOfMounts } from '../../model/refusal-cause.ts';
import { closestMatch } from '../../model/refusal-text.ts';
import { nextStartOf } from '../../model/restart-policy.ts';
import { type Roster, type Storm, stormsOf } from '../../model/roster.ts';
import { shownLine, shownPath } from '../../model/shown-command.ts';
import { lastCrashText } from '../workloads/crash-text.ts';
import { endedSidecarsText } from '../workloads/sidecar-text.ts';

export interface Explanation {
  readonly summary: string;
  readonly hint?: string;
}

/** Definitions by LRP and number. An LRP that was never updated has none. */
export type Definitions = ReadonlyMap<ProcessGuid, ReadonlyMap<number, { readonly value: Defined }>>;

interface Surroundings {
  /** Current activity reported by cells, by instance GUID. */
  readonly told?: ReadonlyMap<string, ActivityAnswer> | undefined;
  readonly cells: ReadonlyMap<CellId, { readonly value: CellPresence }>;
  readonly leader: unknown;
  /** The LRPs and their definitions, with the checks that a new instance must pass. */
  readonly desired?: ReadonlyMap<ProcessGuid, { readonly value: DesiredLrp }>;
  readonly definitions?: Definitions;
  /** The roster that the storm guard uses. */
  readonly roster?: { readonly value: Roster } | undefined;
}

/** @param replacement for a SUSPECT or EVACUATING instance: the ordinary record of its index */
export function explainInstance(
  state: Surroundings,
  lrp: ActualLrp,
  replacement: ActualLrp | undefined,
  now: Millis,
): Explanation {
  if (lrp.presence === 'SUSPECT') return explainSuspect(state, lrp, replacement, now);
  if (lrp.retire !== undefined) {
    const { reason, since, overdueAt } = lrp.retire;
    const summary = `has been stopping on ${lrp.cellId} ${sinceText(since)}: ${reason}${toldText(state, lrp, now)}`;
    if (overdueAt === undefined) return { summary };
    return {
      summary: `${summary}; the host did not stop the container in time`,
      hint: `check the container engine and the agent on ${lrp.cellId}`,
    };
  }
  if (lrp.presence === 'EVACUATING') return explainEvacuating(state, lrp, replacement, now);
  switch (lrp.state) {
    case 'RUNNING':
      return explainRunning(state, lrp, now);
    case 'CLAIMED':
      return explainClaimed(state, lrp, now);
    case 'UNCLAIMED':
      return explainUnclaimed(state, lrp);
    case 'CRASHED':
      return explainCrashed(state, lrp, now);
    case 'COMPLETED':
      return {
        summary: `completed on ${lrp.completed?.cellId} ${atText(lrp.since)}`,
        hint: `to run it again with the same configuration: skep restart ${lrp.guid}`,
      };
  }
}

function explainSuspect(
  state: Surroundings,
  lrp: ActualLrp,
  replacement: ActualLrp | undefined,
  now: Millis,
): Explanation {
  if (state.desired?.get(lrp.guid)?.value.everyCell === true) {
    return {
      summary: `is waiting for its host ${lrp.cellId}, which has been down ${sinceText(lrp.updatedAt)}`,
      hint: `the instance cannot run on any other host. If the host is permanently gone: skep host forget ${lrp.cellId}`,
    };
  }
  const lost = `may be down: its host ${lrp.cellId} has been unreachable ${sinceText(lrp.updatedAt)}`;
  if (replacement === undefined && definedOf(state, lrp)?.completes === 'must') {
    return {
      summary: `${lost}. It may have partially completed, so it is not retried automatically`,
      hint: `wait for the host to reconnect, or stop the instance so that Skep runs it again: skep stop ${instanceName(lrp.guid, lrp.index)}`,
    };
  }
  const storm = stormsOf(state.roster?.value).find((each) => each.lost.some((id) => id === lrp.cellId));
  if (storm !== undefined && replacement?.cellId === undefined) return heldBack(lost, storm);
  if (replacement === undefined) return { summary: `${lost}; its replacement has not been created yet` };
  const { summary, hint } = explainInstance(state, replacement, undefined, now);
  return { summary: `${lost}; its replacement ${summary}`, ...(hint === undefined ? {} : { hint }) };
}

function heldBack(lost: string, { zone, lost: cells, ofCells }: Storm): Explanation {
  return {
    summary: `${lost}. ${cells.length} of ${ofCells} hosts in zone ${zone} went down at once, so rescheduling is paused`,
    hint: 'Skep is waiting for the hosts to reconnect. If they are permanently gone: skep brain confirm-loss',
  };
}

function explainEvacuating(
  state: Surroundings,
  lrp: ActualLrp,
  replacement: ActualLrp | undefined,
  now: Millis,
): Explanation {
  const leaves = `keeps running on ${lrp.cellId} until its replacement is ready`;
  if (replacement === undefined) return { summary: `${leaves}; its replacement has not been created yet` };
  const { summary, hint } = explainInstance(state, replacement, undefined, now);
  return { summary: `${leaves}; its replacement ${summary}`, ...(hint === undefined ? {} : { hint }) };
}

function explainRunning(state: Surroundings, lrp: ActualLrp, now: Millis): Explanation {
  const where = `has been running on ${lrp.cellId} ${sinceText(lrp.since)}`;
  const past = crashesOf(lrp) + toldText(state, lrp, now);
  if (isLost(state, lrp)) return { summary: `${where}, but the host is not responding${past}` };
  if (!lrp.routable) {
    const output = lrp.checkOutput === undefined ? '' : `: ${lrp.checkOutput}`;
    return {
      summary: `${where}, but is not ready${output}${past}`,
      hint: `view its logs: skep logs ${instanceName(lrp.guid, lrp.index)}`,
    };
  }
  if (lrp.endedSidecars === undefined) return { summary: where + past };
  return {
    summary: `${where}, but ${endedSidecarsText(lrp)}${past}`,
    hint: `exit status 0 is not treated as a crash for this sidecar. To restart all containers: skep restart ${instanceName(lrp.guid, lrp.index)}`,
  };
}

function explainClaimed(state: Surroundings, lrp: ActualLrp, now: Millis): Explanation {
  const where = `has been starting on ${lrp.cellId} ${sinceText(lrp.since)}`;
  if (isLost(state, lrp)) return { summary: `${where}, but the host is not responding` };
  const step = stepOn(state.cells, lrp.cellId, lrp.instanceGuid);
  const { doing, silence } = toldOf(state, lrp) ?? {};
  if (step !== undefined && doing?.phase !== 'waiting')
    return { summary: `${where}; current step: ${step}${crashesOf(lrp)}`, hint: logsHint(lrp) };
  if (doing !== undefined) {
    return {
      summary: `${where}: ${activityText(doing, now)}${crashesOf(lrp)}`,
      hint: startingHint(lrp, doing),
    };
  }
  const unsaid = silence === undefined ? '' : `; ${silence}`;
  return {
    summary: `${where} (${startingText(definedOf(state, lrp))})${unsaid}${crashesOf(lrp)}`,
    hint: logsHint(lrp),
  };
}

/** The definition that this instance runs, which may differ from the LRP's during an update. */
function definedOf({ desired, definitions }: Surroundings, lrp: ActualLrp): Defined | undefined {
  const { guid, definition = 1 } = lrp;
  const wanted = desired?.get(guid)?.value;
  return wanted?.generation === definition ? wanted : definitions?.get(guid)?.get(definition)?.value;
}

const logsHint = (lrp: ActualLrp): string =>
  `follow its logs: skep logs -f ${instanceName(lrp.guid, lrp.index)}`;

function startingHint(lrp: ActualLrp, { phase, engineAway, trouble }: InstanceActivity): string {
  if (engineAway !== undefined) return `check the container engine on ${lrp.cellId}: skep doctor`;
  if (phase === 'waiting' && trouble !== undefined) return 'check for problems: skep doctor';
  if (phase === 'looking' || phase === 'pulling') {
    return `${lrp.cellId} continues the image pull as long as it makes progress. To check registry credentials and mirrors: skep registry ls`;
  }
  return logsHint(lrp);
}

const toldOf = (state: Surroundings, lrp: ActualLrp): ActivityAnswer | undefined =>
  lrp.instanceGuid === undefined ? undefined : state.told?.get(lrp.instanceGuid);

/** Details reported by the cell that are not in the record. */
function toldText(state: Surroundings, lrp: ActualLrp, now: Millis): string {
  const { doing, silence } = toldOf(state, lrp) ?? {};
  if (doing !== undefined)
    return isNoteworthy(doing) ? `; its host reports: ${activityText(doing, now)}` : '';
  return silence === undefined ? '' : `; ${silence}`;
}

const checksMaxChars = 200;

/**
 * Describes what a starting instance is waiting for, based on its definition, since cells only report successful
 * starts.
 */
function startingText(defined: Defined | undefined): string {
  const { checks = [], startTimeoutMs = 0, healthcheck } = defined ?? {};
  if (defined?.sidecars !== undefined)
    return 'its images are being pulled, or one of its containers has not passed its health checks yet';
  if (healthcheck !== undefined)
    return 'its image is being pulled, or it has not passed its health check yet';
  if (checks.length === 0) return 'its image is being pulled, or its container is being created';
  const texts = checks.map(checkText).join(', ');
  const named = texts.length > checksMaxChars ? `${texts.slice(0, checksMaxChars - 1)}…` : texts;
  const until =
    startTimeoutMs > 0
      ? `; it is treated as crashed if it is not healthy within ${spanOf(startTimeoutMs)} of starting`
      : '';
  return `its image is being pulled, or it has not passed ${named} yet${until}`;
}

/** Formats a check as in `skep run --check`, with possible passwords hidden. */
export function checkText(check: Check): string {
  switch (check.kind) {
    case 'tcp':
      return `tcp:${check.port}`;
    case 'http':
      return `http:${check.port}${shownPath(check.path)}`;
    case 'command':
      return `cmd:${shownLine(check.args)}`;
  }
}

function explainUnclaimed(state: Surroundings, lrp: ActualLrp): Explanation {
  const past = crashesOf(lrp);
  if (lrp.placementError !== undefined) {
    const { summary, hint } = explainRefusal(lrp.placementError);
    return {
      summary: `has been unschedulable ${sinceText(lrp.since)}: ${summary}${past}`,
      ...(hint && { hint }),
    };
  }
  const waits = `has been waiting to be scheduled ${sinceText(lrp.since)}${past}`;
  if (state.leader !== undefined) return { summary: waits };
  return {
    summary: `${waits}; the cluster has no leader, so nothing can be scheduled`,
    hint: 'check that the servers have quorum: skep status',
  };
}

/** Explains why the auction found no placement, and names the closest match. */
export function explainRefusal(refusal: Refusal): Explanation {
  // No closest match means that the workload's volumes rule out every cell.
  if (isOfMounts(refusal.cause?.code ?? '') && refusal.nearest === undefined) {
    return { summary: refusal.message, ...(refusal.change && { hint: refusal.change }) };
  }
  if (refusal.cells === 0) {
    return {
      summary: `${refusal.message} (no hosts are connected)`,
      hint: 'start the agent on at least one host, then check: skep hosts',
    };
  }
  const counts = Object.entries(refusal.counts).map(([filter, count]) => `${filter}: ${count}`);
  const looked = `${refusal.cells} ${refusal.cells === 1 ? 'host' : 'hosts'} checked${counts.length === 0 ? '' : `, ruled out by ${counts.join(', ')}`}`;
  return {
    summary: `${refusal.message} (${looked})${closestMatch(refusal)}`,
    hint: `${refusal.change ?? 'request fewer resources, stop another workload, or add a host'}; the instance will be scheduled as soon as there is capacity`,
  };
}

function explainCrashed(state: Surroundings, lrp: ActualLrp, now: Millis): Explanation {
  const name = instanceName(lrp.guid, lrp.index);
  const isOnly = state.desired?.get(lrp.guid)?.value.instances === 1;
  const again = isOnly ? `skep restart ${lrp.guid}` : `skep stop ${name} (Skep then starts a new instance)`;
  if (lrp.isFinal === true) {
    return {
      summary: `failed: ${lastCrashText(lrp)}. It may have partially completed, so it is not retried automatically`,
      hint: `view its logs: skep logs ${name}. To run it again: ${again}`,
    };
  }
  const dueAt = nextStartOf(lrp);
  const next =
    dueAt === undefined
      ? `it will not be restarted${lrp.pauseMs === null ? ', because of its restart policy' : ''}`
      : dueAt <= now
        ? 'retrying now'
        : `retrying ${atText(dueAt)}`;
  const summary = `crashed ${times(lrp.crashCount)}, last error: ${lastCrashText(lrp)}; ${next}`;
  if (dueAt === undefined)
    return { summary, hint: `stop the instance so that Skep replaces it with a new one: skep stop ${name}` };
  return { summary, hint: crashHint(lrp, hasOutput(state, lrp)) };
}

/** Whether the crash logs are still available, based on the cell's report if there is one. */
function hasOutput({ cells, told }: Surroundings, { guid, index, crashes }: ActualLrp): boolean {
  const cellId = crashes?.at(-1)?.cellId;
  if (cellId !== undefined && !cells.has(cellId)) return false;
  return told?.get(instanceName(guid, index))?.doing?.hasPrevious !== false;
}

/**
 * Suggests a next step after a crash.
 * @param isReadable whether the instance's last output is available
 */
function crashHint(lrp: ActualLrp, isReadable: boolean): string {
  const name = instanceName(lrp.guid, lrp.index);
  const output = isReadable ? `. To view the crash logs: skep logs ${name} --previous` : '';
  const update = `skep update ${lrp.guid}`;
  const cause = lastCrash(lrp);
  switch (cause?.code ?? '') {
    case 'image-unreachable':
      return `check that its host can reach the registry; Skep retries automatically. If the image name is wrong: ${update} --image NAME`;
    case 'image-not-found':
    case 'image-name':
      return `use an image that exists: ${update} --image NAME`;
    case 'image-login':
      return `check the image name. If the image is private, the credentials have expired or you hit a rate limit, run 'skep registry login HOST'. For ECR, install its credential helper on each host instead. Skep retries automatically. To retry now, stop the instance so that Skep replaces it: skep stop ${name}`;
    case 'image-platform':
      return `build the image for the host's architecture, or select different hosts: ${update} --arch NAME`;
    case 'command':
      return `use a command that exists in the image: ${update} -- COMMAND`;
    case 'start-timeout':
      return `the container was stopped because its health check did not pass in time. If it is just slow to start, increase start_period in its Compose file, or run: ${update} --start-timeout TIME${output}`;
    case 'out-of-memory':
      return `the container exceeded its memory limit. To raise the limit: ${update} -m SIZE${output}`;
  }
  // A process that never started has no output.
  if (neverRan(cause))
    return `fix the reported error. Skep retries automatically. To retry now, stop the instance so that Skep replaces it: skep stop ${name}`;
  // Without an event log, a cell cannot detect every OOM kill.
  if (cause?.code === 'exited' && cause.signal === 'SIGKILL')
    return `the container was killed, possibly by the kernel's OOM killer. To raise the memory limit: ${update} -m SIZE${output}`;
  if (endedByItself(cause))
    return `the container's process exited successfully. If it is meant to run only once, run it as a task (skep task run)${output}`;
  return isReadable
    ? `view the crash logs: skep logs ${name} --previous`
    : `the crash logs are no longer available. To follow the logs of the next start attempt: skep logs -f ${name}`;
}

function crashesOf(lrp: ActualLrp): string {
  if (lrp.crashCount === 0) return '';
  return `; it previously crashed ${times(lrp.crashCount)}, last error: ${lastCrashText(lrp)}`;
}

const isLost = (state: Surroundings, lrp: ActualLrp): boolean =>
  lrp.cellId !== undefined && !state.cells.has(lrp.cellId);
