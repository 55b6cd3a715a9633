/**
 * Builds the `skep why` response: why something is or is not running, and why it runs where it does. Uses only facts
 * from records and cells.
 */

import { atText } from '../../api/moments.ts';
import type { Why } from '../../api/status/why-shapes.ts';
import type { RolloutView } from '../../api/updates/rollout-routes.ts';
import type { ActivityAnswer } from '../../api/workloads/instance-activity.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellPresence } from '../../model/cell.ts';
import { faultyCells } from '../../model/crash-history.ts';
import { type DesiredLrp, indexesText, isWanted, wantedInstances } from '../../model/desired-lrp.ts';
import type { ClusterEvent } from '../../model/event.ts';
import { type CellId, instanceName, type Millis, type ProcessGuid, type TaskGuid } from '../../model/ids.ts';
import { needsOf } from '../../model/needs.ts';
import { keepsCrashing } from '../../model/restart-policy.ts';
import type { Roster } from '../../model/roster.ts';
import { isShortOfAddresses, noAddressLeft, type Service } from '../../model/service.ts';
import type { Task } from '../../model/task.ts';
import { allMounts, mountText } from '../../model/volume-use.ts';
import { rolloutText } from '../updates/rollout-text.ts';
import { isAsleep } from '../workloads/autoscale-text.ts';
import { lastCrashText } from '../workloads/crash-text.ts';
import { endedSidecarsText, sidecarsText } from '../workloads/sidecar-text.ts';
import { type Definitions, type Explanation, explainInstance } from './why-instance.ts';
import { explainTask } from './why-task.ts';

interface Held<T> {
  readonly value: T;
}

/** The subset of the cluster state that explanations use. */
export interface WhyState {
  readonly desired: ReadonlyMap<ProcessGuid, Held<DesiredLrp>>;
  readonly actual: ReadonlyMap<
    ProcessGuid,
    ReadonlyMap<
      number,
      {
        readonly ordinary?: Held<ActualLrp> | undefined;
        readonly suspect?: Held<ActualLrp> | undefined;
        readonly evacuating?: Held<ActualLrp> | undefined;
      }
    >
  >;
  readonly definitions: Definitions;
  readonly tasks: ReadonlyMap<TaskGuid, Held<Task>>;
  readonly cells: ReadonlyMap<CellId, { readonly value: CellPresence }>;
  readonly leader: unknown;
  readonly roster?: Held<Roster> | undefined;
  readonly services?: ReadonlyMap<ProcessGuid, Held<Service>> | undefined;
  readonly events: ReadonlyMap<string, ClusterEvent>;
}

export interface WhyQuestion {
  readonly guid: string;
  readonly index?: number | undefined;
  readonly now: Millis;
  /** The restart or update of the LRP, if there is one. */
  readonly rollout?: RolloutView | undefined;
  /** A description of the LRP's autoscaling status. */
  readonly scaling?: string | undefined;
  /** A description of how volumes restrict its placement. */
  readonly homes?: string | undefined;
  /** Current activity reported by cells, by instance GUID. */
  readonly told?: ReadonlyMap<string, ActivityAnswer> | undefined;
}

const eventsMax = 50;
/** Caps the list at a useful length. Instances that are not running come first. */
const instancesMax = 200;

/**
 * Returns undefined if the name is in neither the state nor the event log. Throws `ResourceNotFound` for an unknown
 * index.
 */
export function explain(state: WhyState, question: WhyQuestion): Why | undefined {
  const { guid, index } = question;
  const subject = index === undefined ? guid : instanceName(guid, index);
  const events = eventsAbout(state, subject);
  const desired = state.desired.get(guid as ProcessGuid)?.value;
  const slots = state.actual.get(guid as ProcessGuid);
  const task = state.tasks.get(guid as TaskGuid)?.value;
  if (desired !== undefined || slots !== undefined) {
    const instances = explainAll(state, question);
    if (index !== undefined && instances.length === 0) throw noSuchIndex(desired, guid, index);
    return {
      subject,
      ...summarise(desired, instances, question, addressText(state, desired)),
      instances: instances.slice(0, instancesMax),
      ...(index === undefined ? taskPart(state, task) : {}),
      events,
    };
  }
  if (task !== undefined) {
    const told = explainTask(state, task);
    return { subject, summary: told.summary, instances: [], task: { task, ...told }, events };
  }
  const last = events.at(-1);
  if (last === undefined) return undefined;
  const summary = `"${subject}" no longer exists. Last event, ${atText(last.at)}: ${last.message}`;
  return { subject, summary, instances: [], events };
}

function taskPart(state: WhyState, task: Task | undefined): Pick<Why, 'task'> {
  return task === undefined ? {} : { task: { task, ...explainTask(state, task) } };
}

type Instance = Why['instances'][number];

/** The cell's report as structured data, so that programs need not parse the summary. */
function toldOf({ told }: WhyQuestion, { instanceGuid }: ActualLrp): Pick<Instance, 'doing' | 'silence'> {
  const { doing, silence } = (instanceGuid === undefined ? undefined : told?.get(instanceGuid)) ?? {};
  return { ...(doing === undefined ? {} : { doing }), ...(silence === undefined ? {} : { silence }) };
}

/** Explains each instance. Those that are not running come first, then the rest by index. */
function explainAll(state: WhyState, question: WhyQuestion): Instance[] {
  const { guid, index, now, told } = question;
  const { cells, leader, desired, definitions, roster } = state;
  const around = { cells, leader, desired, definitions, roster, told };
  const slots = state.actual.get(guid as ProcessGuid) ?? new Map<number, never>();
  const avoids = avoidedText(slots, now);
  const indexes = index === undefined ? [...slots.keys()].sort((a, b) => a - b) : [index];
  const instances = indexes.flatMap((i) => {
    const { ordinary, suspect, evacuating } = slots.get(i) ?? {};
    const records = [ordinary?.value, suspect?.value, evacuating?.value].filter((lrp) => lrp !== undefined);
    return records.map((actual) => {
      const replacement = actual.presence === 'ORDINARY' ? undefined : ordinary?.value;
      const explained = explainInstance(around, actual, replacement, now);
      return {
        actual,
        ...explained,
        ...toldOf(question, actual),
        summary: explained.summary + (isWell(actual) && index === undefined ? '' : avoids),
      };
    });
  });
  return instances.sort((a, b) => Number(isWell(a.actual)) - Number(isWell(b.actual)));
}

/** The cells on which the LRP keeps crashing. All its instances avoid them. */
function avoidedText(
  slots: ReadonlyMap<number, { readonly ordinary?: Held<ActualLrp> | undefined }>,
  now: Millis,
): string {
  const histories = [...slots.values()].map(({ ordinary }) => ordinary?.value.crashes);
  const cells = [...faultyCells(histories, now)].sort(([a], [b]) => (a < b ? -1 : 1));
  if (cells.length === 0) return '';
  const listed = cells.map(([cellId, count]) => `${cellId} (${count})`).join(', ');
  return `; these hosts are used only as a last resort, because the service crashed there in the last five minutes: ${listed}`;
}

const isWell = (lrp: ActualLrp): boolean =>
  lrp.state === 'COMPLETED' ||
  (lrp.state === 'RUNNING' && lrp.presence === 'ORDINARY' && lrp.retire === undefined && lrp.routable);

function summarise(
  desired: DesiredLrp | undefined,
  instances: readonly Instance[],
  { guid, index, now, rollout, scaling = '', homes = '' }: WhyQuestion,
  address: string,
): Pick<Why, 'summary' | 'head'> {
  const [first] = instances;
  if (index !== undefined && first !== undefined) return { summary: first.summary, head: '' };
  const counted = countedText(desired, instances, now);
  const changes = rollout === undefined ? '' : rolloutText(guid, rollout);
  const sidecars = counted.isAll && desired?.sidecars ? `sidecars: ${sidecarsText(desired)}` : '';
  const endedSidecars = [...new Set(instances.flatMap(({ actual }) => actual.endedSidecars ?? []))];
  const ended = counted.isAll ? endedSidecarsText({ endedSidecars }) : '';
  const head = [counted.text, ended, changes, address, scaling, sidecars, counted.isAll ? homes : '']
    .filter((text) => text !== '')
    .join('; ');
  if (counted.isAll || first === undefined) return { summary: head };
  const name = instanceName(first.actual.guid, first.actual.index);
  return { summary: `${head}; ${name} ${first.summary}`, head };
}

function addressText({ services = new Map() }: WhyState, desired: DesiredLrp | undefined): string {
  return desired !== undefined && isShortOfAddresses(desired, services) ? `it ${noAddressLeft}` : '';
}

/** `isAll` means that the summary needs no extra sentence about the first instance. */
function countedText(
  desired: DesiredLrp | undefined,
  instances: readonly Instance[],
  now: Millis,
): { readonly text: string; readonly isAll: boolean } {
  const all = (text: string) => ({ text, isAll: true });
  const [first] = instances;
  if (desired === undefined || desired.removedAt !== undefined) {
    return all(
      first === undefined
        ? 'it was removed'
        : `the service was removed; instances still stopping: ${instances.length}`,
    );
  }
  const wanted = wantedInstances(desired);
  if (isAsleep(desired)) return all('it is asleep');
  if (wanted === 0) {
    const isNowhere = desired.everyCell === true;
    const folders = allMounts(desired)
      .filter(({ kind }) => kind === 'host')
      .map(mountText);
    const needs = [needsOf(desired)?.text ?? [], folders].flat().join('; ');
    return all(
      isNowhere
        ? `no host is currently eligible; the service will start on any host that becomes eligible${needs ? `. Requirements: ${needs}` : ''}`
        : 'the service is scaled to 0, so nothing is running',
    );
  }
  const well = instances.filter(({ actual }) => isWell(actual)).length;
  if (well >= wanted && (first === undefined || isWell(first.actual))) {
    const crashing = instances.filter(({ actual }) => keepsCrashing(actual, now));
    if (crashing.length > 0) return all(crashingText(wanted, crashing));
    const completed = instances.filter(({ actual }) => actual.state === 'COMPLETED').length;
    if (completed > 0)
      return all(wanted === 1 ? 'it has completed' : `${completed} of ${wanted} instances have completed`);
    return all(wanted === 1 ? 'its only instance is running' : `all ${wanted} instances are running`);
  }
  const counted = `${well} of ${wanted} ready`;
  if (first === undefined) return all(`${counted}: the scheduler has not created the instances yet`);
  if (isWell(first.actual))
    return all(`${counted}: the scheduler has not created the remaining instances yet`);
  return { text: counted, isAll: false };
}

function crashingText(wanted: number, crashing: readonly Instance[]): string {
  const worst = crashing.reduce((one, other) =>
    other.actual.crashCount > one.actual.crashCount ? other : one,
  );
  const { guid, index, crashCount } = worst.actual;
  const last = `${crashCount} times, last error: ${lastCrashText(worst.actual)}`;
  if (wanted === 1) return `its only instance is running, but keeps crashing (${last})`;
  const some = crashing.length === 1 ? '1 keeps' : `${crashing.length} keep`;
  return `${wanted} are running, but ${some} crashing (${instanceName(guid, index)} ${last})`;
}

function noSuchIndex(desired: DesiredLrp | undefined, guid: string, index: number): SkepError {
  const said =
    desired !== undefined && isWanted(desired, index)
      ? 'the scheduler has not created the instance yet'
      : `valid indexes: ${desired === undefined ? 'none' : indexesText(desired)}`;
  return new SkepError('ResourceNotFound', `service "${guid}" has no instance ${index}: ${said}`, {
    field: 'index',
  });
}

/** The newest events, oldest first. `web` also covers `web/2`. */
function eventsAbout(state: WhyState, subject: string): ClusterEvent[] {
  const found: ClusterEvent[] = [];
  for (const event of state.events.values()) {
    if (event.subject === subject || event.subject.startsWith(`${subject}/`)) found.push(event);
  }
  return found.slice(-eventsMax);
}

export type { Explanation };
