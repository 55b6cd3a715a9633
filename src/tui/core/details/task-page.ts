/** The task page: state, result and explanation. */

import { plainText } from '../../../base/core/log-text.ts';
import { describeTask } from '../../../wording/descriptions/task.ts';
import type { Subject } from '../actions/subject.ts';
import { answerOf, gap, heading, problemLines, whyLines } from '../answer-lines.ts';
import { descriptionLines, timeFormatOf } from '../description-lines.ts';
import type { Facts } from '../facts.ts';
import type { LogLine } from '../log-buffer.ts';
import type { LogRequest } from '../log-request.ts';
import type { Page } from '../page.ts';
import { recordWants, whyWant } from '../subject-feeds.ts';
import type { TextLine } from '../text-line.ts';
import { textPage } from '../text-page.ts';
import { resourceIn } from './describe-page.ts';

export function taskPage(guid: string): Page {
  const subject: Subject = { kind: 'task', guid };
  const lastLines: LogRequest = {
    target: { task: guid },
    tail: outputMax,
    previous: false,
    isBrief: true,
  };
  return textPage({
    kind: 'task',
    crumb: `task(${guid})`,
    title: `task ${guid}`,
    // Viewing these logs acknowledges the task's failure, which clears it from the top line of the screen.
    wants: [...recordWants(subject), whyWant(subject), { kind: 'logs', id: 'output', request: lastLines }],
    lines: (facts, context) => {
      const task = answerOf(facts, 'task', 'getTask');
      const why = answerOf(facts, 'why', 'why');
      return [
        ...problemLines(facts),
        ...(why === undefined ? [] : [...whyLines(why, context), gap]),
        ...outputLines(facts),
        ...(task === undefined
          ? []
          : [heading('Task'), ...descriptionLines(describeTask(task, timeFormatOf(context)))]),
      ];
    },
    command: () => `skep task show ${guid}`,
    resource: (facts) => resourceIn(subject, facts),
  });
}

const outputMax = 8;

function outputLines({ answers }: Facts): readonly TextLine[] {
  const lines = ((answers['output'] ?? []) as readonly LogLine[]).slice(-outputMax);
  if (lines.length === 0) return [];
  return [heading('Last log lines'), ...lines.map(({ text }) => ({ text: `  ${plainText(text)}` })), gap];
}
