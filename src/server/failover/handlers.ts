/** Enables and disables automatic failover. */

import { exactSpan } from '../../base/core/words.ts';
import type { Volume } from '../../model/volume.ts';
import type { FailoverSetting } from '../../model/volume-failover.ts';
import { standbySettingSchema } from '../../model/volume-standby.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { failoverText, withFailover } from '../../rules/failover-setting.ts';
import { withConfirmedPlan } from '../../rules/mirror-fallback.ts';
import { pauseOutlook } from '../../rules/standby-pause.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { lrpsMounting } from '../../store/core/volumes.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { besideHandlers } from '../volumes/beside.ts';
import { changeVolumes } from '../volumes/change.ts';
import { measureVolumes } from '../volumes/current-sizes.ts';
import { existingVolume } from '../volumes/lookup.ts';
import { pauseFacts } from '../volumes/pause-facts.ts';
import { refuseFixed, togetherWith } from '../volumes/targets.ts';
import {
  fallbackWarning,
  mirrorCostText,
  mirrorWarnings,
  planDatabase,
  refuseDroppingMirror,
  replicasWarning,
  withSupportedMirror,
} from './mirror/eligibility.ts';
import { otherVolumesOf } from './mirror/other-data.ts';
import type { Group } from './obstacles.ts';
import {
  bindMountWarnings,
  costText,
  fencingWarning,
  refuseUnfenceable,
  refuseUnfitCluster,
} from './outlook.ts';

function eligibleGroup(state: ClusterState, id: VolumeId): Group {
  const group = togetherWith(state, existingVolume(state, id));
  for (const volume of group) refuseFixed(state, volume);
  refuseUnfenceable(state, lrpsMounting(state, group));
  refuseUnfitCluster(state);
  return group;
}

/** A database in a group of several volumes cannot be mirrored. */
async function findDatabase(context: ApiContext, call: Call, group: Group, setting: FailoverSetting) {
  const { state } = context.replica;
  const found = await Promise.all(
    group.map((id) =>
      planDatabase(
        context,
        call,
        { id, setting, users: lrpsMounting(state, [id]), others: otherVolumesOf(state, id) },
        id,
      ),
    ),
  );
  return found.find(Boolean);
}

const planFailover: Handler<'planFailover'> = async (context, { params, body }, call) => {
  const state = await currentState(context, call.signal);
  const group = eligibleGroup(state, params);
  const volumes = group.map(volumeText);
  const database = await findDatabase(context, call, group, body);
  if (database?.kind === 'mirror') {
    const warnings = [
      ...bindMountWarnings(lrpsMounting(state, group)),
      ...mirrorWarnings(params, database.status, body),
    ];
    return { volumes, notes: [mirrorCostText], warnings };
  }

  const standby = group[0].standby || standbySettingSchema.parse({});
  const { withSize, withCaveat } = await measureVolumes(context, state, group, call.signal);
  const measured = [withSize(group[0]), ...group.slice(1).map(withSize)] as const;
  const pause = pauseOutlook(pauseFacts(state, measured, standby.pauseLimitMs));
  const { rows: leftBehind } = await besideHandlers.listDataBeside(
    context,
    { params, query: { alone: true } },
    call,
  );

  return {
    volumes,
    notes: [
      `A failover can lose up to ${exactSpan(body.maxLossMs)} of writes to ${volumes.join(', ')}.`,
      costText(body, standby, measured),
      withCaveat(`Each sync pauses the containers. ${pause.text}`, group),
    ],
    warnings: [
      ...(database ? [fallbackWarning(params, database.reason), replicasWarning] : []),
      ...(pause.advice ? [`syncs may exceed the pause limit and fail. Try: ${pause.advice.hint}`] : []),
      ...lrpsMounting(state, group).flatMap(({ guid, placement }) =>
        placement.sticky ? `${guid} cannot fail over, because it is pinned to its host` : [],
      ),
      ...leftBehind.map(({ text }) => `after a failover, ${text}`),
      fencingWarning,
    ],
  };
};

async function saveFailover(
  context: ApiContext,
  call: Call,
  volumes: readonly Volume[],
  setting: FailoverSetting | false,
  isMirrored = false,
): Promise<{ volumes: string[] }> {
  await changeVolumes(context, call, volumes, {
    change(volume) {
      refuseDroppingMirror(context.replica.state, volume, setting);
      return withConfirmedPlan(withFailover(volume, setting, context.clock.now()), isMirrored);
    },
    line: { type: 'volume.changed', message: `failover is now ${failoverText(setting, isMirrored)}` },
  });
  return { volumes: volumes.map(volumeText) };
}

const setFailover: Handler<'setFailover'> = async (context, { params, body }, call) => {
  const group = eligibleGroup(await currentState(context, call.signal), params);
  const database = await findDatabase(context, call, group, body);
  const setting = withSupportedMirror(context.replica.state, body);
  return await saveFailover(context, call, group, setting, database?.kind === 'mirror');
};

const removeFailover: Handler<'removeFailover'> = async (context, { params }, call) => {
  const state = await currentState(context, call.signal);
  return await saveFailover(context, call, togetherWith(state, existingVolume(state, params)), false);
};

export const failoverHandlers = { planFailover, setFailover, removeFailover };
