/** The conclusion of a story. It says what came after what, and never that one caused the other. */
import { atText, sinceText } from '../../../api/moments.ts';
import { eventText } from '../../../api/status/event-text.ts';
import type { Change, Story } from '../../../api/story/story-shapes.ts';
import { clipped, plural, someOf } from '../../../base/core/text.ts';
import { naturalKey, spanOf, times } from '../../../base/core/words.ts';
import { wantedInstances } from '../../../model/desired-lrp.ts';
import { isAbout, type JournalEvent } from '../../../model/event.ts';
import { eventFacts } from '../../../model/event-facts.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { afterMs, beforeMs, gapIn, isBeforeEvents, type Scene } from './scene.ts';
import { endOf } from './sequel.ts';
import type { Known } from './states.ts';

export function verdictOf(scene: Scene): Story['verdict'] {
  const { incident, own, at } = scene;
  if (incident !== undefined) return 'trouble';
  return isBeforeEvents(scene) || gapIn(own, at - beforeMs, at + afterMs) ? 'unknown' : 'calm';
}

export function summaryOf(
  state: ClusterState,
  scene: Scene,
  change: Change | undefined,
  sequel: readonly JournalEvent[],
): string[] {
  const { incident } = scene;
  const sentences =
    incident === undefined
      ? [calmText(scene), stateText(state, scene), otherTroubleText(scene)]
      : [
          incidentText(incident),
          changeText(incident, change),
          repeatsText(scene),
          responseText(scene, incident, sequel),
          stateText(state, scene),
        ];
  return [...sentences, nowText(state, scene)].flatMap((text) => (text ? `${text}.` : []));
}

function calmText(scene: Scene): string {
  if (verdictOf(scene) === 'unknown')
    return 'Skep cannot say whether something was wrong: it lacks events of that time';
  const what = scene.kind === 'lrp' || scene.kind === 'cell' ? 'no crash and no lost host' : 'no failure';
  return `Skep recorded ${what} in the ${spanOf(beforeMs)} before that time, or in the ${spanOf(afterMs)} after it`;
}

function incidentText(event: JournalEvent): string {
  const { type, subject, cellId, at, cause, count } = event;
  const when = `${atText(at)}${cellId === undefined ? '' : ` on ${cellId}`}`;
  const text = clipped(eventText(event), 300);
  if (type === 'alert.sent') return `An alert to ${subject} ${atText(at)} was ${text}`;
  if (type === 'cell.lost') return `${subject} was lost ${atText(at)}: ${text}`;
  if (type === 'instance.suspect')
    return `${count ? `${count} instances of ${subject} lost their` : `${subject} lost its`} host ${cellId} ${atText(at)}`;
  if (type !== 'instance.crashed') return `${subject} ${when}: ${text}`;
  if (cause?.code !== 'out-of-memory') return `${subject} crashed ${when}: ${text}`;
  // Only a child may have been killed. Then the text goes on with how the main process ended.
  return `${subject} was killed for memory ${when}${text.includes(',') ? `: ${text}` : ''}`;
}

function changeText(incident: JournalEvent, change: Change | undefined): string | undefined {
  if (change?.definition === undefined || !incident.type.endsWith('.crashed')) return undefined;
  const { definition: ran = change.definition } = eventFacts(incident);
  const by = change.by === undefined ? '' : ` by ${change.by}`;
  const other = ran === change.definition ? '' : `, but it ran definition ${ran}`;
  return `That was ${spanOf(incident.at - change.at)} after the change to definition ${change.definition}${by}${other}`;
}

function repeatsText(scene: Scene): string | undefined {
  const { troubles, own, focusAt, kind, subject } = scene;
  const [since, until] = [focusAt - beforeMs, endOf(scene)];
  const crashes = troubles.filter(
    ({ type, at }) => type === 'instance.crashed' && at >= since && at <= until,
  );
  const [first, last] = [crashes[0], crashes.at(-1)];
  if (first === undefined || last === undefined || first === last) return undefined;
  const count = `${gapIn(own, since, until) ? 'at least ' : ''}${times(crashes.length)}`;
  const goesOn = troubles.findLast(({ type, at }) => type === 'instance.crashed' && at > until);
  const later = goesOn ? `. It crashed later too, most recently ${atText(goesOn.at)}` : '';
  const who = kind === 'cell' ? `Instances on ${subject}` : subject;
  return `${who} crashed ${count}, first ${atText(first.at)} and last ${atText(last.at)}${later}`;
}

function responseText(
  scene: Scene,
  incident: JournalEvent,
  sequel: readonly JournalEvent[],
): string | undefined {
  // What starts after somebody changed the LRP is not Skep's answer to the incident.
  const changedAt = sequel.find(({ type, actor }) => type.startsWith('lrp.') && actor)?.at ?? Infinity;
  const unaided = [incident, ...sequel.filter(({ at }) => at < changedAt)];
  const back = unaided.find((event) => eventFacts(event).returnsTo !== undefined);
  const alert = sequel.find((event) => event.type === 'alert.sent' && !eventFacts(event).isResolved);
  const did = [
    scene.kind === 'cell' && incident.type === 'cell.lost' ? undefined : restartText(incident, unaided),
    back && `began a rollback to definition ${eventFacts(back).returnsTo} ${atText(back.at)}`,
    alert && `sent an alert to ${alert.subject} ${atText(alert.at)}`,
  ].filter((text) => text !== undefined);
  if (did.length === 0) return undefined;
  return `Skep ${new Intl.ListFormat('en').format(did)}`;
}

function restartText(incident: JournalEvent, events: readonly JournalEvent[]): string | undefined {
  if (eventFacts(incident).isFinal) return 'did not start it again, as its restart policy says';
  const own = events.filter((event) => isAbout(event, incident.subject));
  if (incident.type === 'instance.suspect') {
    const first = own.find(({ type }) => type === 'instance.running' || type === 'instance.recovered');
    if (first === undefined) return undefined;
    if (first.type === 'instance.recovered') return `kept it, because the host came back ${atText(first.at)}`;
    return `had a replacement running on ${first.cellId} ${atText(first.at)}`;
  }
  const turns = own.filter(({ type }) =>
    ['instance.crashed', 'instance.placed', 'instance.running'].includes(type),
  );
  const restarts = turns.filter(
    (event, place) =>
      event.type === 'instance.crashed' && (eventFacts(event).isRestarted || place + 1 < turns.length),
  );
  return restarts.length === 0
    ? undefined
    : `started it again${restarts.length > 1 ? ` ${times(restarts.length)}` : ''}`;
}

const phrases: Readonly<Record<string, (where: string, when: number) => string>> = {
  running: (where, when) => `ran${where} ${sinceText(when)}`,
  starting: (where) => `was starting${where}`,
  waiting: (_, when) => `waited for a place ${sinceText(when)}`,
  crashed: (_, when) => `was down after its crash ${atText(when)}`,
  lost: (where, when) => `was lost${where} ${sinceText(when)}`,
  completed: (where, when) => `had completed${where} ${atText(when)}`,
  failed: (where, when) => `had failed${where} ${atText(when)}`,
  cancelled: (_, when) => `had been cancelled ${atText(when)}`,
  present: (_, when) => `was present ${sinceText(when)}`,
};

function standingText({ name, state, since, cellId }: Known): string {
  return `${name} ${phrases[state]?.(cellId === undefined || cellId === name ? '' : ` on ${cellId}`, since)}`;
}

function stateText(state: ClusterState, scene: Scene): string {
  const { states, at } = scene;
  const then = `The state ${atText(at)}`;
  if (states.length === 0) return `${then}${absenceText(state, scene)}`;
  const sorted = states.toSorted((a, b) => (naturalKey(a.name) < naturalKey(b.name) ? -1 : 1));
  const running = sorted.filter((one) => one.state === 'running');
  const cells = [...new Set(running.flatMap(({ cellId }) => cellId ?? []))].sort();
  const texts = [
    ...(running.length > 1
      ? [`${running.length} instances ran on ${someOf(cells, 4)}`]
      : running.map(standingText)),
    ...sorted.filter((one) => one.state !== 'running').map(standingText),
  ];
  return `${then}: ${someOf(texts, 4, ';')}`;
}

function absenceText(state: ClusterState, scene: Scene): string {
  const { own, at, kind, name, subject } = scene;
  const unknown = ' is not known';
  if (verdictOf({ ...scene, incident: undefined }) === 'unknown') return unknown;
  const isMade = ({ type }: JournalEvent): boolean => type === 'lrp.desired' || type === 'task.desired';
  const last = own.findLast(
    (one) => one.at <= at && (isMade(one) || ['lrp.removed', 'events.dropped'].includes(one.type)),
  );
  if (last?.type === 'lrp.removed') return `: it had been removed ${atText(last.at)}`;
  if (last?.type === 'lrp.desired') return `: no instance of ${subject} ran`;
  if (last !== undefined) return unknown;
  const createdAt = kind === 'lrp' ? state.desired.get(name as ProcessGuid)?.value.createdAt : undefined;
  const madeAt = own[0] === undefined ? createdAt : isMade(own[0]) ? own[0].at : undefined;
  return madeAt !== undefined && madeAt > at
    ? `: it did not exist yet, and was created ${atText(madeAt)}`
    : unknown;
}

/** The nearest one at any time. */
export const otherTrouble = ({ troubles, at }: Scene): JournalEvent | undefined =>
  troubles.toSorted((a, b) => Math.abs(a.at - at) - Math.abs(b.at - at))[0];

function otherTroubleText(scene: Scene): string | undefined {
  const other = otherTrouble(scene);
  return other && `The nearest trouble on record: ${incidentText(other)}`;
}

function nowText(state: ClusterState, { kind, name, own }: Scene): string | undefined {
  if (kind === 'cell') return `Now it is ${state.cells.has(name as CellId) ? 'present' : 'away'}`;
  if (kind !== 'lrp') return undefined;
  const desired = state.desired.get(name as ProcessGuid)?.value;
  if (desired === undefined || desired.removedAt !== undefined) {
    const removal = own.findLast(({ type }) => type === 'lrp.removed');
    const by = removal?.actor === undefined ? '' : ` by ${removal.actor}`;
    return `Now ${name} does not exist${removal ? `: it was removed ${atText(removal.at)}${by}` : ''}`;
  }
  const slots = [...(state.actual.get(desired.guid)?.values() ?? [])];
  const running = slots.filter((one) =>
    [one.ordinary, one.evacuating].some((it) => it?.value.state === 'RUNNING'),
  );
  return `Now ${name} has definition ${desired.generation}, and ${running.length} of ${plural(wantedInstances(desired), 'instance')} running`;
}
