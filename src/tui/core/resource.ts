/** The resource that a row or page represents. `resourceActions` defines the actions for each kind. */
import type { ApplicationRow } from '../../api/applications/application-shapes.ts';
import type { Named } from '../../api/names.ts';
import type { RouteView } from '../../api/routes/edge-routes.ts';
import type { ScheduleView } from '../../api/schedules/schedule-routes.ts';
import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { newestLog } from '../../wording/schedules/schedule-text.ts';
import { type MetricSubject, type Subject, seriesOf, subjectName, type Target } from './actions/subject.ts';
import type { LogRequest } from './log-request.ts';

interface Called<K extends string> {
  readonly kind: K;
  /** The name as used in commands. */
  readonly name: string;
}

export interface Resources {
  readonly application: Called<'application'> & { readonly application: ApplicationRow };
  readonly service: Called<'service'> & Target;
  /** A sidecar's subject is the service or instance it belongs to. */
  readonly sidecar: Called<'sidecar'> & Target & { readonly sidecar: string };
  readonly instance: Called<'instance'> & Target;
  readonly task: Called<'task'> & Target;
  readonly host: Called<'host'> & Target;
  readonly volume: Called<'volume'> & { readonly volume: VolumeView };
  readonly route: Called<'route'> & { readonly route: RouteView };
  readonly schedule: Called<'schedule'> & { readonly schedule: ScheduleView };
}

export type ResourceKind = keyof Resources;
export type Resource = Resources[ResourceKind];
export type SubjectResource = Extract<Resource, Target>;

const kinds = { cell: 'host', lrp: 'service', instance: 'instance', task: 'task' } as const;

export const resourceOf = (subject: Subject, values: Target['values'] = {}): SubjectResource => ({
  kind: kinds[subject.kind],
  name: subjectName(subject),
  subject,
  values,
});

/** Builds a resource for the kinds that only need a name. */
export function resourceNamed({ kind, name, index, isAway }: Named): SubjectResource {
  if (kind === 'host') return resourceOf({ kind: 'cell', id: name }, isAway ? { state: 'lost' } : {});
  if (kind === 'task') return resourceOf({ kind, guid: name });
  return resourceOf(
    index === undefined ? { kind: 'lrp', guid: name } : { kind: 'instance', guid: name, index },
  );
}

export const sidecarResource = (subject: Subject, sidecar: string): Resource => ({
  kind: 'sidecar',
  name: withSidecarName(subjectName(subject), sidecar),
  subject,
  values: {},
  sidecar,
});

export const applicationResource = (application: ApplicationRow): Resource => ({
  kind: 'application',
  name: application.name,
  application,
});
export const volumeResource = (volume: VolumeView): Resource => ({
  kind: 'volume',
  name: volume.text,
  volume,
});
export const routeResource = (route: RouteView): Resource => ({ kind: 'route', name: route.name, route });
export const scheduleResource = (schedule: ScheduleView): Resource => ({
  kind: 'schedule',
  name: schedule.name,
  schedule,
});

/** Returns the LRPs that a resource contains, belongs to or routes to. */
export function lrpsOf(resource: Resource): readonly string[] {
  switch (resource.kind) {
    case 'application':
      return resource.application.members.map(({ guid }) => guid);
    case 'volume':
      return [...new Set(resource.volume.users.flatMap(({ kind, guid }) => (kind === 'lrp' ? guid : [])))];
    case 'route':
      return resource.route.targets.map(({ guid }) => guid);
    case 'schedule':
      return 'service' in resource.schedule.job ? [resource.schedule.job.service] : [];
    default:
      return resource.subject.kind === 'lrp' || resource.subject.kind === 'instance'
        ? [resource.subject.guid]
        : [];
  }
}

function logTargets(resource: Resource, at: number | undefined): readonly LogRequest['target'][] {
  if (resource.kind === 'task') return [{ task: resource.name }];
  if (resource.kind === 'schedule') {
    const runs = resource.schedule.runs.filter((run) => at === undefined || run.at <= at);
    const task = newestLog({ ...resource.schedule, runs });
    return task === undefined ? [] : [{ task }];
  }
  if ('subject' in resource && resource.subject.kind === 'instance')
    return [{ instance: subjectName(resource.subject) }];
  return lrpsOf(resource).map((lrp) => ({ lrp }));
}

/** Returns the log request for these resources, or undefined if they have no logs. */
export function logRequestOf(resources: readonly Resource[], at?: number): LogRequest | undefined {
  const all = resources.flatMap((resource) => logTargets(resource, at));
  const [target, ...beside] = new Map(all.map((one) => [JSON.stringify(one), one])).values();
  const [sidecar, ...others] = new Set(
    resources.map((one) => (one.kind === 'sidecar' ? one.sidecar : undefined)),
  );
  const only = resources.length === 1 ? resources[0] : undefined;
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

/** Returns undefined if the resource has no metric history. */
export function chartOf(resource: Resource): MetricSubject | undefined {
  if ('subject' in resource) return seriesOf(resource.subject);
  return resource.kind === 'volume' || resource.kind === 'route'
    ? { kind: resource.kind, name: resource.name }
    : undefined;
}
