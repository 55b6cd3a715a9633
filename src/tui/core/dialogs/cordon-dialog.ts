/** Dialogs for cordoning, uncordoning and undraining cells. */

import { grouped, shellWord } from '../../../base/core/text.ts';
import type { CellId } from '../../../model/ids.ts';
import type { Target } from '../actions/subject.ts';
import { call, type Page } from '../page.ts';
import { actionDialog } from './action-dialog.ts';
import { reasonField } from './action-spec.ts';
import { countOf, namesOf, targetLines, titleOf } from './box.ts';
import { say, survivesLines } from './plan-lines.ts';

export function cordonDialog(targets: readonly Target[]): Page {
  const cells = namesOf(targets) as readonly CellId[];
  const title = titleOf(targets, 'hosts');
  return actionDialog({
    title: `Cordon ${title}`,
    verb: 'Cordon',
    danger: false,
    fields: [reasonField],
    parts: (_, { status }) => ({
      changes: [...targetLines(targets), ...say('no new workloads will be scheduled there')],
      keeps: say(runningText(targets)),
      survives: survivesLines(status, true),
      undo: say(`skep host uncordon ${cells.join(' ')}`),
    }),
    act: ({ reason = '' }) =>
      cells.map((id) => call('cordon', 'cordonCell', { params: { id }, body: { reason } }, true)),
    command: ({ reason }) =>
      `skep host cordon ${cells.join(' ')}${reason ? ` --reason ${shellWord(reason)}` : ''}`,
    done: () => `${title}: cordoned`,
  });
}

/** Describes the workloads on the cells, using the instance counts in their rows. */
function runningText(targets: readonly Target[]): string {
  const counts = targets.map((target) => countOf(target, 'instances'));
  if (counts.includes(undefined)) return 'existing workloads';
  const total = counts.reduce<number>((sum, count) => sum + (count ?? 0), 0);
  return total === 1 ? 'the instance running there' : `the ${grouped(total)} instances running there`;
}

export function uncordonDialog(targets: readonly Target[]): Page {
  const cells = namesOf(targets) as readonly CellId[];
  const title = titleOf(targets, 'hosts');
  const isDrained = ({ values }: Target): boolean =>
    values['state'] === 'draining' || values['state'] === 'drained';
  const draining = targets.filter(isDrained).length;
  const isOpen = targets.every(({ values }) => values['state'] === 'ready');
  return actionDialog({
    title: `Uncordon ${title}`,
    verb: 'Uncordon',
    danger: false,
    fields: [],
    parts: (_, { status }) => ({
      changes: [
        ...targetLines(targets),
        ...say(isOpen ? 'nothing: already schedulable' : 'new workloads can be scheduled there again'),
        ...(draining === 0
          ? []
          : [{ text: 'cancels the drain; remaining workloads are not moved', role: 'warn' as const }]),
      ],
      keeps: say("instances do not move back; use 'skep rebalance' to redistribute them"),
      survives: survivesLines(status),
      undo: say(`skep host ${draining === 0 ? 'cordon' : 'drain'} ${cells.join(' ')}`),
    }),
    act: () =>
      targets.map((target, at) => {
        const params = { id: cells[at] as CellId };
        return isDrained(target)
          ? call('undrain', 'undrainCell', { params }, true)
          : call('uncordon', 'uncordonCell', { params }, true);
      }),
    command: () =>
      targets
        .map((target, at) => `skep host ${isDrained(target) ? 'undrain' : 'uncordon'} ${cells[at] ?? ''}`)
        .join(' && '),
    done: () => `${title}: schedulable again`,
  });
}
