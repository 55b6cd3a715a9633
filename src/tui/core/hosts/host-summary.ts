/** A host's problems and free disk space, which come first on every page about it. */

import { composeProjectText } from '../../../api/applications/compose-projects.ts';
import { diskSummary, usedPercent } from '../../../api/cells/host-inspection.ts';
import type { CellId } from '../../../model/ids.ts';
import type { Fact } from '../../../wording/descriptions/description.ts';
import { groupsOfHost, problemGroups, withOutages } from '../../../wording/status/problem-groups.ts';
import { answerOf, withLocalTimes } from '../answer-lines.ts';
import type { Facts } from '../facts.ts';
import type { PageContext, Want } from '../page.ts';
import { poll } from '../page.ts';
import { levelRole } from '../screen/meter.ts';
import type { TextLine } from '../text-line.ts';

export const hostProblemLines = (id: string, context: PageContext): (TextLine & { role: 'bad' | 'warn' })[] =>
  groupsOfHost(problemGroups(context.status?.problemList ?? []), id).map(({ cause, effects, severity }) => ({
    text: withLocalTimes(withOutages(cause.text, effects), context),
    role: severity === 'error' ? 'bad' : 'warn',
  }));

export const disksWant = (id: string): Want =>
  poll('disks', 'getHostDisks', { params: { id: id as CellId } }, 3_000);

export const diskSummaryFacts = (facts: Facts): Fact[] =>
  (answerOf(facts, 'disks', 'getHostDisks')?.fileSystems ?? []).map((disk) => {
    const level = levelRole(usedPercent(disk));
    return { label: 'file system', text: diskSummary(disk), tone: level === 'ok' ? undefined : level };
  });

export const composeProjectsWant = (id: string): Want =>
  poll('compose', 'listComposeProjects', { params: { id: id as CellId } }, 10_000);

export function composeProjectsLine(facts: Facts): string | undefined {
  const { rows = [] } = answerOf(facts, 'compose', 'listComposeProjects') ?? {};
  return rows.length === 0
    ? undefined
    : `Unmanaged Compose projects: ${rows.map(composeProjectText).join(', ')}`;
}
