/** Lists, plans, applies and removes applications. applications/applier.ts carries out the steps. */

import { seesValues } from '../../api/access.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { Application } from '../../model/application-record.ts';
import { routeName, routeSpecSchema } from '../../model/route.ts';
import { secretText, usesOf } from '../../model/secret-use.ts';
import { volumeText } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import { encode } from '../../store/core/codec.ts';
import { applicationKey, revisionKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { claimSecrets } from '../access/claim-secrets.ts';
import { type ApiContext, type Call, currentState, type Handler, type HandlerInput } from '../context.ts';
import { followView } from '../gitops/core/view.ts';
import { outageHeadline } from '../outages/outage.ts';
import { existingApplication, ownLrp, readRevision } from '../records/applications.ts';
import { followKey, followWarnings, pausePuts } from '../records/gitops.ts';
import { routeViewer } from '../routes/view.ts';
import { adoptVolumes } from '../volumes/adopt.ts';
import { volumesOfApplication } from '../workloads/earlier-runs.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { runningBasis } from './basis.ts';
import { saveCommonHome } from './common-home.ts';
import { setOwner, volumesToClaim } from './data-owner.ts';
import { withVolumeFailover } from './failover.ts';
import { askedFor, withoutKeptVolumes } from './kept.ts';
import { noteEmptied } from './known-data.ts';
import { migrationKey, putsForDeployment, putsForShutdown, requireCurrentData } from './migration-record.ts';
import { applySwitches } from './mirror-switches.ts';
import { afterApply, afterDown } from './next-record.ts';
import { planAnswer } from './plan.ts';
import type { Prepared } from './prepare.ts';
import { prepareFor } from './prepare-for.ts';
import type { PlanRequest } from './resolve-request.ts';
import { specOf } from './resolve-request.ts';
import { withLiveSchedules } from './schedules.ts';
import { storeSecrets } from './secrets.ts';
import { currentVerdict } from './verdict/reports.ts';
import { applicationRow, applicationView, type ViewContext } from './view.ts';
import { settleVolumes } from './volumes.ts';

async function viewContextOf(context: ApiContext, { signal, caller }: Call): Promise<ViewContext> {
  const state = await currentState(context, signal);
  const now = context.clock.now();
  const view = routeViewer(state, now, context.dispatcher.edge.reports(), context.monitor);
  return {
    state,
    now,
    failoverOf: (name) => currentVerdict(context, name),
    outageOf: (name) => outageHeadline(context, state, name),
    followOf(name) {
      const follow = state.follows.get(name)?.value;
      return follow && followView(state, follow, seesValues(caller));
    },
    routeOf(name) {
      const route = state.edge.routes.get(name)?.value;
      return route && view(route);
    },
  };
}

const listApplications: Handler<'listApplications'> = async (context, _input, call) => {
  const viewContext = await viewContextOf(context, call);
  const rows = [...viewContext.state.applications.values()].map(({ value }) =>
    applicationRow(viewContext, value),
  );
  return { revision: viewContext.state.revision, rows: rows.sort((a, b) => (a.name < b.name ? -1 : 1)) };
};

const getApplication: Handler<'getApplication'> = async (context, { params }, call) => {
  const application = existingApplication(await currentState(context, call.signal), params.name);
  const revision = await readRevision(context, application, application.history[0].number, call.signal);
  return applicationView(await viewContextOf(context, call), application, revision);
};

const getApplicationSpec: Handler<'getApplicationSpec'> = async (context, { params, query }, call) => {
  const state = await currentState(context, call.signal);
  const application = existingApplication(state, params.name);
  const { revision = application.history[0].number } = query;
  const spec = specOf(await readRevision(context, application, revision, call.signal));
  return { revision, spec: query.revision === undefined ? asItRuns(state, spec) : spec };
};

/**
 * Returns the spec as it is running, including manual changes and the old version of any service whose update failed.
 */
export function asItRuns(state: ClusterState, spec: ApplicationSpec): ApplicationSpec {
  const services = spec.services.map((service) => {
    const lrp = ownLrp(state, spec.name, service.lrp.guid);
    return lrp === undefined
      ? service
      : withLiveSchedules(state, { ...service, lrp: askedFor(lrp, service.lrp) });
  });
  const secrets = new Map(spec.secrets.map((secret) => [secretText(secret), secret]));
  for (const { kind, name } of services.flatMap(({ lrp }) => usesOf(lrp))) {
    if (!secrets.has(secretText({ kind, name })))
      secrets.set(secretText({ kind, name }), { kind, name, external: true });
  }
  const guids = new Set(services.map(({ lrp }) => lrp.guid));
  const live = [...new Set([...guids].flatMap((guid) => [...(state.edge.routesTo.get(guid) ?? [])]))]
    .flatMap((name) => state.edge.routes.get(name)?.value ?? [])
    .filter(({ targets }) => targets.every(({ guid }) => guids.has(guid)))
    .map((route) => routeSpecSchema.parse(route));
  const routes = new Map([...spec.routes, ...live].map((route) => [routeName(route), route]));
  return { ...spec, services, secrets: [...secrets.values()], routes: [...routes.values()] };
}

export const planApplication: Handler<'planApplication'> = async (context, { params, body }, call) => {
  const plan = await planAnswer(context, await prepareFor(context, params.name, body, call), call);
  const more = plan.hasChanges
    ? followWarnings(context.replica.state, params.name, body.to !== undefined)
    : [];
  return { ...plan, warnings: [...plan.warnings, ...more] };
};

const changedMeanwhile = (name: string): SkepError =>
  new SkepError(
    'ResourceConflict',
    `${name} has changed since the plan was created, so the plan was not applied`,
    {
      field: 'basis',
      hint: 'run the command again to see a new plan',
    },
  );

const authorOf = ({ rng, clock }: ApiContext, { actor }: Call) => ({
  id: randomName(rng),
  at: clock.now(),
  by: actor,
});

export const applyApplication: Handler<'applyApplication'> = (context, { params, body }, call) =>
  applyCommit(context, params.name, body, call, undefined);

/** @param commit the followed repository's commit, recorded in the history */
export async function applyCommit(
  context: ApiContext,
  name: string,
  body: HandlerInput<'applyApplication'>['body'] & PlanRequest,
  call: Call,
  commit: string | undefined,
) {
  const prepared = await prepareFor(context, name, body, call);
  const { state } = context.replica;
  const { application, target, services, secrets, basis } = prepared;
  if (basis !== body.basis) throw changedMeanwhile(name);
  if (!prepared.hasChanges) return { revision: state.revision };
  requireCurrentData(state, name);
  const claimed = volumesToClaim(state, target, body).filter(({ owner }) => owner);
  refuseUnfilled(prepared);
  const lrps = [...target.services.map(({ lrp }) => lrp), ...services.flatMap(({ before }) => before ?? [])];
  await storeSecrets(context, call, name, secrets, lrps);
  await claimSecrets(
    context,
    call,
    name,
    secrets.filter(({ isGiven }) => !isGiven),
  );
  await adoptVolumes(context, call, name, prepared.adoptions);
  await noteEmptied(context, call, prepared.emptied);
  const settled = withoutKeptVolumes(withVolumeFailover(prepared.state, target), prepared.kept);
  await settleVolumes(context, call, settled);
  if (body.restored === undefined) await applySwitches(context, call, settled, prepared.switches);
  await saveCommonHome(context, call, prepared);
  await setOwner(context, call, claimed, undefined);
  const author = {
    ...authorOf(context, call),
    ...(body.noSnapshot === true && { noSnapshot: true }),
    ...(prepared.upgrades.size > 0 && { upgradePostgres: true }),
    completed: body.restored?.completed,
    pausedSchedules: body.restored?.pausedSchedules,
    preferredHost: body.preferredHost,
  };
  const { revision } = await write(
    context,
    call,
    [applicationKey(name), followKey(name), migrationKey(name)],
    ([record, follow, migration]) => {
      const stored = decodeRecord('application', record);
      if (!basis.startsWith(runningBasis(state, stored, target))) throw changedMeanwhile(name);
      const next = afterApply(prepared, author, { message: body.message, from: body.to, commit });
      const surplus = (application?.history ?? []).filter(
        (old) => !next.history.some(({ number }) => number === old.number),
      );
      return {
        puts: [
          put(applicationKey(name), next),
          { key: revisionKey(name, target.number), value: encode('revision', target) },
          putEvent(context, call, { type: 'application.applied', subject: name, message: appliedText(next) }),
          ...(body.to === undefined ? [] : pausePuts(context, call, follow, 'rollback')),
          ...putsForDeployment(decodeRecord('migration', migration), target, body.pull, author.at),
        ],
        deletes: surplus.map(({ number }) => revisionKey(name, number)),
        result: undefined,
      };
    },
  );
  return { revision, id: author.id };
}

/** Rejects a volume that has not been populated yet. A service would mistake the empty volume for its data. */
function refuseUnfilled({ target, volumes }: Prepared): void {
  const volume = volumes.find(({ action }) => action === 'fill');
  if (volume === undefined) return;
  const text = volumeText({ domain: target.name, name: volume.name });
  throw new SkepError(
    'InvalidStateTransition',
    `volume ${text} must first be populated from ${volume.folder}`,
    {
      hint: "run 'skep up' on the machine that has the directory",
    },
  );
}

function appliedText({ history: [{ number, from, changes, message }] }: Application): string {
  const what = from === undefined ? `revision ${number}` : `revision ${number}, rollback to ${from}`;
  return clipReason(`${[what, ...changes].join('; ')}${message === '' ? '' : ` (${message})`}`);
}

/** Without its record, the next `skep up` would run on the original's data without isolation. */
function refuseForgottenCopy(state: ClusterState, { name, staging }: Application): void {
  if (staging === undefined || volumesOfApplication(state, name).length === 0) return;
  throw new SkepError('InvalidStateTransition', `${name} is a copy of ${staging.of}, and still has volumes`, {
    hint: `to remove it with its data: skep down ${name}`,
  });
}

const removeApplication: Handler<'removeApplication'> = async (
  context,
  { params: { name }, query },
  call,
) => {
  const state = await currentState(context, call.signal);
  const { revision, result } = await write<string | undefined>(
    context,
    call,
    [applicationKey(name), followKey(name), migrationKey(name)],
    ([record, follow, migration]) => {
      const application = decodeRecord('application', record) ?? existingApplication(state, name);
      const { services, routes, apply } = application;
      if (apply.kind === 'down' && !query.forget && services.length + routes.length === 0)
        return { result: undefined };
      if (query.forget) refuseForgottenCopy(context.replica.state, application);
      const next = afterDown(application, authorOf(context, call), query.forget);
      const message = `is being taken down${query.forget ? ' and its history deleted' : ''}; volumes are kept`;
      const line = putEvent(context, call, { type: 'application.removed', subject: name, message });
      return {
        puts: [
          put(applicationKey(name), next),
          line,
          ...pausePuts(context, call, follow, 'down'),
          ...(query.forget ? [] : putsForShutdown(state, decodeRecord('migration', migration))),
        ],
        deletes: query.forget && migration ? [migrationKey(name)] : [],
        result: next.apply.id,
      };
    },
  );
  return { revision, id: result };
};

export const applicationHandlers = {
  listApplications,
  getApplication,
  getApplicationSpec,
  planApplication,
  applyApplication,
  removeApplication,
};
