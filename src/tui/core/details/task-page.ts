/** The page of one task: its state, its result, and why. */

import { plainText } from '../../../base/core/log-text.ts';
import type { Task } from '../../../model/task.ts';
import { forwardKeys } from '../forwards/forward-pages.ts';
import type { LogRequest } from '../log-request.ts';
import type { LogLine } from '../logs/log-buffer.ts';
import type { Effect, Page } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import type { Subject, Target } from '../subject.ts';
import type { TextLine } from '../text-line.ts';
import { type Facts, textPage } from '../text-page.ts';
import { taskLines } from './describe-workload.ts';
import { answerOf, gap, heading, problemLines, whyLines } from './lines.ts';
import { recordWants, whyWant } from './subject-feeds.ts';

export function taskPage(guid: string, pages: PageFactories): Page {
  const subject: Subject = { kind: 'task', guid };
  const lastLines: LogRequest = {
    target: { task: guid },
    tail: outputMax,
    previous: false,
    isBrief: true,
  };
  const open = (page: () => Page) => (): readonly Effect[] => [{ do: 'open', page: page() }];
  const console = (kind: 'shell' | 'attach', full: boolean) => (): readonly Effect[] => [
    { do: 'console', open: { target: guid, task: true, kind, ...(full ? { full } : {}) } },
  ];
  return textPage({
    kind: 'task',
    crumb: `task(${guid})`,
    title: `task ${guid}`,
    // Somebody who has seen these lines knows how the task failed. Then the first line of the screen no longer reports
    // it.
    wants: [...recordWants(subject), whyWant(subject), { kind: 'logs', id: 'output', request: lastLines }],
    lines: (facts, context) => {
      const task = answerOf(facts, 'task', 'getTask');
      const why = answerOf(facts, 'why', 'why');
      return [
        ...problemLines(facts),
        ...(why === undefined ? [] : [...whyLines(why, context), gap]),
        ...outputLines(facts),
        ...(task === undefined ? [] : [heading('Task'), ...taskLines(task, context)]),
      ];
    },
    command: () => `skep task show ${guid}`,
    more: {
      logs: open(() => pages.logs({ target: { task: guid }, tail: 500, previous: false })),
      shell: console('shell', false),
      shellFull: console('shell', true),
      attach: console('attach', false),
      delete: (facts) => [{ do: 'dialog', dialog: pages.deleteDialog([targetOf(subject, facts)]) }],
      events: open(() => pages.events(subject)),
      metrics: open(() => pages.metrics({ kind: 'task', name: guid })),
      why: open(() => pages.why(subject)),
      describe: open(() => pages.describe(subject)),
      raw: open(() => pages.raw(subject)),
      ...forwardKeys(subject),
    },
  });
}

const outputMax = 8;

function outputLines({ answers }: Facts): readonly TextLine[] {
  const lines = ((answers['output'] ?? []) as readonly LogLine[]).slice(-outputMax);
  if (lines.length === 0) return [];
  return [heading('Its last lines'), ...lines.map(({ text }) => ({ text: `  ${plainText(text)}` })), gap];
}

/** The subject with its state. The dialog needs the state to decide whether it cancels or deletes the task. */
function targetOf(subject: Subject, facts: Facts): Target {
  const task = answerOf(facts, 'task', 'getTask');
  return { subject, values: task === undefined ? {} : { state: stateOf(task) } };
}

const stateOf = ({ state, failed }: Task): string =>
  state !== 'COMPLETED' ? state : failed ? 'FAILED' : 'SUCCEEDED';
