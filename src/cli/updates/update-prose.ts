/** Formats an update plan: the differences, the instances to replace and any warnings. */

import type { Difference, Plan } from '../../api/status/plan-shapes.ts';
import { someOf } from '../../base/core/text.ts';
import { instanceName } from '../../model/instance-name.ts';
import { differenceText } from '../../wording/updates/definition-diff.ts';
import { escapeLines, escapeText } from '../core/escape.ts';
import { type PlanTextOptions, planLines } from '../session/plan-prose.ts';

/** The maximum number of stop-first instances to list by name. */
const stopsNamed = 5;

export function updatePlanLines(guid: string, plan: Plan, options: PlanTextOptions): string[] {
  const { differences = [], warnings = [], survives } = plan;
  const { paint } = options;
  return [
    // An earlier update may have left instances with another definition.
    differences.length === 0
      ? `${guid} already has this configuration, but some instances have not been updated to it`
      : `Changes to ${guid}:`,
    ...differences.map((one) => `  ${escapeText(changeText(one))}`),
    '',
    ...planLines(plan, options),
    ...stopFirstLines(plan),
    ...snapshotLines(guid, plan),
    ...(survives === undefined
      ? []
      : ['', paint(survives.cell ? 'green' : 'yellow', escapeLines(survives.text))]),
    ...warnings.map((text) => paint('yellow', `Warning: ${escapeLines(text)}`)),
  ];
}

/** Omits environment values, which may be secret and would end up in CI logs. */
function changeText(difference: Difference): string {
  const { field, before, after } = difference;
  if (!field.startsWith('env ')) return differenceText(difference);
  if (after === undefined) return `${field} removed`;
  return before === undefined ? `${field} added` : `${field} changed`;
}

function snapshotLines(guid: string, { snapshots = [], snapshotsEarly }: Plan): string[] {
  if (snapshots.length === 0) return [];
  const which =
    snapshots.length > stopsNamed ? `${snapshots.length} volumes` : escapeText(snapshots.join(', '));
  const when = snapshotsEarly ? ' The snapshot is taken while the old instance is still running.' : '';
  return [
    `Skep will take a snapshot of ${which} before the update.${when} To roll back the data later: skep rollback ${guid} --data`,
  ];
}

function stopFirstLines({ stopFirst = [] }: Plan): string[] {
  if (stopFirst.length === 0) return [];
  const byReason = Map.groupBy(stopFirst, ({ reason }) => reason);
  return [...byReason].map(([reason, all]) => {
    const names = all.map(({ guid, index }) => instanceName(guid, index));
    return `Stops before its replacement starts: ${someOf(names, stopsNamed)} (${escapeText(reason)})`;
  });
}
