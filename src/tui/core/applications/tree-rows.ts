/** The home page's rows: applications with their services, volumes, routes and schedules. */

import type {
  ApplicationRow,
  ApplicationServiceView,
  ApplicationView,
} from '../../../api/applications/application-shapes.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { instanceName } from '../../../model/instance-name.ts';
import { withSidecarName } from '../../../model/sidecar-use.ts';
import { standbyCopyOf } from '../../../rules/standby.ts';
import { readyText } from '../../../wording/descriptions/application.ts';
import { instanceState } from '../../../wording/descriptions/instance-status.ts';
import { commitCell } from '../../../wording/gitops/follow-text.ts';
import { mirrorSummary } from '../../../wording/mirror/text.ts';
import { routeProblemText } from '../../../wording/routes/route-text.ts';
import { scheduleProblemText } from '../../../wording/schedules/schedule-text.ts';
import { isRoutineSync } from '../../../wording/volumes/volume-copy-text.ts';
import { sidecarCounts } from '../../../wording/workloads/sidecar-text.ts';
import { answerOf, withLocalTimes } from '../answer-lines.ts';
import { formatCount, imageName } from '../columns-format.ts';
import { type Facts, rowsOf } from '../facts.ts';
import type { RowsContext } from '../lists/list-spec.ts';
import { brokenFirst } from '../lists/local-rows.ts';
import { updateNote } from '../lists/two-definitions.ts';
import { byHealth, reasonOf, severityOf } from '../lists/view-state.ts';
import { type PageContext, type Row, viewWant, type Want } from '../page.ts';
import { applicationResource, lrpsOf, resourceOf, sidecarResource } from '../resource.ts';
import { routesWant } from '../routes/route-page.ts';
import { routeRow } from '../routes/routes-page.ts';
import { failingPercent } from '../routes/traffic.ts';
import { scheduleRow, schedulesWant } from '../schedules/schedule-pages.ts';
import { localColumn } from '../table.ts';
import { volumeRow, volumesWant } from '../volumes/volume-pages.ts';
import { instanceSeverity, signOf } from './service-facts.ts';

/** At 80 columns, the host column must leave space for CPU and memory. */
const hostColumns = ({ size }: PageContext): number => (size.columns < 90 ? 10 : 20);

export const treeColumns = (context: PageContext) => [
  localColumn('name', 'NAME', 1, [12, 40]),
  localColumn('count', 'READY', 1, [5, 9], 'count'),
  localColumn('on', 'ON', 2, [4, hostColumns(context)]),
  localColumn('cpu', 'CPU%', 3, [4, 5], 'percent'),
  localColumn('memoryUsedMb', 'MEM', 3, [5, 5], 'mb'),
  localColumn('why', 'STATE', 1, [16, 200]),
];

/** Unhealthy services are fetched first. Services over this limit get a row without metrics. */
const lrpsMax = 300;

/** @param domain omit for all applications */
export function partWants(facts: Facts, domain?: string): readonly Want[] {
  const others = [volumesWant, routesWant, schedulesWant];
  const applications = answerOf(facts, 'apps', 'listApplications')?.rows;
  if (domain === undefined && applications === undefined) return others;
  const scope = domain ? { domain } : applications?.length ? { overview: lrpsMax } : {};
  return [viewWant('lrps', { kind: 'lrps', scope, sort: byHealth }, lrpsMax), ...others];
}

const blank = { count: '', on: '', cpu: '', memoryUsedMb: '' };
const joined = (...texts: readonly unknown[]): string => texts.filter(Boolean).join('; ');

function hostsText(cells: readonly string[], context: PageContext): string {
  const text = cells.join(',');
  return cells.length > 1 && text.length > hostColumns(context) ? `${cells.length} hosts` : text;
}

function trafficText(traffic: ApplicationRow['traffic']): string {
  if (traffic === undefined) return '';
  return `${formatCount(Math.ceil(traffic.rate))}/s${traffic.errorRate > 0 ? `, ${failingPercent(traffic)}% failing` : ''}`;
}

type Member = ApplicationRow['members'][number];

function serviceRows(
  { service, guid, cells, sidecars }: Member,
  lrp: ViewRow | undefined,
  context: PageContext,
): Row[] {
  const { values = {} } = lrp ?? {};
  const { ready, desired, state, image } = values;
  const subject = { kind: 'lrp', guid } as const;
  const reason = lrp && (reasonOf('lrps', lrp, context.now) || updateNote('lrps', lrp, context));
  const count =
    lrp === undefined ? null : desired === 0 || state === 'completed' ? '' : `${ready}/${desired}`;
  const why =
    reason ||
    imageName(
      String(image ?? '')
        .split(' ', 1)
        .join(''),
    );
  return [
    {
      key: guid,
      values: { ...values, name: service, count, on: hostsText(cells, context), why },
      severity: lrp && severityOf('lrps', lrp),
      resource: resourceOf(subject, values),
    },
    ...sidecars.map((name) => ({
      key: withSidecarName(guid, name),
      parent: guid,
      values: { ...blank, name: `+${name}`, why: 'sidecar' },
      resource: sidecarResource(subject, name),
    })),
  ];
}

/** Adapts a row from another list to the tree's columns. */
const partRow = (row: Row, values: Row['values']): Row => ({
  ...row,
  key: `${row.resource?.kind} ${row.key}`,
  severity: row.severity ?? 'ok',
  values: { ...blank, ...values },
});

/** Volumes, routes and schedules, by their application. Those without one are under ''. */
function partsOf(applications: readonly ApplicationRow[], context: RowsContext): (name: string) => Row[] {
  const { facts } = context;
  const names = new Set(applications.map(({ name }) => name));
  const owners = new Map(
    applications.flatMap((one) => one.members.map(({ guid }) => [guid, one.name] as const)),
  );
  const ownerOf = ({ resource }: Row): string => owners.get((resource && lrpsOf(resource)[0]) ?? '') ?? '';
  const volumes = (answerOf(facts, 'volumes', 'listVolumes')?.rows ?? []).map((volume) => {
    const { domain, name, text, home = '', job, backup, bytes } = volume;
    const row = volumeRow(volume, context);
    const copy = standbyCopyOf(volume);
    const calm = joined(
      bytes !== undefined && row.values['SIZE'],
      mirrorSummary(volume) || (copy && `copy on ${copy.cellId}`),
      !backup?.last && 'no backup',
    );
    const why =
      row.severity || (job && !isRoutineSync(volume))
        ? String(row.values['why']).replace(`${row.values['USED BY']}; `, '')
        : calm;
    const owner = names.has(domain) ? domain : '';
    return { owner, row: partRow(row, { name: `volume ${owner ? name : text}`, on: home, why }) };
  });
  const routes = (answerOf(facts, 'routes', 'listRoutes')?.rows ?? []).map((route) => {
    const row = routeRow(route);
    const why =
      routeProblemText(route) ??
      joined(
        trafficText(route.traffic),
        route.certificate?.state === 'expiring' ? row.values['why'] : `to ${row.values['to']}`,
      );
    return { owner: ownerOf(row), row: partRow(row, { name: `route ${route.name}`, why }) };
  });
  const schedules = (answerOf(facts, 'schedules', 'listSchedules')?.rows ?? []).map((schedule) => {
    const { name, application = '', paused } = schedule;
    const row = scheduleRow(schedule);
    const owner = names.has(application) ? application : ownerOf(row);
    const why =
      scheduleProblemText(schedule) ??
      joined(row.values['result'], paused ? 'paused' : `next ${row.values['next']}`);
    const short = name.startsWith(`${owner}_`) ? name.slice(owner.length + 1) : name;
    return { owner, row: partRow(row, { name: `schedule ${short}`, why }) };
  });
  const groups = Map.groupBy([...volumes, ...routes, ...schedules], ({ owner }) => owner);
  return (name) => (groups.get(name) ?? []).map(({ row }) => row);
}

/** Returns null if any running service has no metrics, since a partial sum would mislead. */
function sumOf(rows: readonly Row[], id: string): number | null {
  const running = rows
    .filter(({ resource, values }) => resource?.kind === 'service' && values['ready'] !== 0)
    .map(({ values }) => values[id]);
  return running.length > 0 && running.every((one) => typeof one === 'number')
    ? running.reduce((sum, one) => sum + one, 0)
    : null;
}

const protectionWords = {
  protected: 'protected',
  pending: 'not protected yet',
  unchecked: '',
  unprotected: 'NOT PROTECTED',
};

/** Returns an application's row, with the worst status of its resources, followed by their rows. */
function branch(application: ApplicationRow, parts: readonly Row[], context: PageContext): Row[] {
  const { name, state, revision, follow, traffic, failover, outage } = application;
  const key = `application ${name}`;
  const sorted = parts.toSorted(brokenFirst);
  const own = { severity: signOf(application) };
  const worst = sorted.find((one) => one.parent === undefined && brokenFirst(one, own) < 0);
  const reason =
    worst && outage === undefined
      ? `${worst.values['name']}: ${worst.values['why']}`
      : withLocalTimes(application.why, context);
  // Includes more than the deployed commit if another is pending or has failed.
  const commit = follow ? commitCell(follow) : '';
  const calm =
    state === 'down'
      ? 'down'
      : joined(
          failover?.isRequested && protectionWords[failover.state],
          commit || `revision ${revision}`,
          trafficText(traffic),
        );
  const used = { cpu: sumOf(parts, 'cpu'), memoryUsedMb: sumOf(parts, 'memoryUsedMb') };
  const values = {
    name,
    count: readyText(application),
    on: '',
    ...used,
    why: reason ? joined(commit.includes(' ') && commit, reason) : calm,
  };
  return [
    {
      key,
      values,
      role: 'strong',
      severity: (worst ?? own).severity,
      resource: applicationResource(application),
    },
    ...sorted.map((row) => ({ ...row, parent: row.parent ?? key })),
  ];
}

const lrpsIn = ({ facts }: RowsContext) => new Map(rowsOf(facts, 'lrps').map((row) => [row.key, row]));

/** Resources without an application appear at the top level. */
export function clusterTree(applications: readonly ApplicationRow[], context: RowsContext): Row[] {
  const [lrps, parts] = [lrpsIn(context), partsOf(applications, context)];
  const owned = new Set(applications.flatMap(({ members }) => members).map(({ guid }) => guid));
  const branches = applications.flatMap((one) => {
    const services = one.members.flatMap((member) => serviceRows(member, lrps.get(member.guid), context));
    return branch(one, [...services, ...parts(one.name)], context);
  });
  const loose = [...lrps].flatMap(([guid, lrp]) =>
    owned.has(guid) ? [] : serviceRows({ service: guid, guid, cells: [], sidecars: [] }, lrp, context),
  );
  const more: Row = {
    key: 'all LRPs',
    values: { ...blank, name: 'and more', why: 'Enter lists all services' },
    keys: { enter: () => [{ do: 'action', action: 'openLrps' }] },
  };
  const isCut = lrps.size >= lrpsMax || (lrps.size > 0 && (context.status?.lrps.desired ?? 0) > lrpsMax);
  return [...branches, ...loose, ...parts(''), ...(isCut ? [more] : [])].sort(brokenFirst);
}

/** Pressing Enter on the service lists all its instances. */
const instancesShown = 5;

function instanceRows({ name, guid, instances }: ApplicationServiceView): Row[] {
  const all = instances.map((instance): Row => {
    const { index, presence, cellId = '' } = instance;
    const why = instanceState(instance);
    return {
      key: `${instanceName(guid, index)} ${presence}`,
      parent: guid,
      values: { ...blank, name: `${name}/${index}`, on: cellId, why },
      severity: instanceSeverity(instance),
      resource: resourceOf({ kind: 'instance', guid, index }, { cell: cellId }),
    };
  });
  const more = {
    key: `${guid}/`,
    parent: guid,
    values: { ...blank, name: 'and more', why: '' },
    resource: resourceOf({ kind: 'lrp', guid }),
  };
  return [...all.sort(brokenFirst).slice(0, instancesShown), ...(all.length > instancesShown ? [more] : [])];
}

const sidecarRows = (service: ApplicationServiceView): Row[] =>
  (service.sidecars ?? []).map(({ name, image, ended }) => {
    const { guid } = service;
    const counts = sidecarCounts(service, ended);
    return {
      key: withSidecarName(guid, name),
      parent: guid,
      values: { ...blank, name: `+${name}`, count: readyText(counts), why: counts.why || imageName(image) },
      severity: ended > 0 && counts.ready === 0 ? 'idle' : signOf(service),
      resource: sidecarResource({ kind: 'lrp', guid }, name),
    };
  });

/** The tree for one application, including instances and sidecar states. */
export function applicationTree(view: ApplicationView, context: RowsContext): Row[] {
  const lrps = lrpsIn(context);
  const services = view.services.flatMap((service): Row[] => {
    const { name, guid, image = '', wanted } = service;
    const values = { desired: wanted, ...lrps.get(guid)?.values };
    const why = withLocalTimes(service.why, context) || imageName(image);
    const row = {
      key: guid,
      values: { ...values, name, count: readyText(service), on: '', why },
      severity: signOf(service),
      resource: resourceOf({ kind: 'lrp', guid }, values),
    };
    return [row, ...sidecarRows(service), ...instanceRows(service)];
  });
  return branch(view, [...services, ...partsOf([view], context)(view.name)], context);
}
