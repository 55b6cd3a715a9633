/** Explains one instance of an LRP in a sentence, and says what to do. */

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
import { nextStartOf } from '../../model/restart-policy.ts';
import { type Roster, type Storm, stormsOf } from '../../model/roster.ts';
import { shownLine, shownPath } from '../../model/shown-command.ts';
import { lastCrashText } from '../lrps/crash-text.ts';
import {
  type ActivityAnswer,
  activityText,
  type InstanceActivity,
  isNoteworthy,
} from '../lrps/instance-activity.ts';
import { endedSidecarsText } from '../lrps/sidecar-text.ts';
import { atText, sinceText } from '../moments.ts';

export interface Explanation {
  readonly summary: string;
  readonly hint?: string;
}

/** Definitions by LRP and number. An LRP that was never updated has none. */
export type Definitions = ReadonlyMap<ProcessGuid, ReadonlyMap<number, { readonly value: Defined }>>;

interface Surroundings {
  /** What cells said about their instances just now, by instance guid. */
  readonly told?: ReadonlyMap<string, ActivityAnswer> | undefined;
  readonly cells: ReadonlyMap<CellId, { readonly value: CellPresence }>;
  readonly leader: unknown;
  /** The LRPs and their definitions, with the checks that a new instance must pass. */
  readonly desired?: ReadonlyMap<ProcessGuid, { readonly value: DesiredLrp }>;
  readonly definitions?: Definitions;
  /** The roster, from which the storm guard decides. */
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
      summary: `${summary}; the cell did not stop it in time`,
      hint: `look at the container engine and the agent on ${lrp.cellId}`,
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
        hint: `to run it again with the same definition: skep restart ${lrp.guid}`,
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
      summary: `waits for its cell ${lrp.cellId}, which has been away ${sinceText(lrp.updatedAt)}`,
      hint: `it runs on no other cell. If the cell is gone for good: skep host forget ${lrp.cellId}`,
    };
  }
  const lost = `is suspect: its cell ${lrp.cellId} has been lost ${sinceText(lrp.updatedAt)}`;
  if (replacement === undefined && definedOf(state, lrp)?.completes === 'must') {
    return {
      summary: `${lost}. It may have done a part of its work, so Skep does not repeat it without asking`,
      hint: `wait for the cell, or run it again: skep stop ${instanceName(lrp.guid, lrp.index)}`,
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
    summary: `${lost}. ${cells.length} of ${ofCells} cells of zone ${zone} were lost at once, so Skep does not replace it yet`,
    hint: 'Skep waits for the cells. If they are gone for good: skep brain confirm-loss',
  };
}

function explainEvacuating(
  state: Surroundings,
  lrp: ActualLrp,
  replacement: ActualLrp | undefined,
  now: Millis,
): Explanation {
  const leaves = `still runs on ${lrp.cellId} until its replacement is ready`;
  if (replacement === undefined) return { summary: `${leaves}; its replacement has not been created yet` };
  const { summary, hint } = explainInstance(state, replacement, undefined, now);
  return { summary: `${leaves}; its replacement ${summary}`, ...(hint === undefined ? {} : { hint }) };
}

function explainRunning(state: Surroundings, lrp: ActualLrp, now: Millis): Explanation {
  const where = `has run on ${lrp.cellId} ${sinceText(lrp.since)}`;
  const past = crashesOf(lrp) + toldText(state, lrp, now);
  if (isLost(state, lrp)) return { summary: `${where}, but the cell does not answer now${past}` };
  if (!lrp.routable) {
    const output = lrp.checkOutput === undefined ? '' : `: ${lrp.checkOutput}`;
    return {
      summary: `${where}, but is not ready${output}${past}`,
      hint: `see its output: skep logs ${instanceName(lrp.guid, lrp.index)}`,
    };
  }
  if (lrp.endedSidecars === undefined) return { summary: where + past };
  return {
    summary: `${where}, but ${endedSidecarsText(lrp)}${past}`,
    hint: `status 0 is no crash for it. To start all containers again: skep restart ${instanceName(lrp.guid, lrp.index)}`,
  };
}

function explainClaimed(state: Surroundings, lrp: ActualLrp, now: Millis): Explanation {
  const where = `has been starting on ${lrp.cellId} ${sinceText(lrp.since)}`;
  if (isLost(state, lrp)) return { summary: `${where}, but the cell does not answer now` };
  const step = stepOn(state.cells, lrp.cellId, lrp.instanceGuid);
  if (step !== undefined)
    return { summary: `${where}, and is at ${step}${crashesOf(lrp)}`, hint: logsHint(lrp) };
  const { doing, silence } = toldOf(state, lrp) ?? {};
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

/** What this instance runs. During an update that may be another definition than the LRP's. */
function definedOf({ desired, definitions }: Surroundings, lrp: ActualLrp): Defined | undefined {
  const { guid, definition = 1 } = lrp;
  const wanted = desired?.get(guid)?.value;
  return wanted?.generation === definition ? wanted : definitions?.get(guid)?.get(definition)?.value;
}

const logsHint = (lrp: ActualLrp): string =>
  `see its output so far: skep logs -f ${instanceName(lrp.guid, lrp.index)}`;

function startingHint(lrp: ActualLrp, { phase, engineAway, trouble }: InstanceActivity): string {
  if (engineAway !== undefined) return `look at the container engine of ${lrp.cellId}: skep doctor`;
  if (phase === 'waiting' && trouble !== undefined) return 'look for what is broken: skep doctor';
  if (phase === 'looking' || phase === 'pulling') {
    return `${lrp.cellId} continues as long as the pull makes progress; skep registry ls shows logins and mirrors`;
  }
  return logsHint(lrp);
}

const toldOf = (state: Surroundings, lrp: ActualLrp): ActivityAnswer | undefined =>
  lrp.instanceGuid === undefined ? undefined : state.told?.get(lrp.instanceGuid);

/** What the cell says beyond the record. */
function toldText(state: Surroundings, lrp: ActualLrp, now: Millis): string {
  const { doing, silence } = toldOf(state, lrp) ?? {};
  if (doing !== undefined) return isNoteworthy(doing) ? `; its cell says: ${activityText(doing, now)}` : '';
  return silence === undefined ? '' : `; ${silence}`;
}

const checksMaxChars = 200;

/** A cell reports a start only when it has succeeded. Until then, the definition says what the start waits for. */
function startingText(defined: Defined | undefined): string {
  const { checks = [], startTimeoutMs = 0, healthcheck } = defined ?? {};
  if (defined?.sidecars !== undefined)
    return 'its images are being pulled, or one of its containers has not passed its checks yet';
  if (healthcheck !== undefined)
    return 'its image is being pulled, or it has not passed its health check yet';
  if (checks.length === 0) return 'its image is being pulled, or its container is being created';
  const texts = checks.map(checkText).join(', ');
  const named = texts.length > checksMaxChars ? `${texts.slice(0, checksMaxChars - 1)}…` : texts;
  const until =
    startTimeoutMs > 0
      ? `; if this takes more than ${spanOf(startTimeoutMs)} after its start, it counts as a crash`
      : '';
  return `its image is being pulled, or it has not passed ${named} yet${until}`;
}

/** As in `skep run --check`, without what may be a password. */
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
      summary: `could not be placed ${sinceText(lrp.since)}: ${summary}${past}`,
      ...(hint && { hint }),
    };
  }
  const waits = `has waited for a place ${sinceText(lrp.since)}${past}`;
  if (state.leader !== undefined) return { summary: waits };
  return {
    summary: `${waits}; no server leads now, so nothing is placed`,
    hint: 'a majority of the servers must run: skep status',
  };
}

/** Why the auction found no place, with the nearest cell. */
export function explainRefusal(refusal: Refusal): Explanation {
  // Without a nearest cell, its volumes keep it off all cells.
  if (isOfMounts(refusal.cause?.code ?? '') && refusal.nearest === undefined) {
    return { summary: refusal.message, ...(refusal.change && { hint: refusal.change }) };
  }
  if (refusal.cells === 0) {
    return {
      summary: `${refusal.message} (no cell is present)`,
      hint: 'start an agent on some host: skep hosts',
    };
  }
  const counts = Object.entries(refusal.counts).map(([filter, count]) => `${filter}: ${count}`);
  const looked = `${refusal.cells} ${refusal.cells === 1 ? 'cell' : 'cells'} looked at${counts.length === 0 ? '' : `, refused by ${counts.join(', ')}`}`;
  const nearest =
    refusal.nearest === undefined
      ? ''
      : `; nearest is cell ${refusal.nearest.cellId}, which lacks ${refusal.nearest.lacks}`;
  return {
    summary: `${refusal.message} (${looked})${nearest}`,
    hint: `${refusal.change ?? 'ask for less, stop something, or add a cell'}; Skep places it as soon as there is room`,
  };
}

function explainCrashed(state: Surroundings, lrp: ActualLrp, now: Millis): Explanation {
  const name = instanceName(lrp.guid, lrp.index);
  const isOnly = state.desired?.get(lrp.guid)?.value.instances === 1;
  const again = isOnly ? `skep restart ${lrp.guid}` : `skep stop ${name}, which replaces it`;
  if (lrp.isFinal === true) {
    return {
      summary: `failed: ${lastCrashText(lrp)}. It may have done a part of its work, so Skep does not repeat it without asking`,
      hint: `see its output: skep logs ${name}. To run it again: ${again}`,
    };
  }
  const dueAt = nextStartOf(lrp);
  const next =
    dueAt === undefined
      ? `Skep gave up and does not restart it${lrp.pauseMs === null ? ', as its restart policy says' : ''}`
      : dueAt <= now
        ? 'next try now'
        : `next try ${atText(dueAt)}`;
  const summary = `crashed ${times(lrp.crashCount)}, last: ${lastCrashText(lrp)}; ${next}`;
  if (dueAt === undefined) return { summary, hint: `to start it again: skep stop ${name}` };
  return { summary, hint: crashHint(lrp, hasOutput(state, lrp)) };
}

/** Whether somebody can read what it wrote before the crash. The cell knows it, if it was asked. */
function hasOutput({ cells, told }: Surroundings, { guid, index, crashes }: ActualLrp): boolean {
  const cellId = crashes?.at(-1)?.cellId;
  if (cellId !== undefined && !cells.has(cellId)) return false;
  return told?.get(instanceName(guid, index))?.doing?.hasPrevious !== false;
}

/**
 * What to do about a crash.
 * @param isReadable whether its last output can be read
 */
function crashHint(lrp: ActualLrp, isReadable: boolean): string {
  const name = instanceName(lrp.guid, lrp.index);
  const output = isReadable ? `. Its last output: skep logs ${name} --previous` : '';
  const update = `skep update ${lrp.guid}`;
  const cause = lastCrash(lrp);
  switch (cause?.code ?? '') {
    case 'image-unreachable':
      return `check that its cell reaches the registry; Skep then tries again. If the image's name is wrong: ${update} --image NAME`;
    case 'image-not-found':
    case 'image-name':
      return `use an image that exists: ${update} --image NAME`;
    case 'image-login':
      return `check the image's name. If the image is private, the login has expired, or the registry limits pulls: skep registry login HOST (ECR needs its credential helper on each host instead). Skep then tries again; to try at once: skep stop ${name}`;
    case 'image-platform':
      return `build the image for the CPU of its cell, or choose other cells: ${update} --arch NAME`;
    case 'command':
      return `use a command that the image has: ${update} -- COMMAND`;
    case 'start-timeout':
      return `Skep stopped it, because its check did not pass in time. If it only starts slowly, raise start_period in its Compose file, or: ${update} --start-timeout TIME${output}`;
    case 'out-of-memory':
      return `it used more memory than its limit. To raise the limit: ${update} -m SIZE${output}`;
  }
  // A process that never started has no output.
  if (neverRan(cause))
    return `fix what the reason names; Skep then tries again. To try at once: skep stop ${name}`;
  // Without an event log, a cell cannot know every kill for memory.
  if (cause?.code === 'exited' && cause.signal === 'SIGKILL')
    return `something killed it, perhaps the kernel for using too much memory. To raise the limit: ${update} -m SIZE${output}`;
  if (endedByItself(cause))
    return `its program ended without an error. If it should end by itself, run it as a task (skep task run)${output}`;
  return isReadable
    ? `see its last output: skep logs ${name} --previous`
    : `its last output cannot be read any more. Wait for the next start: skep logs -f ${name}`;
}

function crashesOf(lrp: ActualLrp): string {
  if (lrp.crashCount === 0) return '';
  return `; it crashed ${times(lrp.crashCount)} before, last: ${lastCrashText(lrp)}`;
}

const isLost = (state: Surroundings, lrp: ActualLrp): boolean =>
  lrp.cellId !== undefined && !state.cells.has(lrp.cellId);
