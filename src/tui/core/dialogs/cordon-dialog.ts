/** The plans that cordon cells, and those that end a cordon or a drain. */

import { shellWord } from '../../../base/core/text.ts';
import type { CellId } from '../../../model/ids.ts';
import { grouped } from '../columns-format.ts';
import { call, type Page } from '../page.ts';
import type { Target } from '../subject.ts';
import { actionDialog } from './action-dialog.ts';
import { reasonField } from './action-spec.ts';
import { countOf, namesOf, targetLines, titleOf } from './box.ts';
import { say, survivesLines } from './plan-lines.ts';

export function cordonDialog(targets: readonly Target[]): Page {
  const cells = namesOf(targets) as readonly CellId[];
  const title = titleOf(targets, 'cells');
  return actionDialog({
    title: `Cordon ${title}`,
    verb: 'Cordon',
    danger: false,
    fields: [reasonField],
    parts: (_, { status }) => ({
      changes: [...targetLines(targets), ...say('Skep places nothing new there')],
      keeps: say(runningText(targets)),
      survives: survivesLines(status, true),
      undo: say(`skep host uncordon ${cells.join(' ')}`),
    }),
    act: ({ reason = '' }) =>
      cells.map((id) => call('cordon', 'cordonCell', { params: { id }, body: { reason } }, true)),
    command: ({ reason }) =>
      `skep host cordon ${cells.join(' ')}${reason ? ` --reason ${shellWord(reason)}` : ''}`,
    done: () => `${title}: Skep places nothing new there`,
  });
}

/** How much runs on the cells, taken from their rows. */
function runningText(targets: readonly Target[]): string {
  const counts = targets.map((target) => countOf(target, 'instances'));
  if (counts.includes(undefined)) return 'what runs there stays';
  const total = counts.reduce<number>((sum, count) => sum + (count ?? 0), 0);
  return total === 1 ? 'the instance that runs there' : `the ${grouped(total)} instances that run there`;
}

export function uncordonDialog(targets: readonly Target[]): Page {
  const cells = namesOf(targets) as readonly CellId[];
  const title = titleOf(targets, 'cells');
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
        ...say(isOpen ? 'nothing: new work may go there already' : 'Skep may place new work there again'),
        ...(draining === 0
          ? []
          : [{ text: 'the drain ends; what is still there stays', role: 'warn' as const }]),
      ],
      keeps: say('what has moved stays where it is now; skep rebalance spreads it evenly again'),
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
    done: () => `${title}: takes new work again`,
  });
}
