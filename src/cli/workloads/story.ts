/** `skep why --at`: prints what happened at a given time. */
import type { StoryKind } from '../../api/timeline/story-command.ts';
import type { Story } from '../../api/timeline/story-shapes.ts';
import { type PageLine, storyPage } from '../../wording/timeline/story-page.ts';
import { escapeLogLine, escapeText, verbatim } from '../core/escape.ts';
import type { Target } from '../core/target.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import type { OutStream } from '../terminal/io.ts';

export const askStory = (
  { client, signal }: Cli,
  { name, index }: Target,
  at: number,
  kind?: StoryKind,
): Promise<Story> => client.call('story', { params: { name }, query: { at, index, kind } }, { signal });

export async function printStory(cli: Cli, story: Story): Promise<undefined> {
  if (isMachineOutput(cli)) {
    await printData(cli, story);
    return;
  }
  const { stdout, offsetMinutes } = cli.io;
  const page = storyPage(story, offsetMinutes).map(({ text, role }): PageLine => {
    const safe = role === 'log' ? escapeLogLine(text, false) : escapeText(text);
    return { text: safe, ...(role && { role }) };
  });
  for (const { text, role } of stdout.isTTY === true ? screenLines(page, stdout) : page) {
    const colour = role === 'title' ? 'bold' : role === 'bad' ? 'red' : undefined;
    cli.print(verbatim(colour === undefined ? text : cli.paint(colour, text)));
  }
}

/** Moves the conclusion to the end if the top of the page would scroll off screen. */
export function screenLines(
  page: readonly PageLine[],
  { columns, rows }: Pick<OutStream, 'columns' | 'rows'>,
): PageLine[] {
  const lines = page.flatMap((line) =>
    line.role === undefined || line.role === 'bad'
      ? wrapped(line.text, columns || Infinity).map((text) => ({ ...line, text }))
      : line,
  );
  const gap = lines.findIndex(({ text }) => text === '');
  if (gap < 0 || lines.length < (rows || Infinity)) return lines;
  return [...lines.slice(gap + 1), { text: '' }, ...lines.slice(0, gap)];
}

/** Never wraps a command, so it can be copied. */
function wrapped(text: string, columns: number): string[] {
  const end = text.length > columns && !text.startsWith('  skep ') ? text.lastIndexOf(' ', columns) : -1;
  return end <= 4 ? [text] : [text.slice(0, end), ...wrapped(`    ${text.slice(end + 1)}`, columns)];
}
