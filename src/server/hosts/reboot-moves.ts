/** Plans the volume moves that keep services up while their host reboots. */

import type { RebootPlan } from '../../api/hosts/upkeep-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { standbyHostOf, type Volume } from '../../model/volume.ts';
import { volumeIdOf, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf, volumesIn } from '../../store/core/volumes.ts';
import type { ApiContext } from '../context.ts';
import { dataBeside } from '../volumes/beside.ts';
import { chooseDestination, hostsByData, refuseSources, whyStays } from '../volumes/move-plan.ts';
import { togetherWith } from '../volumes/targets.ts';

interface Group {
  readonly application?: string;
  readonly volumes: readonly Volume[];
  /** The application's volumes on other hosts. */
  readonly elsewhere: readonly Volume[];
}

/** An application's volumes on the host move together. Others move with the volumes they are mounted with. */
function groupsOf(state: ClusterState, { host, pauses }: RebootPlan): Group[] {
  const groups: Group[] = [];
  const canMove = (volume: Volume) => whyStays(state, volume) === undefined;
  const paused = pauses
    .flatMap(({ volumes }) => volumes)
    .flatMap((name) => volumeOf(state, volumeIdOf(name)) ?? []);

  for (const volume of paused.filter(canMove)) {
    if (groups.some(({ volumes }) => volumes.includes(volume))) continue;

    if (state.applications.has(volume.domain)) {
      const all = volumesIn(state, volume.domain).filter(canMove);
      const { volumes = [], elsewhere = [] } = Object.groupBy(all, ({ home }) =>
        home === host ? 'volumes' : 'elsewhere',
      );
      groups.push({ application: volume.domain, volumes, elsewhere });
    } else groups.push({ volumes: togetherWith(state, volume), elsewhere: [] });
  }
  return groups;
}

export async function planVolumeMoves(
  context: ApiContext,
  plan: RebootPlan,
  prefer: CellId | undefined,
  signal: AbortSignal,
): Promise<RebootPlan['volumeMoves']> {
  const { state } = context.replica;
  const arriving = new Map<CellId, Volume[]>();
  const moves: NonNullable<RebootPlan['volumeMoves']> = [];

  for (const { application, volumes, elsewhere } of groupsOf(state, plan)) {
    const move = { application, volumes: volumes.map(volumeText).sort() };
    const candidates = [
      ...hostsByData(elsewhere, ({ home }) => home),
      ...(prefer === undefined ? [] : [prefer]),
      ...hostsByData(volumes, standbyHostOf),
      ...[...state.cells.keys()].sort(),
    ].filter((host) => host !== plan.host);

    try {
      refuseSources(state, volumes);
      const [left] = await dataBeside(context, volumes, plan.host, signal);
      if (left !== undefined) throw new SkepError('InvalidStateTransition', `after a move, ${left.text}`);

      const to = chooseDestination(context, volumes, candidates, arriving);
      arriving.set(to, [...(arriving.get(to) ?? []), ...volumes]);
      moves.push({ ...move, to });
    } catch (error) {
      if (!(error instanceof SkepError)) throw error;
      moves.push({ ...move, obstacle: error.message });
    }
  }
  return moves;
}
