/** The databases that a deployment switches between a mirror and periodic copies. */

import type { Difference } from '../../api/status/plan-shapes.ts';
import type { Revision } from '../../model/application-record.ts';
import { type Volume } from '../../model/volume.ts';
import type { FailoverSetting } from '../../model/volume-failover.ts';
import { failoverText } from '../../rules/failover-setting.ts';
import { allowsFallback, withConfirmedPlan } from '../../rules/mirror-fallback.ts';
import type { ApiContext, Call } from '../context.ts';
import {
  type DatabasePlan,
  inspectDatabase,
  isQualified,
  whyDisqualified,
  whyNoMirror,
} from '../failover/mirror/eligibility.ts';
import { whyOneInstant } from '../failover/mirror/other-data.ts';
import { changeVolumes } from '../volumes/change.ts';
import { otherProtectedVolumes, servicesMounting, withVolumeFailover } from './failover.ts';
import type { Kept } from './kept.ts';
import { recordsOf, type VolumeChange } from './volumes.ts';

type Switch = DatabasePlan & { readonly setting: FailoverSetting };
/** The mirror switches, by volume name. */
export type MirrorSwitches = ReadonlyMap<string, Switch>;

/** A host that does not respond changes nothing, and does not block the deployment. */
export async function planSwitches(
  context: ApiContext,
  target: Revision,
  kept: Kept,
  signal: AbortSignal,
): Promise<MirrorSwitches> {
  const { state } = context.replica;
  const entries = withVolumeFailover(state, target).volumes.filter(({ name }) => !kept.volumes.has(name));

  const found = entries.map(async ({ name, failover }): Promise<[string, Switch][]> => {
    const [volume] = recordsOf(state, target, name);
    const setting = failover ?? volume?.failover;
    const users = servicesMounting(target, name);
    if (!volume || !setting || !allowsFallback(setting) || users.length === 0) return [];

    const { mirror, fallback } = volume;
    const ofServices = whyNoMirror(volume, users);
    if (ofServices !== undefined)
      return mirror ? [[name, { kind: 'copies', reason: ofServices, setting }]] : [];
    if (fallback === undefined && (mirror === undefined || mirror.mayFallBack)) return [];
    const others = otherProtectedVolumes(state, target, name);
    if (fallback && (await whyOneInstant(context, volume, setting, others, signal))) return [];

    const status = await inspectDatabase(context, volume, signal).catch(() => undefined);
    if (fallback !== undefined)
      return status && isQualified(status) ? [[name, { kind: 'mirror', status, setting }]] : [];

    const reason = status && whyDisqualified(volume, users, status);
    return reason === undefined ? [] : [[name, { kind: 'copies', reason, setting }]];
  });
  return new Map((await Promise.all(found)).flat());
}

export function withSwitches(changes: readonly VolumeChange[], switches: MirrorSwitches): VolumeChange[] {
  const unlisted = [...switches.keys()].filter((name) => changes.every((one) => one.name !== name));
  const all = [
    ...changes,
    ...unlisted.map((name): VolumeChange => ({ name, action: 'update', differences: [] })),
  ];

  return all.map((change) => {
    const planned = switches.get(change.name);
    if (planned === undefined) return change;

    const isMirrored = planned.kind === 'mirror';
    const [before, after] = isMirrored ? ['periodic copies', 'mirror'] : ['mirror', 'periodic copies'];
    const differences: Difference[] = [...change.differences, { field: 'replication', before, after }];
    if (!differences.some((one) => one.field === 'failover'))
      differences.push({ field: 'failover', after: failoverText(planned.setting, isMirrored) });
    return { ...change, differences };
  });
}

export async function applySwitches(
  context: ApiContext,
  call: Call,
  target: Revision,
  switches: MirrorSwitches,
): Promise<void> {
  for (const { name } of target.volumes) {
    const change = (volume: Volume) => withConfirmedPlan(volume, switches.get(name)?.kind === 'mirror');
    const due = recordsOf(context.replica.state, target, name).filter((one) => change(one) !== one);
    if (due.length > 0) await changeVolumes(context, call, due, { change });
  }
}
