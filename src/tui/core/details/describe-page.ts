/** Three text pages for a subject: its description, its raw records, and an explanation of its placement. */

import type { Yaml } from '../../../client/core/edit-text.ts';
import { taskListState } from '../../../model/display-state.ts';
import { instanceName } from '../../../model/instance-name.ts';
import { describeService } from '../../../wording/descriptions/service.ts';
import { describeTask } from '../../../wording/descriptions/task.ts';
import { type Subject, subjectName } from '../actions/subject.ts';
import { answerOf, eventsOf, gap, heading, problemLines, whyLines } from '../answer-lines.ts';
import { descriptionLines, timeFormatOf } from '../description-lines.ts';
import { eventLines } from '../event-lines.ts';
import { type Facts, rowsOf } from '../facts.ts';
import { diskSummaryFacts, disksWant } from '../hosts/host-summary.ts';
import type { Page, PageContext } from '../page.ts';
import { type Resource, resourceOf } from '../resource.ts';
import { eventsWant, largestWant, recordWants, whyWant } from '../subject-feeds.ts';
import type { TextLine } from '../text-line.ts';
import { type TextSpec, textPage } from '../text-page.ts';
import { cannotLandLines, cellLines, cellState } from './describe-cell.ts';
import { crashLines, factLines } from './instance-lines.ts';

export const describePage = (subject: Subject): Page => textPage(describeText(subject));

export function describeText(subject: Subject): TextSpec {
  const name = subjectName(subject);
  const isCell = subject.kind === 'cell';
  return {
    crumb: `describe(${name})`,
    title: `${subject.kind === 'lrp' ? 'service' : subject.kind === 'cell' ? 'host' : subject.kind} ${name}`,
    wants: [
      ...recordWants(subject),
      ...(isCell ? [eventsWant(subject), disksWant(name)] : [whyWant(subject)]),
    ],
    lines: (facts, context) => [
      ...problemLines(facts),
      ...describedLines(facts, context),
      ...endLines(facts, context, name),
    ],
    command: () => commandOf(subject, 'why'),
    resource: (facts) => resourceIn(subject, facts),
  };
}

function describedLines(facts: Facts, context: PageContext): readonly TextLine[] {
  const cell = answerOf(facts, 'cell', 'getCell');
  const task = answerOf(facts, 'task', 'getTask');
  const lrp = answerOf(facts, 'lrp', 'getLrp');
  const instances = answerOf(facts, 'instances', 'listInstances')?.rows ?? [];
  const time = timeFormatOf(context);
  return [
    ...(cell === undefined ? [] : cellLines(cell, diskSummaryFacts(facts), context)),
    ...(task === undefined ? [] : descriptionLines(describeTask(task, time))),
    ...instances.flatMap((record) => [
      heading(`Instance ${instanceName(record.guid, record.index)}`),
      ...factLines(record, context),
      ...crashLines(record, [], context),
      gap,
    ]),
    ...(lrp === undefined
      ? []
      : [heading(`Service ${lrp.desired.guid}`), ...descriptionLines(describeService(lrp, time))]),
  ];
}

function endLines(facts: Facts, context: PageContext, name: string): readonly TextLine[] {
  const why = answerOf(facts, 'why', 'why');
  if (why !== undefined) return [gap, heading('Why'), ...whyLines(why, context)];
  const events = eventLines(eventsOf(facts), context, name);
  return events.length === 0 ? [] : [gap, heading('Events'), ...events];
}

/** @param verb the command for an LRP or an instance */
function commandOf(subject: Subject, verb: 'why' | 'ps'): string {
  const words = subject.kind === 'cell' || subject.kind === 'task' ? `${subject.kind} show` : verb;
  return `skep ${words} ${subjectName(subject)}`;
}

/** The records exactly as the API returns them, in one YAML document. The action `raw` switches to JSON. */
export const rawPage = (subject: Subject, yaml: Yaml): Page => rawAs(subject, yaml, 'yaml');

const rawAs = (subject: Subject, yaml: Yaml, as: 'yaml' | 'json', known?: Facts): Page =>
  textPage(rawText(subject, yaml, as), known);

export function rawText(subject: Subject, yaml: Yaml, as: 'yaml' | 'json' = 'yaml'): TextSpec {
  const name = subjectName(subject);
  const other = as === 'yaml' ? 'json' : 'yaml';
  const textOf = (record: unknown): string =>
    as === 'yaml' ? yaml.stringify(record) : JSON.stringify(record, null, 2);
  return {
    crumb: `${as}(${name})`,
    title: `${name} as ${as.toUpperCase()}, y: ${other.toUpperCase()}`,
    wants: recordWants(subject).slice(0, 1),
    lines: (facts) => {
      const record = rawOf(facts);
      if (record === undefined) return problemLines(facts);
      const lines = textOf(record).trimEnd().split('\n');
      return [...problemLines(facts), ...lines.map((text): TextLine => ({ text }))];
    },
    command: () => `${commandOf(subject, 'ps')} -o ${as}`,
    more: { raw: (facts) => [{ do: 'replace', page: rawAs(subject, yaml, other, facts) }] },
  };
}

/** The record of an instance. While the instance is being replaced, all of its records. */
function rawOf(facts: Facts): unknown {
  const rows = answerOf(facts, 'instances', 'listInstances')?.rows;
  if (rows !== undefined) return rows.length === 1 ? rows[0] : rows;
  return (
    answerOf(facts, 'cell', 'getCell') ??
    answerOf(facts, 'task', 'getTask') ??
    answerOf(facts, 'lrp', 'getLrp')
  );
}

export function whyText(subject: Subject): TextSpec {
  const name = subjectName(subject);
  const isCell = subject.kind === 'cell';
  return {
    crumb: `why(${name})`,
    resource: (facts) => resourceIn(subject, facts),
    title: `why ${name}`,
    wants: isCell
      ? [...recordWants(subject), largestWant, eventsWant(subject), disksWant(name)]
      : [whyWant(subject)],
    lines: (facts, context) => {
      const why = answerOf(facts, 'why', 'why');
      const cell = answerOf(facts, 'cell', 'getCell');
      const events = eventLines(eventsOf(facts), context, name);
      return [
        ...problemLines(facts),
        ...(why === undefined ? [] : whyLines(why, context)),
        ...(cell === undefined
          ? []
          : cannotLandLines(cell, rowsOf(facts, largestWant.id), diskSummaryFacts(facts), context)),
        ...(events.length === 0 ? [] : [gap, heading('Events'), ...events]),
      ];
    },
    command: () => (isCell ? `skep host show ${name}` : `skep why ${name}`),
  };
}

/** Builds the subject's `Thing` with the values that dialogs and actions need. */
export function resourceIn(subject: Subject, facts: Facts): Resource {
  if (subject.kind === 'cell')
    return resourceOf(subject, { state: cellState(answerOf(facts, 'cell', 'getCell')) });
  const why = answerOf(facts, 'why', 'why');
  const task = answerOf(facts, 'task', 'getTask') ?? why?.task?.task;
  if (task === undefined) return resourceOf(subject, { cell: why?.instances[0]?.actual.cellId ?? '' });
  return resourceOf(subject, { state: taskListState(task), cell: task.cellId ?? '' });
}
