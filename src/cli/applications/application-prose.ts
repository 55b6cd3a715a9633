/** Formats an application's plan and deployment progress for display. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { verdictLines } from '../../api/failover/verdict.ts';
import type { Step } from '../../model/application-record.ts';
import { planEntries, stepWord } from '../../wording/applications/application-text.ts';
import { escapeText } from '../core/escape.ts';
import type { Colour, Paint } from '../core/format.ts';
import { renderTable } from '../core/table.ts';

export { planQuestion } from '../../wording/applications/application-text.ts';

const colours: Readonly<Record<string, Colour>> = { '+': 'green', '~': 'yellow', '-': 'red' };

export function applicationPlanLines(plan: ApplicationPlan, paint: Paint): string[] {
  const { name, revision } = plan;
  const { entries, unchanged } = planEntries(plan);
  return [
    revision === undefined ? `New application ${name}:` : `Changes to ${name}:`,
    ...entries.flatMap(([sign, title, ...details]) => [
      `  ${paint(colours[sign] ?? 'yellow', `${sign} ${escapeText(title)}`)}`,
      ...details.map((detail) => `      ${escapeText(detail)}`),
    ]),
    ...(unchanged === '' ? [] : [`  unchanged: ${unchanged}`]),
    ...warningLines(plan, paint),
  ];
}

export const warningLines = ({ warnings, failover }: ApplicationPlan, paint: Paint): string[] => [
  ...warnings
    .filter((text) => !(failover?.isRequested && failover.obstacles.some(({ hint }) => hint === text)))
    .map((text) => paint('yellow', `Warning: ${escapeText(text)}`)),
  ...(failover?.isRequested ? verdictLines(failover) : []).map((line, at) =>
    at === 0 ? paint('bold', `Failover: ${escapeText(line)}`) : escapeText(line),
  ),
];

/**
 * Returns one line per step, in order.
 * @param reloading services that reload a file without replacing their instances. Only the plan has this information
 */
export function stepLines(
  steps: readonly Step[],
  reloading: readonly string[] = [],
  maxWidth?: number,
): string[] {
  const wordOf = (step: Step): string =>
    step.action === 'keep' && step.state === 'done' && reloading.includes(step.name)
      ? 'reloads'
      : stepWord(step);
  const columns = [
    { title: '', cell: ({ kind, name }: Step) => (kind === 'route' ? `route ${name}` : name) },
    // Padded to the longest status, so that a change in one line does not shift the others.
    { title: '', cell: (step: Step) => wordOf(step).padEnd('running again'.length) },
    { title: '', cell: ({ text }: Step) => text || ' ' },
  ];
  return renderTable(columns, steps, { headers: false, wide: false, maxWidth });
}
