/** Formats application plans and deployment steps for the CLI and the terminal UI. */

import type { ApplicationPlan, ServicePlan } from '../../api/applications/application-shapes.ts';
import type { Difference } from '../../api/status/plan-shapes.ts';
import { plural, someOf } from '../../base/core/text.ts';
import type { Step } from '../../model/application-record.ts';
import { instanceName } from '../../model/instance-name.ts';
import { differenceText, fieldText } from '../updates/definition-diff.ts';
import { foundText } from './adoption.ts';

/** The maximum number of instances or names listed individually. */
const listedMax = 6;

export const listed = (texts: readonly string[]): string => someOf(texts, listedMax);

const signs = { create: '+', update: '~', repeat: '~', keep: '~', remove: '-' } as const;

/** One change in the plan: a sign, a title and indented details. */
type Entry = readonly [sign: string, title: string, ...details: string[]];

/** `unchanged` names the other services, or is empty. */
export function planEntries(plan: ApplicationPlan): { entries: Entry[]; unchanged: string } {
  const { services, routes, secrets, volumes } = plan;
  const isChanged = ({ action, differences, reloads }: ServicePlan): boolean =>
    action !== 'keep' || differences.length > 0 || reloads !== undefined;
  const entries: Entry[] = [
    ...services.filter(isChanged).map(serviceEntry),
    ...routes.map(
      ({ name: route, action, differences }): Entry => [
        signs[action],
        `route ${route}`,
        ...differences.map(changeText),
      ],
    ),
    ...volumes.map(volumeEntry),
    ...secrets.map(
      ({ kind, name: own, action }): Entry => [
        signs[action],
        `${kind} ${own}${action === 'update' ? ' changed' : ''}`,
      ],
    ),
    ...plan.differences.map(ownEntry),
  ];
  if (plan.revision === undefined && entries.length === 0)
    entries.push(['+', "no services to run: only the application's name and history are stored"]);
  const same = services.filter((one) => !isChanged(one)).map((one) => one.name);
  return { entries, unchanged: listed(same) };
}

function ownEntry(difference: Difference): Entry {
  const { field, before, after } = difference;
  if (after === undefined) return ['-', field];
  if (after === 'new') return ['+', field];
  return before === undefined ? ['+', field, after] : ['~', changeText(difference)];
}

/** Hides environment variable values, which may be secret and could end up in CI logs. */
function changeText(difference: Difference): string {
  const { before, after } = difference;
  const field = fieldText(difference.field);
  if (after === undefined) return `${field} removed`;
  if (after === 'changed') return `${field} changed`;
  if (field.startsWith('env ')) return `${field} ${before === undefined ? 'added' : 'changed'}`;
  return before === undefined ? `${field}: ${after}` : differenceText(difference);
}

function serviceEntry(service: ServicePlan): Entry {
  const {
    name,
    action,
    isFirst,
    differences,
    moves,
    stops,
    unplaced,
    stopFirst = [],
    snapshots = [],
    deletes,
    dialled,
  } = service;
  const nameOf = ({ guid, index }: { readonly guid: string; readonly index: number }) =>
    instanceName(guid, index);
  const line = (title: string, texts: readonly string[]): string[] =>
    texts.length === 0 ? [] : [`${title}: ${listed(texts)}`];
  const starts = moves.filter(({ from }) => from === undefined);
  const replaced = moves.filter(({ from }) => from !== undefined);
  return [
    signs[action],
    `service ${name}${isFirst === true ? ' (first, because another service takes over its port, name or volume)' : ''}`,
    ...differences.map(changeText),
    ...(service.reloads ?? []).map(
      ({ path, signal }) => `sends ${signal} to reload ${path}, without replacing instances`,
    ),
    ...[...Map.groupBy(action === 'keep' ? [] : dialled, ({ port }) => port)].map(
      ([port, all]) => `opens port ${port} for ${listed(all.map(({ by }) => by))}`,
    ),
    ...line(
      'starts',
      starts.map((one) => `${nameOf(one)} on ${one.to}`),
    ),
    ...line(
      'replaces',
      replaced.map(
        (one) => `${nameOf(one)} ${one.from === one.to ? `on ${one.to}` : `${one.from} → ${one.to}`}`,
      ),
    ),
    ...line(
      'stops',
      stops.map((one) => (one.from === undefined ? nameOf(one) : `${nameOf(one)} on ${one.from}`)),
    ),
    ...[...Map.groupBy(stopFirst, ({ reason }) => reason)].map(
      ([reason, all]) => `stops before its replacement starts: ${listed(all.map(nameOf))} (${reason})`,
    ),
    ...line(
      `takes a snapshot${service.snapshotsEarly ? ' while the old instance is running' : ''}`,
      snapshots,
    ),
    ...[...Map.groupBy(unplaced, ({ refusal }) => refusal.message)].map(([message, all]) => {
      const { nearest } = all[0]?.refusal ?? {};
      return `CANNOT BE SCHEDULED: ${listed(all.map(nameOf))}: ${message}${nearest ? `; the closest match is ${nearest.cellId}, which is missing ${nearest.lacks}` : ''}`;
    }),
    ...line('STARTS WITHOUT the data in these anonymous volumes', deletes),
  ];
}

function volumeEntry({
  name,
  action,
  folder,
  differences,
  adopts = [],
  pause,
  failover,
}: ApplicationPlan['volumes'][number]): Entry {
  const details = [...differences.map(changeText), ...[failover ?? [], pause ?? []].flat()];
  switch (action) {
    case 'create':
    case 'update':
      return [signs[action], `volume ${name}`, ...details];
    case 'adopt':
      return [
        '+',
        `volume ${name}`,
        ...adopts.map(
          (one) => `${one.name === name ? '' : `${one.name} `}adopts Docker volume ${foundText(one)}`,
        ),
        ...details,
      ];
    case 'fill':
      return ['+', `volume ${name}`, `populated once from ${folder}`, ...details];
    case 'outdated':
      return [
        '~',
        `volume ${name}`,
        `${folder} has changed since it was copied into the volume. The volume keeps its current data unless you run 'skep up' with --refill`,
        ...details,
      ];
    case 'refill':
      return [
        '~',
        `volume ${name}`,
        `its data is replaced with the contents of ${folder}. A copy of the previous data is retained`,
        ...details,
      ];
    case 'leave':
      return ['~', `volume ${name}`, 'no longer mounted by any service. Its data is kept'];
  }
}

/** The confirmation prompt for a plan. Mentions changes that are hard to undo. */
export function planQuestion({ name, services }: ApplicationPlan): string {
  const removed = services.filter(({ action }) => action === 'remove').map((one) => one.name);
  const unplaced = services.reduce((sum, one) => sum + one.unplaced.length, 0);
  const warning = unplaced === 0 ? '' : `${plural(unplaced, 'instance')} cannot be scheduled. `;
  return `${warning}Apply these changes to ${name}${removed.length === 0 ? '' : ` and remove ${listed(removed)}`}?`;
}

const stepWords = {
  create: ['starting', 'started'],
  update: ['updating', 'updated'],
  keep: ['unchanged', 'unchanged'],
  repeat: ['running again', 'ran again'],
  remove: ['removing', 'removed'],
} as const;

export function stepWord({ kind, action, state }: Step): string {
  if (state === 'going') return stepWords[action][0];
  if (state === 'done') return kind === 'route' && action === 'create' ? 'added' : stepWords[action][1];
  return state;
}
