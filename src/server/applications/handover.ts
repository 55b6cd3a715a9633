/**
 * Handles data that passes from one service to another in a deployment, as when a sidecar becomes its own service. The
 * receiver waits, so that they never write at the same time.
 */
import { SkepError } from '../../base/core/errors.ts';
import type { Revision, Step } from '../../model/application-record.ts';
import { allMounts, type WithMounts } from '../../model/volume-use.ts';
import { lrpAt } from '../../store/core/definitions.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';

export interface Handover {
  readonly from: string;
  readonly to: string;
  /** Describes the data, such as `volume data`. */
  readonly data: string;
}

type Services = Pick<Revision, 'services'>;
type Change = Pick<Step, 'name' | 'action'>;

const writtenBy = (lrp: WithMounts | undefined): string[] =>
  allMounts(lrp ?? {})
    .filter(({ readOnly }) => readOnly !== true)
    .map((mount) => (mount.kind === 'volume' ? `volume ${mount.volume}` : `host directory ${mount.source}`));

/**
 * Finds the data that one service stops writing and another starts writing.
 * @param changes service changes only, not routes
 */
export function handoversOf(
  state: ClusterState,
  { services }: Services,
  changes: readonly Change[],
): Handover[] {
  const actions = new Map(changes.map(({ name, action }) => [name, action]));
  const all = services.flatMap(({ name, lrp }) => {
    const action = actions.get(name);
    if (action !== 'create' && action !== 'update') return [];
    const desired = action === 'update' ? state.desired.get(lrp.guid)?.value : undefined;
    // An update in progress may still roll back to that definition.
    const from = activeRollout(state, lrp.guid)?.change?.from;
    const before = writtenBy(
      desired && from !== undefined ? (lrpAt(state, desired, from) ?? desired) : desired,
    );
    return { name, before, after: writtenBy(lrp) };
  });

  return all.flatMap((giver) => {
    const freed = giver.before.filter((data) => !giver.after.includes(data));
    return (freed.length === 0 ? [] : all).flatMap(({ name, before, after }) => {
      const data = freed.find((one) => after.includes(one) && !before.includes(one));
      return data === undefined ? [] : { from: giver.name, to: name, data };
    });
  });
}

/** Whether one service waits for another, directly or through others. */
export function waitsFor(
  { services }: Services,
  handovers: readonly Handover[],
  first: string,
  last: string,
): boolean {
  const reached = new Set([first]);
  for (const name of reached) {
    for (const { service } of services.find((one) => one.name === name)?.dependsOn ?? [])
      reached.add(service);
    for (const { from, to } of handovers) if (to === name) reached.add(from);
  }
  return reached.has(last);
}

/** Warns which service waits for which. Throws if services swap their data, because neither could go first. */
export function handoverWarnings(
  state: ClusterState,
  target: Services,
  changes: readonly Change[],
): string[] {
  const handovers = handoversOf(state, target, changes);
  return handovers.map(({ from, to, data }) => {
    if (waitsFor({ services: [] }, handovers, from, to))
      throw new SkepError(
        'InvalidRequest',
        `${to} and ${from} would exchange their mounts in this deployment, so two containers would write to ${data} at the same time`,
        { hint: `deploy in two steps: first remove the mount from ${from}, then add it to ${to}` },
      );
    const order = waitsFor(target, handovers, from, to)
      ? `. As a result, ${from} is updated before its dependency ${to}`
      : '';
    return `${to} will wait until ${from} is updated, because both would write to ${data}${order}`;
  });
}
