/** Builds the command at the end of an alert, which shows the timeline around the start of the problem. */

import type { AlertMessage } from '../../api/alerts/alert-message.ts';
import { type ProblemKind, problemKinds } from '../../api/status/problem-codes.ts';
import { type StoryKind, type StoryQuestion, storyCommand } from '../../api/timeline/story-command.ts';

const kinds: Readonly<Record<string, StoryKind>> = {
  LRP: 'lrp',
  task: 'task',
  schedule: 'schedule',
  host: 'cell',
};

/** Returns undefined if the subject has no timeline, such as a certificate. */
export function storyOfProblem(code: string, subject = ''): Omit<StoryQuestion, 'at'> | undefined {
  const problem = (problemKinds as Readonly<Record<string, ProblemKind>>)[code];
  const kind = kinds[problem?.subject?.split(':')[0] ?? ''];
  const [name = ''] = subject.split(':');
  return kind && /^\w[\w.-]{0,255}$/.test(name) ? { kind, name } : undefined;
}

export function alertStory({ code, subject, since, at }: AlertMessage): string | undefined {
  const about = storyOfProblem(code, subject);
  return about && storyCommand({ ...about, at: since ?? at });
}
