/** Builds the API view of a tracked repository, including manual changes to its application. */
import type { FollowView } from '../../../api/gitops/follow-shapes.ts';
import { someOf } from '../../../base/core/text.ts';
import type { Application } from '../../../model/application-record.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { Baseline, Follow } from '../../../model/follow.ts';
import { automaticUpdate } from '../../../model/image-watch.ts';
import type { Rehearsal } from '../../../model/rehearsal.ts';
import { phaseOf, type Rollout } from '../../../model/rollout.ts';
import { changedFields } from '../../../model/same-meaning.ts';
import { mapUses } from '../../../model/secret-use.ts';
import { historyOf, lrpAt } from '../../../store/core/definitions.ts';
import { activeRollout } from '../../../store/core/rollouts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { personOf } from '../../../wording/status/event-text.ts';

function lrpsOf(state: ClusterState, { name, services }: Application): Map<string, DesiredLrp> {
  return new Map(
    services.flatMap((one) => {
      const lrp = state.desired.get(one.guid)?.value;
      return lrp?.domain === name && lrp.removedAt === undefined ? [[one.name, lrp] as const] : [];
    }),
  );
}

/** The LRP settings outside its definition. The instance count is ignored where Skep manages it. */
const settingsOf = (lrp: DesiredLrp): Record<string, string> => ({
  instances: JSON.stringify(lrp.everyCell || (lrp.autoscale ?? lrp.instances)),
  'ports or names': JSON.stringify(lrp.service ?? null),
  'shared mounts': JSON.stringify(lrp.sharedMounts?.toSorted() ?? []),
  'watched image': JSON.stringify(lrp.watchImage ?? null),
});

function routesOf({ edge }: ClusterState, lrps: Iterable<DesiredLrp>) {
  const names = [...lrps].flatMap(({ guid }) => [...(edge.routesTo.get(guid) ?? [])]);
  return new Map(names.map((name) => [name, edge.routes.get(name)?.value]));
}

export function baselineOf(state: ClusterState, application: Application): Baseline {
  const lrps = lrpsOf(state, application);
  return {
    revision: application.history[0].number,
    services: [...lrps].map(([name, lrp]) => ({
      name,
      epoch: lrp.epoch,
      definition: lrp.generation,
      settings: settingsOf(lrp),
    })),
    routes: Object.fromEntries(
      [...routesOf(state, lrps.values())].map(([name, one]) => [name, one?.at ?? 0]),
    ),
  };
}

const byText = (actor: string | undefined): string => (actor ? ` (${personOf(actor)})` : '');

/** Ignores secret versions. Secrets live in the cluster, so commits never revert them. */
const unpinned = (lrp: DesiredLrp): DesiredLrp =>
  mapUses(lrp, (use, kind) => (kind === 'secret' ? { ...use, version: undefined } : use));

function serviceChanges(state: ClusterState, was: Baseline['services'][number], lrp: DesiredLrp | undefined) {
  if (lrp === undefined) return [`${was.name} removed`];
  if (lrp.epoch !== was.epoch) return [`${was.name} replaced`];
  const history = historyOf(state, lrp);
  // Commits do not revert automatic updates, so start the comparison after them.
  const since = history
    .filter(({ number }) => number > was.definition && number <= lrp.generation)
    .toReversed();
  const firstByHand = since.findIndex(({ message }) => message !== automaticUpdate);
  const automatic = firstByHand === -1 ? since : since.slice(0, firstByHand);
  const before = lrpAt(state, lrp, automatic.at(-1)?.number ?? was.definition);
  const fields = before === undefined ? ['definition'] : changedFields(unpinned(before), unpinned(lrp));
  const shown = fields.length > 1 ? fields.filter((field) => field !== 'imageDigest') : fields;
  const by = history.find(({ number }) => number === lrp.generation)?.by;
  const settings = Object.entries(settingsOf(lrp)).filter(([name, text]) => was.settings[name] !== text);
  return [
    ...(shown.length > 0 ? [`${was.name}: ${someOf(shown, 4)}${byText(by)}`] : []),
    ...settings.map(([name]) => `${was.name}: ${name}`),
  ];
}

function changesByHand(state: ClusterState, { name, baseline, head }: Follow): string[] {
  const application = state.applications.get(name)?.value;
  if (baseline === undefined || head?.state === 'applying') return [];
  if (application === undefined || application.apply.kind === 'down')
    return [`taken down${byText(application?.apply.by)}`];
  const lrps = lrpsOf(state, application);
  const routes = routesOf(state, lrps.values());
  const revisions = application.history.filter(({ number, commit }) => number > baseline.revision && !commit);
  return [
    ...revisions.toReversed().map(({ number, by }) => `revision ${number}${byText(by)}`),
    ...baseline.services.flatMap((was) => serviceChanges(state, was, lrps.get(was.name))),
    ...[...lrps.keys()].flatMap((one) =>
      baseline.services.some((was) => was.name === one) ? [] : `${one} added`,
    ),
    ...[...routes].flatMap(([route, now]) =>
      baseline.routes[route] === now?.at ? [] : `route ${route}${byText(now?.by)}`,
    ),
    ...Object.keys(baseline.routes).flatMap((route) => (routes.has(route) ? [] : `route ${route} removed`)),
  ];
}

/** A commit never supersedes a change in progress, because no one has reviewed what it would interrupt. */
export function isBusy(state: ClusterState, name: string): boolean {
  const application = state.applications.get(name)?.value;
  if (application === undefined) return false;
  const isUpdated = application.services.some(({ guid }) => {
    const rollout = activeRollout(state, guid);
    if (rollout === undefined || isDownSinceRestore(state, application, rollout)) return false;
    // A restored update or restart may be stuck until it times out, and a user who resumes Git deployments wants the
    // commit now.
    if (rollout.change === undefined) return rollout.at > (state.restored?.value.at ?? -Infinity);
    return rollout.change.pause?.problem?.code !== 'restored';
  });
  return application.apply.endedAt === undefined || isUpdated;
}

/** A restored service may be unable to start until it is deployed again, so its update would only time out. */
function isDownSinceRestore(state: ClusterState, { apply }: Application, rollout: Rollout): boolean {
  const isRestored = apply.at <= (state.restored?.value.at ?? -Infinity);
  const instances = [...(state.actual.get(rollout.guid)?.values() ?? [])];
  const isRunning = instances.some(
    ({ ordinary, evacuating }) => (evacuating ?? ordinary)?.value.state === 'RUNNING',
  );
  return isRestored && !isRunning && phaseOf(rollout) !== 'preparing';
}

/** The rehearsal that the newest commit waits for. */
export const rehearsalOf = ({ rehearsals }: ClusterState, { head }: Follow): Rehearsal | undefined =>
  head?.state === 'rehearsing' ? rehearsals.get(head.rehearsal ?? '')?.value : undefined;

export function followView(state: ClusterState, follow: Follow, seesValues: boolean): FollowView {
  const { v: _v, turn: _t, restoredAt: _r, approval: _a, baseline: _b, ca: _c, head, ...shown } = follow;
  const filled = state.applications.get(follow.name)?.value.filled;
  const staleVolumes = follow.staleVolumes?.filter((one) => filled?.[one.name] === one.filled);
  const seen = {
    ...shown,
    staleVolumes,
    isBusy: isBusy(state, follow.name),
    byHand: changesByHand(state, follow),
  };
  if (head === undefined) return seen;
  const { digest: _digest, details, ...rest } = head;
  return { ...seen, head: { ...rest, details: seesValues ? details : [] } };
}
