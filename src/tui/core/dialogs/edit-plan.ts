/**
 * The plan for an edited definition. Fields that need no instance replacement are applied separately from the update.
 */

import type { Edited } from '../../../client/core/edit-text.ts';
import type { DesiredLrp, DesiredLrpUpdate } from '../../../model/desired-lrp.ts';
import { type CallEffect, call } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import type { ActionSpec } from './action-spec.ts';
import { type Line, planLines, say, survivesLines } from './plan-lines.ts';
import { onlyIf } from './scale-dialog.ts';
import { updateSpec } from './update-dialog.ts';

export function changeSpec(
  desired: DesiredLrp,
  { change, light, ...switched }: Edited,
  pages: PageFactories,
): ActionSpec {
  const replacesNone = Object.keys(change).length === 0;
  if (replacesNone && switched.everyCell === undefined) return lightSpec(desired, light);
  const { guid } = desired;
  const { instances, autoscale, ...rest } = light;
  const counted = {
    ...(instances === undefined ? {} : { instances }),
    ...(autoscale === undefined ? {} : { autoscale }),
  };
  const onlyImage =
    change.image !== undefined && Object.keys({ ...change, ...light, ...switched }).length === 1;
  const spec = updateSpec({
    guid,
    pages,
    title: `Update ${guid}`,
    verb: 'Update',
    fields: [],
    request: () => ({ change, ...counted, ...switched }),
    command: () => (onlyImage ? `skep update ${guid} --image ${change.image}` : ''),
  });
  return {
    ...spec,
    // Without a new definition there is no update to watch.
    ...(replacesNone && { done: () => `updated ${guid}`, after: () => [] }),
    parts: (values, seen) => {
      const parts = spec.parts(values, seen);
      const back = `skep update ${guid} ${switched.everyCell ? `--no-every-cell -n ${desired.instances}` : '--every-cell'}`;
      return {
        ...parts,
        ...(replacesNone && { undo: say(back) }),
        changes: [...lightLines(desired, light), ...parts.changes],
      };
    },
    act: (values, seen) => [
      ...(Object.keys(rest).length === 0 ? [] : [lightCall(desired, rest)]),
      ...spec.act(values, seen),
    ],
  };
}

const lightCall = (desired: DesiredLrp, light: DesiredLrpUpdate): CallEffect =>
  call(
    'change',
    'updateLrp',
    { params: { guid: desired.guid }, ...onlyIf(desired.instances), body: light },
    true,
  );

function lightSpec(desired: DesiredLrp, light: DesiredLrpUpdate): ActionSpec {
  const { guid } = desired;
  const { instances, autoscale } = light;
  return {
    title: `Change ${guid}`,
    verb: 'Change',
    danger: false,
    fields: [],
    parts: (_, { plan, status }) => ({
      changes: [...lightLines(desired, light), ...(plan === undefined ? [] : planLines(plan))],
      survives: survivesLines(status, (instances ?? 0) > desired.instances),
    }),
    plan: () =>
      autoscale !== undefined
        ? call('plan', 'plan', { body: { kind: 'update', guid, instances, autoscale } })
        : instances === undefined
          ? undefined
          : call('plan', 'plan', { body: { kind: 'scale', guid, instances } }),
    act: () => [lightCall(desired, light)],
    // Routes and the annotation have no command of their own.
    command: () =>
      instances === undefined || Object.keys(light).length > 1 ? '' : `skep scale ${guid} ${instances}`,
    done: () => `updated ${guid}`,
  };
}

function lightLines(desired: DesiredLrp, light: DesiredLrpUpdate): readonly Line[] {
  return (Object.keys(light) as (keyof DesiredLrpUpdate)[]).flatMap((field): Line[] => [
    { text: `- ${field}: ${JSON.stringify(desired[field] ?? '')}`, role: 'bad' },
    { text: `+ ${field}: ${JSON.stringify(light[field])}`, role: 'ok' },
  ]);
}
