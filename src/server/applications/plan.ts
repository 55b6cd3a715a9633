/** Builds the plan response: the comparison, the expected placements and notes about the images. */

import type { ApplicationPlan, ServicePlan } from '../../api/applications/application-shapes.ts';
import { imagePort, routeName } from '../../model/route.ts';
import { pathOf, usesOf } from '../../model/secret-use.ts';
import { tcpPortsOf } from '../../model/service.ts';
import { revertedData } from '../../store/core/changed-data.ts';
import { lostLoginTexts } from '../../wording/routes/route-text.ts';
import { uncheckedDataText } from '../../wording/volumes/unchecked-data.ts';
import { newBindMountNotes } from '../backups/bind-mounts/find.ts';
import type { ApiContext, Call } from '../context.ts';
import { imageWarnings } from '../images/images.ts';
import { leftDataWarning } from '../mounts/data-places.ts';
import { dataAtStake, leavingNotes } from '../mounts/image-data.ts';
import { updateDataOutlook } from '../mounts/postgres-version.ts';
import { awayEdgeWarnings } from '../routes/host-state.ts';
import { sortedRoutes } from '../routes/list.ts';
import { endedJobWarnings } from '../schedules/inside.ts';
import { measureVolumes } from '../volumes/current-sizes.ts';
import { togetherWith } from '../volumes/targets.ts';
import type { ServiceChange } from './compare-services.ts';
import { withVolumeFailover } from './failover.ts';
import {
  bindWarnings,
  type Databases,
  failoverWarnings,
  planDatabases,
  plannedMirrors,
  withFailoverCosts,
} from './failover-plan.ts';
import { unkept } from './image-volumes.ts';
import { leftDataOf } from './left-data.ts';
import { migrationNote } from './migrations.ts';
import { play } from './play.ts';
import type { Prepared } from './prepare.ts';
import { withPauses } from './standby-pauses.ts';
import { plannedParts } from './verdict/planned-parts.ts';
import { judge } from './verdict/verdict.ts';
import { recordsOf } from './volumes.ts';

/** Describes the changes that a restore makes before the deployment. */
interface Restore {
  readonly replacesData: boolean;
}

function estimateCosts(prepared: Prepared, databases: Databases) {
  const { volumes, warnings } = withPauses(prepared, plannedMirrors(databases));
  return { volumes: withFailoverCosts(prepared, volumes, databases), warnings };
}

/** Estimates pauses and disk space from current sizes. Measures nothing if the plan has no such estimate. */
async function measureCosts(
  context: ApiContext,
  prepared: Prepared,
  databases: Databases,
  { signal }: Call,
  restore?: Restore,
) {
  const recorded = estimateCosts(prepared, databases);
  const mirrors = plannedMirrors(databases);
  const isEstimated = ({ name, pause, failover }: (typeof recorded.volumes)[number]): boolean =>
    !mirrors.has(name) && (pause ?? failover) !== undefined;
  // A restore replaces the data, so its current size is irrelevant.
  if (restore || !recorded.volumes.some(isEstimated)) return recorded;

  // Volumes that are mounted together or have failover can share a pause.
  const { state, target } = prepared;
  const used = withVolumeFailover(state, target)
    .volumes.flatMap(({ name }) => (mirrors.has(name) ? [] : recordsOf(state, target, name)))
    .flatMap((volume) => togetherWith(state, volume));
  const sizes = await measureVolumes(context, state, used, signal);
  const { volumes, warnings } = estimateCosts({ ...prepared, state: sizes.state }, databases);
  return {
    warnings,
    volumes: volumes.map((change) => {
      const field = change.pause === undefined ? 'failover' : 'pause';
      return isEstimated(change)
        ? { ...change, [field]: sizes.withCaveat(change[field] ?? '', used) }
        : change;
    }),
  };
}

const plannedSecrets = (secrets: Prepared['secrets']): ApplicationPlan['secrets'] =>
  secrets.flatMap(({ kind, name, change }) =>
    change === undefined ? [] : [{ kind, name, action: change.isFirst ? 'create' : 'update' }],
  );

const revertedBy = ({ state }: Prepared, { update, next }: ServiceChange): string | undefined =>
  update && next && revertedData(state, next);

const withRevertWarnings = (prepared: Prepared): string[] => [
  ...prepared.services.flatMap((service) => {
    const changed = revertedBy(prepared, service);
    return changed ? `${service.name} returns to its old version, but its data does not: ${changed}` : [];
  }),
  ...prepared.warnings,
];

export async function planAnswer(
  context: ApiContext,
  prepared: Prepared,
  call: Call,
  restore?: Restore,
): Promise<ApplicationPlan> {
  const { application, target, services, routes, secrets, differences, basis, hasChanges } = prepared;
  const [planned, ofBinds, played, outlooks] = await Promise.all([
    // A restore replaces the databases, so the state of the running ones must not block it.
    restore ? new Map<string, never>() : planDatabases(context, call, prepared),
    restore ? [] : bindWarnings(context, call, prepared),
    play(context, prepared, call),
    Promise.all(services.map((service) => outlookOf(context, service, call, { ...prepared, ...restore }))),
  ]);
  const { volumes, warnings: ofPauses } = await measureCosts(context, prepared, planned, call, restore);
  const leftData = services.map((service) => leftDataOf(prepared, service));
  const migrations = services.map((service) => migrationNote(prepared, service, context.clock.now()));
  const of = <T extends { readonly guid: string }>(all: readonly T[] = [], { guid }: ServiceChange): T[] =>
    all.filter((one) => one.guid === guid);
  return {
    name: target.name,
    revision: application?.history[0].number,
    basis,
    hasChanges,
    services: services.map((service, place): ServicePlan => {
      const { before: _before, next: _next, update: _update, ...told } = service;
      const { snapshots, snapshotsEarly, uncheckedHosts } = outlooks[place] ?? {};
      return {
        ...told,
        moves: of(played?.moves, service),
        stops: of(played?.stops, service),
        unplaced: of(played?.unplaced, service),
        stopFirst: of(played?.stopFirst, service),
        snapshots,
        snapshotsEarly,
        deletes: [...(outlooks[place]?.deletes ?? [])],
        uncheckedHosts,
        leavesData: leftData[place],
        removesSidecars: removedSidecars(service),
        reloads: reloadsOf(service, prepared),
        mayRepeat: migrations[place]?.mayRepeat,
        changedData: revertedBy(prepared, service),
      };
    }),
    routes: routes.map(({ isFirst: _isFirst, ...route }) => route),
    secrets: plannedSecrets(secrets),
    volumes,
    differences,
    failover: judge(
      { ...context, state: prepared.state },
      { ...plannedParts(prepared, played, planned), bindHint: ofBinds[0] },
    )?.verdict,
    warnings: [
      ...new Set([
        ...leftData.flat().map(leftDataWarning),
        ...(restore?.replacesData ? prepared.warnings : withRevertWarnings(prepared)),
        ...migrations.flatMap((one) => one?.warning ?? []),
        ...ofPauses,
        ...failoverWarnings(prepared, planned),
        ...ofBinds,
        ...(await newBindMountNotes(context, prepared, call)),
        ...portWarnings(context, prepared),
        ...loginWarnings(context, prepared),
        ...outlooks.flatMap((one) => one?.warnings ?? []),
        ...(played?.warnings ?? []),
        ...leavingNotes(prepared.state, played?.stops ?? []),
      ]),
    ],
  };
}

interface Outlook extends Pick<ServicePlan, 'deletes' | 'uncheckedHosts' | 'snapshots' | 'snapshotsEarly'> {
  readonly warnings: readonly string[];
}

async function outlookOf(
  context: ApiContext,
  { name, guid, action, before, next, update }: ServiceChange,
  { signal }: Call,
  {
    pendingImages,
    replacesData,
    dataRollbacks,
    uncheckedHosts,
    upgrades,
  }: Pick<Prepared, 'pendingImages' | 'dataRollbacks' | 'uncheckedHosts' | 'upgrades'> & Partial<Restore>,
): Promise<Outlook | undefined> {
  if (next === undefined || (action !== 'create' && update === undefined)) return undefined;
  const [ofImages, data] = await Promise.all([
    imageWarnings(context, context.replica.state, next, next, signal, pendingImages),
    before && dataAtStake(context, before, signal),
  ]);
  // A restore is how users leave a failed host behind.
  const silent = replacesData
    ? []
    : [...new Set([...(data?.uncheckedHosts ?? []), ...(uncheckedHosts?.get(guid) ?? [])])];
  const unchecked = silent.length > 0 && { uncheckedHosts: silent };
  const warnings = [...ofImages, ...(unchecked ? [uncheckedDataText(name, silent)] : [])];
  if (before === undefined) return { warnings, deletes: [], ...unchecked };

  const { warnings: ofData, ...snapshots } = updateDataOutlook(
    context.replica.state,
    before,
    next,
    upgrades.get(guid),
  );
  return {
    ...snapshots,
    ...unchecked,
    warnings: [
      ...warnings,
      // A restored volume keeps its previous data as an old copy, so it needs no snapshot.
      ...(replacesData || dataRollbacks?.includes(guid) ? [] : ofData),
      ...awayEdgeWarnings(context.replica.state, before.guid),
      ...endedJobWarnings(context.replica.state, before.guid),
    ],
    deletes: unkept(data?.directories ?? [], before),
  };
}

const removedSidecars = ({ before, next }: ServiceChange): string[] =>
  (before?.sidecars ?? []).flatMap(({ name }) =>
    next?.sidecars?.some((one) => one.name === name) ? [] : name,
  );

function loginWarnings({ replica }: ApiContext, { services, routes }: Prepared): string[] {
  const gone = services.flatMap(({ action, guid }) => (action === 'remove' ? guid : []));
  const staying = sortedRoutes(replica.state).filter(
    (one) => !routes.some(({ name }) => name === routeName(one)),
  );
  return lostLoginTexts(staying, gone);
}

function portWarnings({ replica }: ApiContext, { target }: Prepared): string[] {
  const isRedirected = ({ guid, port }: { guid: string; port: number }): boolean =>
    !target.services.some(({ lrp }) => lrp.guid === guid && tcpPortsOf(lrp).includes(port));
  return target.routes.flatMap((route) => {
    const had = replica.state.edge.routes.get(routeName(route))?.value.targets ?? [];
    const moved = route.targets.find(
      ({ guid, port }) =>
        port !== imagePort && had.some((one) => one.guid === guid && one.port !== port && !isRedirected(one)),
    );
    if (moved === undefined) return [];
    return `route ${routeName(route)} switches to port ${moved.port} once ${moved.guid} is updated. Until then, requests will fail if the new version does not listen on the old port`;
  });
}

function reloadsOf({ before, next, update }: ServiceChange, { secrets }: Prepared): ServicePlan['reloads'] {
  if (before === undefined || next === undefined || update !== undefined) return undefined;
  const reloads = usesOf(next).flatMap((use) => {
    const { change } = secrets.find(({ kind, name }) => kind === use.kind && name === use.name) ?? {};
    return use.signal === undefined || change === undefined ? [] : { path: pathOf(use), signal: use.signal };
  });
  return reloads.length === 0 ? undefined : reloads;
}
