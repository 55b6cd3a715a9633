/** What a row or a page is about. thing-actions.ts says what can be done with each kind. */
import type { ApplicationRow } from '../../../api/applications/application-shapes.ts';
import type { Named } from '../../../api/names.ts';
import type { RouteView } from '../../../api/routes/edge-routes.ts';
import type { ScheduleView } from '../../../api/schedules/schedule-routes.ts';
import { newestLog } from '../../../api/schedules/schedule-text.ts';
import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import { lrpNameOf } from '../../../model/application-names.ts';
import { withSidecarName } from '../../../model/sidecar-use.ts';
import type { LogRequest } from '../log-request.ts';
import { type MetricSubject, type Subject, seriesOf, subjectName, type Target } from '../subject.ts';

interface Called<K extends string> {
  readonly kind: K;
  /** As commands take it. */
  readonly name: string;
}

export interface Things {
  readonly application: Called<'application'> & { readonly application: ApplicationRow };
  readonly service: Called<'service'> & Target;
  /** Its subject is the service or the instance that has it. */
  readonly sidecar: Called<'sidecar'> & Target & { readonly sidecar: string };
  readonly instance: Called<'instance'> & Target;
  readonly task: Called<'task'> & Target;
  readonly host: Called<'host'> & Target;
  readonly volume: Called<'volume'> & { readonly volume: VolumeView };
  readonly route: Called<'route'> & { readonly route: RouteView };
  readonly schedule: Called<'schedule'> & { readonly schedule: ScheduleView };
}

export type ThingKind = keyof Things;
export type Thing = Things[ThingKind];
export type SubjectThing = Extract<Thing, Target>;

const kinds = { cell: 'host', lrp: 'service', instance: 'instance', task: 'task' } as const;

export const thingOf = (subject: Subject, values: Target['values'] = {}): SubjectThing => ({
  kind: kinds[subject.kind],
  name: subjectName(subject),
  subject,
  values,
});

/** For the kinds that need nothing but their names. */
export function thingNamed({ kind, name, index, isAway }: Named): SubjectThing {
  if (kind === 'host') return thingOf({ kind: 'cell', id: name }, isAway ? { state: 'lost' } : {});
  if (kind === 'task') return thingOf({ kind, guid: name });
  return thingOf(index === undefined ? { kind: 'lrp', guid: name } : { kind: 'instance', guid: name, index });
}

export const sidecarThing = (subject: Subject, sidecar: string): Thing => ({
  kind: 'sidecar',
  name: withSidecarName(subjectName(subject), sidecar),
  subject,
  values: {},
  sidecar,
});

export const applicationThing = (application: ApplicationRow): Thing => ({
  kind: 'application',
  name: application.name,
  application,
});
export const volumeThing = (volume: VolumeView): Thing => ({ kind: 'volume', name: volume.text, volume });
export const routeThing = (route: RouteView): Thing => ({ kind: 'route', name: route.name, route });
export const scheduleThing = (schedule: ScheduleView): Thing => ({
  kind: 'schedule',
  name: schedule.name,
  schedule,
});

/** An older server names only the services that exist, and not where they run. */
export const membersOf = ({
  name,
  members,
  versions,
}: ApplicationRow): NonNullable<ApplicationRow['members']> =>
  members ??
  versions.map(({ service }) => ({ service, guid: lrpNameOf(name, service), cells: [], sidecars: [] }));

/** The LRPs that it has, belongs to, or leads to. */
export function lrpsOf(thing: Thing): readonly string[] {
  switch (thing.kind) {
    case 'application':
      return membersOf(thing.application).map(({ guid }) => guid);
    case 'volume':
      return [...new Set(thing.volume.users.flatMap(({ kind, guid }) => (kind === 'lrp' ? guid : [])))];
    case 'route':
      return thing.route.targets.map(({ guid }) => guid);
    case 'schedule':
      return 'service' in thing.schedule.job ? [thing.schedule.job.service] : [];
    default:
      return thing.subject.kind === 'lrp' || thing.subject.kind === 'instance' ? [thing.subject.guid] : [];
  }
}

function logTargets(thing: Thing, at: number | undefined): readonly LogRequest['target'][] {
  if (thing.kind === 'task') return [{ task: thing.name }];
  if (thing.kind === 'schedule') {
    const runs = thing.schedule.runs.filter((run) => at === undefined || run.at <= at);
    const task = newestLog({ ...thing.schedule, runs });
    return task === undefined ? [] : [{ task }];
  }
  if ('subject' in thing && thing.subject.kind === 'instance')
    return [{ instance: subjectName(thing.subject) }];
  return lrpsOf(thing).map((lrp) => ({ lrp }));
}

/** The output of these things. Undefined: they have none. */
export function logRequestOf(things: readonly Thing[], at?: number): LogRequest | undefined {
  const all = things.flatMap((thing) => logTargets(thing, at));
  const [target, ...beside] = new Map(all.map((one) => [JSON.stringify(one), one])).values();
  const [sidecar, ...others] = new Set(
    things.map((one) => (one.kind === 'sidecar' ? one.sidecar : undefined)),
  );
  const only = things.length === 1 ? things[0] : undefined;
  return (
    target && {
      target,
      ...(beside.length > 0 && { beside }),
      tail: 200,
      previous: false,
      ...(sidecar !== undefined && others.length === 0 && { sidecar }),
      ...(only?.kind === 'application' && { application: only.name }),
    }
  );
}

/** Undefined: no series is kept about it. */
export function chartOf(thing: Thing): MetricSubject | undefined {
  if ('subject' in thing) return seriesOf(thing.subject);
  return thing.kind === 'volume' || thing.kind === 'route'
    ? { kind: thing.kind, name: thing.name }
    : undefined;
}
