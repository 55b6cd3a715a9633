/** The summary of `skep why --at`. It states the order of events and never claims causation. */
import { atText, sinceText } from '../../../api/moments.ts';
import type { Change, Story } from '../../../api/timeline/story-shapes.ts';
import { clipped, plural, someOf } from '../../../base/core/text.ts';
import { naturalKey, spanOf, times } from '../../../base/core/words.ts';
import { hasStarted } from '../../../model/crash-cause.ts';
import { wantedInstances } from '../../../model/desired-lrp.ts';
import { type ClusterEvent } from '../../../model/event.ts';
import { eventFacts, isFailedTask } from '../../../model/event-facts.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { serves } from '../../../model/instance-problem.ts';
import { type MoveCause, moveText } from '../../../model/move-cause.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { eventText, personOf } from '../../../wording/status/event-text.ts';
import { afterMs, beforeMs, gapIn, isBeforeEvents, isRestore, type StoryContext } from './context.ts';
import { endOf, nextLoss } from './later-events.ts';
import { replacedDataTexts } from './replaced-data.ts';
import { dataText, outageTexts, responseText, unplacedText } from './response.ts';
import { isForcedOut, type StateWithEvent } from './states.ts';

export function conclusionOf(context: StoryContext): Story['verdict'] {
  const { incident, own, at } = context;
  if (incident !== undefined) return 'trouble';
  return isBeforeEvents(context) || gapIn(own, at - beforeMs, at + afterMs) ? 'unknown' : 'calm';
}

export function summaryOf(
  state: ClusterState,
  context: StoryContext,
  change: Change | undefined,
  sequel: readonly ClusterEvent[],
): string[] {
  const { incident } = context;
  const sentences =
    incident === undefined
      ? [
          restoreText(context),
          stopText(context),
          drainText(context),
          ...replacedDataTexts(state, context, sequel),
          calmText(context),
          stateText(state, context),
          otherProblemText(context),
        ]
      : [
          incidentText(incident),
          lateText(incident),
          timingText(context, incident),
          restoreText(context),
          drainText(context),
          context.old &&
            `That instance was a replacement: the old ${context.old.name} was still running on ${context.old.cellId}`,
          changeText(incident, change),
          repeatsText(context),
          unplacedText(incident, sequel),
          ...replacedDataTexts(state, context, sequel),
          responseText(context, incident, sequel),
          dataText(state, context, [incident, ...sequel]),
          ...outageTexts(state, context, incident, sequel),
          lostAgainText(context),
          stopText(context),
          stateText(state, context),
        ];
  return [...sentences, nowText(state, context)].flatMap((text) => (text ? `${text}.` : []));
}

function calmText(context: StoryContext): string {
  if (conclusionOf(context) === 'unknown')
    return 'Skep cannot tell whether anything was wrong, because events from that time are missing';
  const what =
    context.kind === 'lrp' || context.kind === 'cell' ? 'no crashes or host failures' : 'no failures';
  const passedMs = Math.min(afterMs, context.now - context.at);
  const after = passedMs < 60_000 ? '' : `, or in the ${spanOf(passedMs)} after it`;
  return `Skep recorded ${what} in the ${spanOf(beforeMs)} before that time${after}`;
}

function incidentText(event: ClusterEvent): string {
  const { type, subject, cellId, at, cause, count } = event;
  const when = `${atText(at)}${cellId === undefined ? '' : ` on ${cellId}`}`;
  const text = clipped(eventText(event), 300);
  const { reason, sidecar, title = text } = eventFacts(event);
  if (type === 'alert.sent')
    return `Skep sent an alert to ${subject} ${atText(at)}: ${title}${reason ? `. Reason: ${reason.replace(/\.$/, '')}` : ''}`;
  if (type === 'instance.unready') return `${subject} stopped being ready ${when}: ${reason ?? text}`;
  if (isForcedOut(event) && cause !== undefined)
    return `Skep stopped ${count ? `${count} instances of ` : ''}${subject} ${when}: ${moveText(cause as MoveCause)}`;
  if (type === 'cell.lost') return `${subject} went down ${atText(at)}: ${text}`;
  if (type === 'instance.suspect')
    return `${count ? `${count} instances of ${subject} lost their` : `${subject} lost its`} host ${cellId} ${atText(at)}`;
  if (isFailedTask(event)) return `${subject} failed ${when}: ${text.replace(/^failed: /, '')}`;
  if (type !== 'instance.crashed') return `${subject} ${when}: ${text}`;
  if (!hasStarted(cause?.code)) return `${subject} failed to start ${when}: ${text}`;
  if (cause?.code !== 'out-of-memory') return `${subject} crashed ${when}: ${text}`;
  // If only a child process was killed, the text also says how the main process exited.
  const who = sidecar === undefined ? subject : `Sidecar ${sidecar} of ${subject}`;
  return `${who} was OOM-killed ${when}${text.includes(',') ? `: ${text}` : ''}`;
}

function lateText(incident: ClusterEvent): string | undefined {
  const { noticedAt } = eventFacts(incident);
  if (noticedAt === undefined) return undefined;
  return `Skep only detected this ${atText(noticedAt)}, because a server or the agent was down`;
}

function restoreText({ own, at, focusAt }: StoryContext): string | undefined {
  const gap = gapIn(own.filter(isRestore), Math.min(at, focusAt) - beforeMs, Math.max(at, focusAt));
  return (
    gap &&
    `The cluster was restored ${atText(gap.at)}, and events ${sinceText(eventFacts(gap).since ?? gap.at)} were lost`
  );
}

function lostAgainText(context: StoryContext): string | undefined {
  const again = context.incident?.type === 'cell.lost' ? nextLoss(context) : undefined;
  return again && `${context.subject} went down again ${atText(again.at)}`;
}

function timingText({ at }: StoryContext, incident: ClusterEvent): string | undefined {
  const apartMs = Math.abs(at - incident.at);
  if (apartMs < 2 * 60_000) return undefined;
  return `This report covers that incident, ${spanOf(apartMs)} ${incident.at < at ? 'before' : 'after'} the time you specified`;
}

function changeText(incident: ClusterEvent, change: Change | undefined): string | undefined {
  if (change?.definition === undefined || !incident.type.endsWith('.crashed')) return undefined;
  const { definition: ran = change.definition } = eventFacts(incident);
  if (ran !== change.definition && incident.at - change.at > beforeMs) return undefined;
  const other = ran === change.definition ? '' : `, but it was running version ${ran}`;
  return `That was ${spanOf(incident.at - change.at)} after the change to version ${change.definition}${byText(change.by)}${other}`;
}

function repeatsText(context: StoryContext): string | undefined {
  const { troubles, own, first: began, focusAt, kind, subject } = context;
  if (context.incident?.type !== 'instance.crashed') return undefined;
  const [since, until] = [Math.min(focusAt - beforeMs, began?.at ?? Infinity), endOf(context)];
  const crashes = troubles.filter(
    ({ type, at }) => type === 'instance.crashed' && at >= since && at <= until,
  );
  const [first, last] = [crashes[0], crashes.at(-1)];
  if (first === undefined || last === undefined || first === last) return undefined;
  const count = `${gapIn(own, since, until) ? 'at least ' : ''}${times(crashes.length)}`;
  const goesOn = troubles.findLast(({ type, at }) => type === 'instance.crashed' && at > until);
  const later = goesOn ? `. It also crashed later, most recently ${atText(goesOn.at)}` : '';
  const who = kind === 'cell' ? `Instances on ${subject}` : subject;
  if (last.at - first.at < 1_000) return `${who} crashed ${count} within a second${later}`;
  return `${who} crashed ${count}, first ${atText(first.at)} and last ${atText(last.at)}${later}`;
}

/** The stop or the removal that was in force at the time. */
function stopText({ own, at, name }: StoryContext): string | undefined {
  const last = own.findLast(
    (one) => one.at < at + 1_000 && (one.type === 'lrp.removed' || eventFacts(one).instances !== undefined),
  );
  if (last?.type === 'lrp.removed') return `${name} was removed ${atText(last.at)}${byText(last.actor)}`;
  const isStop = last !== undefined && eventFacts(last).instances === 0;
  return isStop ? `${name} was stopped ${atText(last.at)}${byText(last.actor)}` : undefined;
}

/** Describes the drain of the subject cell, or the drain that stopped the subject's instances. */
function drainText({ kind, allEvents, incident, cellId, at }: StoryContext): string | undefined {
  const isCause = incident !== undefined && isForcedOut(incident);
  if (kind !== 'cell' && !isCause) return undefined;
  const until = (isCause ? incident.at : at) + 1_000;
  const last = allEvents.findLast(
    (one) =>
      one.subject === cellId &&
      one.at < until &&
      ['cell.draining', 'cell.undrained', 'cell.uncordoned'].includes(one.type),
  );
  if (last?.type !== 'cell.draining') return undefined;
  return `${personOf(last.actor ?? 'someone')} started the drain ${atText(last.at)}: ${cellId} ${clipped(last.message, 200)}`;
}

const byText = (actor: string | undefined): string => (actor ? ` by ${personOf(actor)}` : '');

const phrases: Readonly<Record<string, (where: string, when: number) => string>> = {
  running: (where, when) => `had been running${where} ${sinceText(when)}`,
  unready: (where, when) => `was running${where}, but had not been ready ${sinceText(when)}`,
  stopped: (where, when) => `had been stopped${where} ${atText(when)}`,
  starting: (where) => `was starting${where}`,
  waiting: (_, when) => `had been waiting to be scheduled ${sinceText(when)}`,
  crashed: (_, when) => `was down after crashing ${atText(when)}`,
  lost: (where, when) => `had been unreachable${where} ${sinceText(when)}`,
  completed: (where, when) => `had completed${where} ${atText(when)}`,
  failed: (where, when) => `had failed${where} ${atText(when)}`,
  cancelled: (_, when) => `had been cancelled ${atText(when)}`,
  present: (_, when) => `had been connected ${sinceText(when)}`,
};

function standingText({ name, state, since, cellId }: StateWithEvent): string {
  return `${name} ${phrases[state]?.(cellId === undefined || cellId === name ? '' : ` on ${cellId}`, since)}`;
}

function stateText(state: ClusterState, context: StoryContext): string {
  const { states, at } = context;
  const then = `State ${atText(at)}`;
  if (states.length === 0) return `${then}${absenceText(state, context)}`;
  const sorted = states.toSorted((a, b) => (naturalKey(a.name) < naturalKey(b.name) ? -1 : 1));
  const running = sorted.filter((one) => one.state === 'running');
  const cells = [...new Set(running.flatMap(({ cellId }) => cellId ?? []))].sort();
  const texts = [
    ...(running.length > 1
      ? [`${running.length} instances were running on ${someOf(cells, 4)}`]
      : running.map(standingText)),
    ...sorted.filter((one) => one.state !== 'running').map(standingText),
  ];
  return `${then}: ${someOf(texts, 4, ';')}`;
}

function absenceText(state: ClusterState, context: StoryContext): string {
  const { own, at, kind, name, subject } = context;
  const unknown = ': unknown';
  if (conclusionOf({ ...context, incident: undefined }) === 'unknown') return unknown;
  const isMade = ({ type }: ClusterEvent): boolean => type === 'lrp.desired' || type === 'task.desired';
  const last = own.findLast(
    (one) => one.at < at + 1_000 && (isMade(one) || ['lrp.removed', 'events.dropped'].includes(one.type)),
  );
  if (last?.type === 'lrp.removed') return ': it did not exist';
  if (last?.type === 'lrp.desired') return `: no instances of ${subject} were running`;
  if (last !== undefined) return unknown;
  const createdAt = kind === 'lrp' ? state.desired.get(name as ProcessGuid)?.value.createdAt : undefined;
  const madeAt = own[0] === undefined ? createdAt : isMade(own[0]) ? own[0].at : undefined;
  return madeAt !== undefined && madeAt > at
    ? `: it did not exist yet, and was created ${atText(madeAt)}`
    : unknown;
}

/** Returns the closest problem, however distant. */
export const otherProblem = ({ troubles, at }: StoryContext): ClusterEvent | undefined =>
  troubles.toSorted((a, b) => Math.abs(a.at - at) - Math.abs(b.at - at))[0];

function otherProblemText(context: StoryContext): string | undefined {
  const other = otherProblem(context);
  return other && `Closest recorded incident: ${incidentText(other)}`;
}

function nowText(state: ClusterState, { kind, name, own }: StoryContext): string | undefined {
  if (kind === 'cell') return `It is now ${state.cells.has(name as CellId) ? 'connected' : 'down'}`;
  if (kind !== 'lrp') return undefined;
  const desired = state.desired.get(name as ProcessGuid)?.value;
  if (desired === undefined || desired.removedAt !== undefined) {
    const removal = own.findLast(({ type }) => type === 'lrp.removed');
    return `${name} no longer exists${removal ? `: it was removed ${atText(removal.at)}${byText(removal.actor)}` : ''}`;
  }
  const end = own.findLast(({ type }) => type === 'lrp.removed');
  if (end !== undefined && end.at <= desired.createdAt)
    return `The earlier ${name} was removed ${atText(end.at)}${byText(end.actor)}. The current one was created ${atText(desired.createdAt)}`;
  const slots = [...(state.actual.get(desired.guid)?.values() ?? [])];
  const ready = slots.filter((one) =>
    serves({ ordinary: one.ordinary?.value, evacuating: one.evacuating?.value }),
  );
  const isDone = ready.length > 0 && ready.every((one) => one.ordinary?.value.state === 'COMPLETED');
  return `${name} is now on version ${desired.generation}, with ${ready.length} of ${plural(wantedInstances(desired), 'instance')} ${isDone ? 'completed' : 'ready'}`;
}
