/** Planned work waits for updates: a service that crashes without its database would have its good update rolled back. */
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { phaseOf, type Rollout } from '../../model/rollout.ts';
import type { ClusterState } from '../../store/core/state.ts';

/** Actual connections are unknown, so assume a dependency whenever one service can reach the other by name. */
export const mayNeed = (user: DesiredLrp, used: DesiredLrp): boolean =>
  user.domain === used.domain ||
  user.service?.mayReach?.includes(used.domain) === true ||
  user.networks?.some(({ name }) => used.networks?.some((one) => one.name === name)) === true;

export const lrpsOf = ({ desired }: ClusterState, work: Iterable<{ readonly guid: string }>): DesiredLrp[] =>
  [...new Set([...work].map(({ guid }) => guid))].flatMap(
    (guid) => desired.get(guid as ProcessGuid)?.value ?? [],
  );

interface Change {
  readonly text: string;
  /** Whether the change is waiting for an operator. */
  readonly isPaused: boolean;
}

function changesAround(state: ClusterState, work: Iterable<{ readonly guid: string }>): Change[] {
  const stopped = lrpsOf(state, work);
  const isNear = (user: DesiredLrp) => stopped.some((used) => mayNeed(user, used));
  const updates = [...state.rollouts.values()]
    .map(({ value }) => value)
    .filter(
      (one) => one.ended === undefined && one.change !== undefined && lrpsOf(state, [one]).some(isNear),
    );
  // Also check deployments, which have no active rollout between steps or while verifying a new service.
  const applications = [...state.applications.values()]
    .map(({ value }) => value)
    .filter(({ apply }) => apply.endedAt === undefined && apply.kind !== 'down')
    .filter(({ services }) => !services.some(({ guid }) => updates.some((one) => one.guid === guid)))
    .filter(({ services }) => lrpsOf(state, services).some(isNear));
  return [
    ...updates.flatMap(changeOf),
    ...applications.map(({ name }) => ({ text: `the deployment of application ${name}`, isPaused: false })),
  ];
}

function changeOf(rollout: Rollout): Change[] {
  const { guid, kind, change } = rollout;
  const [phase, name] = [phaseOf(rollout), `the ${kind} of ${guid}`];
  if (change?.pause === undefined)
    return [{ text: phase === 'watching' ? `the monitoring period after ${name}` : name, isPaused: false }];
  const hasFailed = phase === 'paused' && change.pause.problem !== undefined;
  return hasFailed ? [] : [{ text: `${name}, which is paused (skep resume ${guid})`, isPaused: true }];
}

/** Lists the updates that must finish before these services pause. Each text follows "waits for". */
export const updatesBeforePause = (
  state: ClusterState,
  work: Iterable<{ readonly guid: string }>,
): string[] => changesAround(state, work).map(({ text }) => text);

/** Lists what must finish before a drain starts. Paused updates do not block it, since replacements start first. */
export function updatesBeforeDrain(state: ClusterState, cellId: CellId): string[] {
  if (!state.cells.has(cellId) || state.cellSpecs.get(cellId)?.value.drain !== undefined) return [];
  const changes = changesAround(state, state.claimsByCell.get(cellId)?.values() ?? []);
  return changes.flatMap(({ text, isPaused }) => (isPaused ? [] : text));
}

export const drainWarnings = (state: ClusterState, cells: readonly CellId[]): string[] =>
  [...new Set(cells.flatMap((cellId) => updatesBeforeDrain(state, cellId)))].map(
    (update) => `${update} has not finished, and draining now may cause it to fail`,
  );
