/** Dialogs for removing LRPs, replacing instances, and cancelling or deleting tasks. */
import type { TaskGuid } from '../../../model/ids.ts';
import type { Target } from '../actions/subject.ts';
import { type CallEffect, call, type Page } from '../page.ts';
import { actionDialog } from './action-dialog.ts';
import { type ActionSpec, lostLoginLines, type Seen } from './action-spec.ts';
import { guidOf, namesOf, targetLines, titleOf, typedFor } from './box.ts';
import { planLines, say, survivesLines } from './plan-lines.ts';
import { instancesOf, onlyIf } from './scale-dialog.ts';

export function deleteDialog(targets: readonly Target[]): Page {
  const kind = targets[0]?.subject.kind;
  if (kind === 'instance') return actionDialog(instanceSpec(targets));
  return actionDialog(kind === 'task' ? taskSpec(targets) : lrpSpec(targets));
}

function lrpSpec(targets: readonly Target[]): ActionSpec {
  const title = titleOf(targets, 'services');
  const [single] = targets;
  // Treat an unknown instance count as two, so the operator has to type the name.
  const totalOf = (seen: Seen): number =>
    targets.reduce((sum, target) => sum + (instancesOf(target, seen) ?? 2), 0);
  const plan = (): CallEffect | undefined =>
    single === undefined
      ? undefined
      : call('plan', 'plan', { body: { kind: 'scale', guid: guidOf(single.subject), instances: 0 } });
  return {
    title: `Remove ${title}`,
    verb: 'Remove',
    danger: true,
    fields: [],
    counted: namesOf(targets),
    needsRoutes: true,
    typed: (seen) => (totalOf(seen) > 1 ? typedFor(targets) : undefined),
    parts: (_, seen) => ({
      changes: [
        ...targetLines(targets),
        ...say('stops all instances and removes the service'),
        ...lostLoginLines(seen, namesOf(targets)),
        ...(seen.plan === undefined ? [] : planLines(seen.plan)),
      ],
      survives: survivesLines(seen.status),
      undo: [
        { text: 'This cannot be undone.', role: 'bad' },
        ...say(`To keep the configuration: skep stop ${targets.length === 1 ? title : 'NAME'}`),
      ],
    }),
    ...(targets.length === 1 ? { plan } : {}),
    act: (_, seen) =>
      targets.map((target) => {
        const params = { guid: guidOf(target.subject) };
        return call('rm', 'removeLrp', { params, ...onlyIf(instancesOf(target, seen)) }, true);
      }),
    command: () => `skep rm ${namesOf(targets).join(' ')}`,
    done: () => `removing ${title}`,
  };
}

function instanceSpec(targets: readonly Target[]): ActionSpec {
  const title = titleOf(targets, 'instances');
  const isOne = targets.length === 1;
  return {
    title: `Stop and replace ${title}`,
    verb: 'Stop',
    danger: false,
    fields: [],
    parts: (_, { status }) => ({
      changes: [...targetLines(targets), ...say(isOne ? 'it stops immediately' : 'they stop immediately')],
      replaces: say(
        isOne
          ? 'a new instance starts with the same index, possibly on another host'
          : 'new instances start with the same indexes, possibly on other hosts',
      ),
      keeps: say('the other instances'),
      survives: survivesLines(status),
    }),
    act: () =>
      targets.flatMap(({ subject }): CallEffect[] => {
        if (subject.kind !== 'instance') return [];
        const params = { guid: guidOf(subject), index: subject.index };
        return [call('retire', 'retireInstance', { params }, true)];
      }),
    command: () =>
      namesOf(targets)
        .map((name) => `skep stop ${name}`)
        .join(' && '),
    done: () => `${title}: stopping; a replacement will start`,
  };
}

function taskSpec(targets: readonly Target[]): ActionSpec {
  const title = titleOf(targets, 'tasks');
  const isOver = ({ values }: Target): boolean =>
    values['state'] === 'SUCCEEDED' || values['state'] === 'FAILED';
  const running = targets.filter((target) => !isOver(target)).length;
  return {
    title: running === 0 ? `Delete ${title}` : `Cancel ${title}`,
    verb: running === 0 ? 'Delete' : 'Cancel it',
    danger: running > 0,
    fields: [],
    parts: () => ({
      changes: [
        ...targetLines(targets),
        ...say(running === 0 ? 'deletes its record, result and logs' : 'stops the task if it is running'),
      ],
      undo: [
        { text: 'This cannot be undone.', role: running === 0 ? 'text' : 'bad' },
        ...say(running === 0 ? '' : 'A task runs at most once, so it will not be restarted.'),
      ],
    }),
    act: () =>
      targets.map((target) => {
        const params = { guid: guidOf(target.subject) as string as TaskGuid };
        return isOver(target)
          ? call('rm', 'deleteTask', { params }, true)
          : call('cancel', 'cancelTask', { params }, true);
      }),
    command: () =>
      targets
        .map((target, at) => `skep task ${isOver(target) ? 'rm' : 'cancel'} ${namesOf(targets)[at] ?? ''}`)
        .join(' && '),
    done: () => `${title}: ${running === 0 ? 'deleted' : 'cancelling'}`,
  };
}
