/** The page of `skep why --at`, for the time of an event. */

import { type StoryQuestion, storyCommand, storyKinds } from '../../../api/timeline/story-command.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { storyPage as pageLines } from '../../../wording/timeline/story-page.ts';
import { instanceNamed } from '../actions/subject.ts';
import { answerOf, problemLines } from '../answer-lines.ts';
import { type Page, poll } from '../page.ts';
import { type TextSpec, textPage } from '../text-page.ts';

/** Polls rarely: each request makes cells search their files, and history seldom changes. */
const everyMs = 60_000;

/** Returns the timeline query for an event, or undefined if its subject has no timeline. */
export function questionOfEvent({ values }: ViewRow): StoryQuestion | undefined {
  const [topic, name = values['subject']] = values['about']
    ? String(values['about']).split(':')
    : String(values['type']).split('.', 1);
  const kind = topic === 'instance' ? 'lrp' : storyKinds.find((one) => one === topic);
  return kind && { kind, name: String(name), at: Number(values['at']) };
}

export const storyPage = (question: StoryQuestion): Page => textPage(storyText(question));

export function storyText(question: StoryQuestion): TextSpec {
  const { kind, name, at } = question;
  const instance = instanceNamed(name);
  const input = { params: { name: instance?.guid ?? name }, query: { at, kind, index: instance?.index } };
  return {
    crumb: `why(${name})`,
    title: `what happened to ${name}`,
    wants: [poll('story', 'story', input, everyMs)],
    lines(facts, { settings }) {
      const story = answerOf(facts, 'story', 'story');
      const offsetMinutes = (time: number) =>
        settings.times === 'utc' ? 0 : new Date(time).getTimezoneOffset();
      return [
        ...problemLines(facts),
        ...(story === undefined ? [] : pageLines(story, offsetMinutes)).map(({ text, role }) => ({
          text,
          role: role === 'title' || role === 'bad' ? role : undefined,
          table: role === 'table',
        })),
      ];
    },
    command: () => storyCommand(question),
  };
}
