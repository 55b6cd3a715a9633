/** Dialogs that change what an LRP runs: a new image, an edited definition or a rollback. */

import type { LrpView, RouteInput } from '../../../api/endpoints.ts';
import type { Plan } from '../../../api/status/plan-shapes.ts';
import type { RolloutView } from '../../../api/updates/rollout-routes.ts';
import { plural } from '../../../base/core/text.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { imageProblem } from '../../../model/image-reference.ts';
import { instanceName } from '../../../model/instance-name.ts';
import { personOf } from '../../../wording/status/event-text.ts';
import { differenceText } from '../../../wording/updates/definition-diff.ts';
import type { Target } from '../actions/subject.ts';
import { type CallEffect, call, type Page } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { isUpdateInProgress } from '../updates/update-facts.ts';
import { actionDialog } from './action-dialog.ts';
import type { ActionSpec, Seen, Values } from './action-spec.ts';
import { lrpDialog } from './lrp-dialog.ts';
import { type Line, planLines, say, survivesLines } from './plan-lines.ts';

type UpdateBody = NonNullable<RouteInput<'startUpdate'>['body']>;
type UpdateRequest = Pick<UpdateBody, 'change' | 'to' | 'instances'>;

interface UpdateWords extends Pick<ActionSpec, 'title' | 'verb' | 'fields'> {
  readonly guid: ProcessGuid;
  readonly pages: PageFactories;
  request(values: Values): UpdateRequest;
  command(values: Values): string;
}

export function updateSpec(words: UpdateWords): ActionSpec {
  const { guid, pages, request, ...more } = words;
  const bodyOf = (values: Values, { rollouts }: Seen) => ({
    ...request(values),
    // The plan has already warned that this supersedes the update in progress.
    ...(isUpdateInProgress(rollouts?.[guid]) ? { takeOver: true } : {}),
  });
  return {
    ...more,
    verbAnyway: `${more.verb} anyway`,
    danger: false,
    counted: [guid],
    isPlannedLate: true,
    plan: (values, seen) => call('plan', 'plan', { body: { kind: 'update', guid, ...bodyOf(values, seen) } }),
    typed: ({ plan }) =>
      (plan?.deletes ?? plan?.startsWithout ?? plan?.uncheckedHosts ?? []).length > 0 ? guid : undefined,
    ready: (_, { plan }) => {
      if (plan === undefined) return 'waiting for the plan';
      return plan.differences?.length === 0 ? 'no changes' : '';
    },
    parts: (_, seen) => ({
      changes: [...takenOver(seen.rollouts?.[guid]), ...differences(seen.plan)],
      replaces: seen.plan === undefined ? [] : replacedLines(seen.plan),
      keeps: keptLines(seen.plan),
      survives: survivalOf(seen),
      undo: say('a failure rolls back, unless data may have changed', `later: skep rollback ${guid}`),
    }),
    act: (values, seen) => [startCall(guid, { ...bodyOf(values, seen), ...onlyIfShown(seen) })],
    done: () => `updating ${guid}`,
    after: () => [{ do: 'open', page: pages.update(guid) }],
  };
}

const startCall = (guid: ProcessGuid, body: UpdateBody): CallEffect =>
  call('update', 'startUpdate', { params: { guid }, body }, true);

/** Makes the server reject the update if the desired definition has changed since the plan. */
const onlyIfShown = ({ plan }: Seen) =>
  plan?.definition === undefined ? {} : { ifDefinition: plan.definition };

function takenOver(rollout: RolloutView | undefined): readonly Line[] {
  if (!isUpdateInProgress(rollout)) return [];
  const { kind, to, by, done, of } = rollout;
  const text = `supersedes the ${kind} to version ${to} started by ${personOf(by)} (${done} of ${of} instances updated)`;
  return [{ text, role: 'warn' }];
}

function differences(plan: Plan | undefined): readonly Line[] {
  if (plan?.differences?.length === 0)
    return [{ text: 'nothing: this configuration is already running', role: 'warn' }];
  return say(...(plan?.differences ?? []).map(differenceText));
}

function replacedLines(plan: Plan): readonly Line[] {
  const { summary, stopFirst = [], warnings = [], deletes = [] } = plan;
  return [
    ...say(summary),
    ...deletes.map((folder): Line => {
      return { text: `deletes the data in ${folder}, which belongs to the old containers`, role: 'bad' };
    }),
    ...stopFirst.map(({ guid, index, reason }): Line => {
      return {
        text: `${instanceName(guid, index)} stops before the new one starts: ${reason}`,
        role: 'warn',
      };
    }),
    ...warnings.map((text): Line => ({ text, role: 'warn' })),
    ...say(placesText(plan)),
    ...planLines({ ...plan, moves: [], warnings: [] }),
  ];
}

const placesMax = 8;

/** `on host-c (2), host-a and host-b`: where the new instances start. */
function placesText({ moves }: Plan): string {
  const counts = [...Map.groupBy(moves, ({ to }) => to)].sort(([, a], [, b]) => b.length - a.length);
  const names = counts.map(([cell, { length }]) => (length === 1 ? cell : `${cell} (${length})`));
  const more = names.length - placesMax;
  const shown = more > 0 ? [...names.slice(0, placesMax), `${plural(more, 'more host')}`] : names;
  if (shown.length < 2) return shown.length === 0 ? '' : `on ${shown[0]}`;
  return `on ${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`;
}

const keptLines = (plan: Plan | undefined): readonly Line[] =>
  plan === undefined || plan.moves.length === 0 || (plan.stopFirst ?? []).length > 0
    ? []
    : say('each old instance, until its replacement is ready');

function survivalOf({ plan, status }: Seen): readonly Line[] {
  const survives = plan?.survives;
  if (survives === undefined) return survivesLines(status, true);
  return [{ text: survives.text, role: survives.cell ? 'text' : 'warn' }];
}

/** A dialog that changes only the image. */
export function imageDialog(target: Target, pages: PageFactories): Page {
  return lrpDialog('Update', target, (view) => ({ page: actionDialog(imageSpec(view, pages)) }));
}

function imageSpec({ desired: { guid, image } }: LrpView, pages: PageFactories): ActionSpec {
  const typed = (values: Values): string => values['image'] ?? '';
  return updateSpec({
    guid,
    pages,
    title: `Update ${guid}`,
    verb: 'Update',
    // Usually only the tag at the end changes.
    fields: [{ id: 'image', label: 'image', initial: image, isKept: true, problem: imageProblem }],
    request: (values) => ({ change: { image: typed(values) } }),
    command: (values) => `skep update ${guid} --image ${typed(values)}`,
  });
}

export function rollbackDialog(name: string, to: number, pages: PageFactories): Page {
  const guid = name as ProcessGuid;
  return actionDialog(
    updateSpec({
      guid,
      pages,
      title: `Roll back to version ${to} of ${guid}`,
      verb: 'Roll back',
      fields: [],
      request: () => ({ to }),
      command: () => `skep rollback ${guid} ${to}`,
    }),
  );
}

/** Cancels an update in progress and rolls back to the previous definition. */
export function abortDialog(name: string, rollout: RolloutView): Page {
  const guid = name as ProcessGuid;
  const { from, to, done, of } = rollout;
  return actionDialog({
    title: `Roll back to version ${from} of ${guid}`,
    verb: 'Roll back',
    danger: false,
    fields: [],
    parts: (_, { status }) => ({
      changes: say(`cancels the update to version ${to}`),
      replaces: say(`the updated instances: ${done} of ${of}`),
      keeps: say(`the instances still on version ${from}`),
      survives: survivesLines(status, true),
      undo: say(`skep rollback ${guid} ${to}`),
    }),
    act: () => [call('abort', 'steerUpdate', { params: { guid, order: 'abort' } }, true)],
    command: () => `skep cancel ${guid}`,
    done: () => `rolling ${guid} back to version ${from}`,
  });
}
