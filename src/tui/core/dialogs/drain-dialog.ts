/** The drain dialog. It previews which instances could not be rescheduled elsewhere. */
import type { Plan } from '../../../api/status/plan-shapes.ts';
import { shellWord } from '../../../base/core/text.ts';
import type { CellId } from '../../../model/ids.ts';
import { instanceName } from '../../../model/instance-name.ts';
import { durationMs } from '../../../model/units.ts';
import type { Target } from '../actions/subject.ts';
import { call, type Page } from '../page.ts';
import { actionDialog } from './action-dialog.ts';
import { type ActionSpec, reasonField, type Seen, type Values } from './action-spec.ts';
import { namesOf, targetLines, titleOf, typedFor } from './box.ts';
import { movable, volumeLines } from './drain-volumes.ts';
import { planLines, say, survivesLines } from './plan-lines.ts';

export function drainDialog(targets: readonly Target[]): Page {
  const cells = namesOf(targets) as readonly CellId[];
  const title = titleOf(targets, 'hosts');
  const spec: ActionSpec = {
    title: `Drain ${title}`,
    verb: 'Drain',
    verbAnyway: 'Drain anyway',
    danger: true,
    fields: [
      reasonField,
      {
        id: 'deadline',
        label: 'deadline',
        initial: '1h',
        problem: (text) =>
          deadlineOf(text) === undefined ? 'enter a duration such as 90s or 2h, or "none"' : undefined,
      },
      {
        id: 'parallel',
        label: 'at a time',
        initial: 'all',
        problem: (text) =>
          parallelOf(text) === undefined ? 'enter "all" or a number from 1 to 10000' : undefined,
      },
    ],
    typed: () => (cells.length > 1 ? typedFor(targets) : undefined),
    parts: ({ deadline = '', volumes = '' }, { plan, status }) => ({
      changes: [
        ...targetLines(targets),
        ...say('no new workloads will be scheduled there'),
        ...volumeLines(plan, isMoved({ volumes })),
      ],
      replaces: plan === undefined ? [] : [{ text: plan.summary, role: roleOf(plan) }, ...planLines(plan)],
      keeps: say(
        'each old instance, until its replacement is healthy',
        deadline === 'none' ? '' : `remaining workloads are stopped after ${deadline}`,
      ),
      survives: survivesLines(status, true),
      undo: say(`skep host undrain ${cells.join(' ')}; instances do not move back`),
    }),
    plan: () => call('plan', 'plan', { body: { kind: 'drain', cells: [...cells] } }),
    act: (values, { plan }) =>
      cells.map((id) =>
        call(
          'drain',
          'drainCell',
          {
            params: { id },
            body: { ...bodyOf(values), ...anyway(plan), alongside: cells.filter((other) => other !== id) },
          },
          true,
        ),
      ),
    command: (values, { plan }) => commandOf(cells, values, plan),
    done: () => `${title}: drain started; press R to see its progress`,
  };
  return actionDialog({
    ...spec,
    becomes: (plan) => (movable(plan).length === 0 ? undefined : withMoves(spec, plan)),
  });
}

const isMoved = ({ volumes }: Values): boolean => volumes === 'move';

/** Adjusts the plan for moved volumes, whose instances become schedulable. */
function afterMoves(plan: Plan): Plan {
  const helped = new Set(movable(plan).flatMap(({ instances }) => instances));
  const unplaced = plan.unplaced.filter(({ guid, index }) => !helped.has(instanceName(guid, index)));
  return {
    ...plan,
    unplaced,
    summary:
      unplaced.length === 0 ? 'all instances can be rescheduled' : 'some instances cannot be rescheduled',
  };
}

/** Extends the drain spec with an option to move the volumes first. */
function withMoves(spec: ActionSpec, first: Plan): ActionSpec {
  const problem = (text: string) =>
    text === 'move' || text === 'stay' ? undefined : 'enter "move" or "stay"';
  const seenWith = (values: Values, seen: Seen): Seen =>
    isMoved(values) && seen.plan ? { ...seen, plan: afterMoves(seen.plan) } : seen;
  return {
    ...spec,
    verbAnyway: afterMoves(first).unplaced.length === 0 ? spec.verb : spec.verbAnyway,
    fields: [...spec.fields, { id: 'volumes', label: 'volumes (move, stay)', initial: 'move', problem }],
    ready: (_, { plan }) => (plan === undefined ? 'waiting for the plan' : ''),
    parts: (values, seen) => spec.parts(values, seenWith(values, seen)),
    act: (values, seen) => spec.act(values, seenWith(values, seen)),
    command: (values, seen) =>
      spec.command(values, seenWith(values, seen)) + (isMoved(values) ? ' --move-volumes' : ''),
  };
}

const roleOf = ({ unplaced }: Plan): 'bad' | 'ok' => (unplaced.length > 0 ? 'bad' : 'ok');

/** The server rejects a drain that leaves instances unschedulable, unless this field acknowledges them. */
const anyway = (plan: Plan | undefined): { readonly anyway?: boolean } =>
  (plan?.unplaced.length ?? 0) > 0 ? { anyway: true } : {};

function bodyOf(values: Values) {
  const deadline = deadlineOf(values['deadline'] ?? '');
  const parallel = parallelOf(values['parallel'] ?? '');
  return {
    reason: values['reason'] ?? '',
    ...(isMoved(values) && { moveVolumes: true }),
    ...(deadline === undefined ? {} : { deadlineMs: deadline }),
    ...(typeof parallel === 'number' ? { maxParallel: parallel } : {}),
  };
}

function commandOf(cells: readonly string[], values: Values, plan: Plan | undefined): string {
  const deadline =
    values['deadline'] === 'none' ? ' --no-deadline' : ` --deadline ${values['deadline'] ?? ''}`;
  const parallel = values['parallel'] === 'all' ? '' : ` --max-parallel ${values['parallel'] ?? ''}`;
  const reason = values['reason'] ? ` --reason ${shellWord(values['reason'])}` : '';
  const all = anyway(plan).anyway === true ? ' --anyway' : '';
  return `skep host drain ${cells.join(' ')}${deadline}${parallel}${all}${reason}`;
}

/** Parses a deadline into milliseconds. Returns null for `none` and undefined if it is invalid. */
export function deadlineOf(text: string): number | null | undefined {
  if (text.trim() === 'none') return null;
  const ms = durationMs(text.trim());
  return ms !== undefined && Number.isInteger(ms) && ms <= 30 * 86_400_000 ? ms : undefined;
}

function parallelOf(text: string): number | 'all' | undefined {
  if (text.trim() === 'all') return 'all';
  const count = /^\d{1,5}$/.test(text.trim()) ? Number(text) : 0;
  return count >= 1 && count <= 10_000 ? count : undefined;
}
