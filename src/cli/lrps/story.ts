/** `skep why --at`: prints what happened at a time. */
import type { StoryKind } from '../../api/story/story-command.ts';
import { storyPage } from '../../api/story/story-page.ts';
import type { Story } from '../../api/story/story-shapes.ts';
import { type Cli, isData, printData } from '../cli.ts';
import { escapeLogLine, escapeText } from '../core/escape.ts';
import type { Target } from '../core/target.ts';

export const askStory = (
  { client, signal }: Cli,
  { name, index }: Target,
  at: number,
  kind?: StoryKind,
): Promise<Story> => client.call('story', { params: { name }, query: { at, index, kind } }, { signal });

export async function printStory(cli: Cli, story: Story): Promise<undefined> {
  if (isData(cli)) {
    await printData(cli, story);
    return;
  }
  for (const { text, role } of storyPage(story, cli.io.offsetMinutes)) {
    const safe = role === 'log' ? escapeLogLine(text, false) : escapeText(text);
    cli.print(role === 'title' ? cli.paint('bold', safe) : role === 'bad' ? cli.paint('red', safe) : safe);
  }
}
