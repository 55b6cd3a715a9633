/** `skep why --at` for several services: those of an application, behind a route, or on a volume. */
import { kindWord, type Named } from '../../api/names.ts';
import { storyCommand } from '../../api/timeline/story-command.ts';
import type { Story } from '../../api/timeline/story-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { defaultDomain } from '../../model/defaults.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { unlessNotFound } from '../names/find-application.ts';
import { listLrps } from '../names/lookup.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { askStory, printStory } from './story.ts';

/** Limited because each timeline queries the cells for logs and metrics. */
const askedMax = 20;

const servicesOf = async (cli: Cli, application: string): Promise<string[]> =>
  (await listLrps(cli, application)).map(({ desired }) => desired.guid);

/** Adds the other services in these LRPs' applications, since a site also fails when its database does. */
async function withNeighbours(cli: Cli, guids: readonly string[]): Promise<string[]> {
  const all = new Set(guids);
  for (const guid of guids) {
    const view = await unlessNotFound(
      cli.client.call('getLrp', { params: { guid: guid as ProcessGuid } }, cli),
    );
    if (view === undefined || view.desired.domain === defaultDomain) continue;
    for (const other of await servicesOf(cli, view.desired.domain)) all.add(other);
  }
  return [...all];
}

async function storiesOf(cli: Cli, guids: readonly string[], at: number): Promise<Story[]> {
  if (guids.length > askedMax) cli.warn(`Not checked: ${someOf(guids.slice(askedMax), 5)}.`);
  const asked = guids.slice(0, askedMax).map((name) => unlessNotFound(askStory(cli, { name }, at, 'lrp')));
  return (await Promise.all(asked)).filter((story) => story !== undefined);
}

/** Prints the full report for each service that had problems, and only the names of the rest. */
export async function printStories(
  cli: Cli,
  { kind, name, lrps = [] }: Named,
  at: number,
): Promise<undefined> {
  const guids =
    kind === 'app' ? await servicesOf(cli, name) : kind === 'route' ? await withNeighbours(cli, lrps) : lrps;
  const stories = await storiesOf(cli, guids, at);
  if (stories.length === 0)
    throw new SkepError('ResourceNotFound', `${kindWord(kind)} ${name} currently has no services`, {
      hint: 'specify the service that was running at that time. To find its name: skep events',
    });
  if (isMachineOutput(cli)) return await printData(cli, { kind, subject: name, at, stories });
  if (stories.length === 1 && stories[0] !== undefined) return await printStory(cli, stories[0]);
  const { trouble = [], calm = [], unknown = [] } = Object.groupBy(stories, ({ verdict }) => verdict);
  for (const story of trouble) {
    await printStory(cli, story);
    cli.print('');
  }
  const say = (words: string, some: readonly Story[]): void => {
    if (some.length > 0) cli.print(`${words}: ${some.map(({ subject }) => subject).join(', ')}.`);
  };
  say('Had problems around that time', trouble);
  say('No problems recorded around that time', calm);
  say('Events from that time are no longer available', unknown);
}

/** Mentions sibling services that had problems, since this service itself may have been healthy. */
export async function printNeighbours(cli: Cli, guid: string, at: number): Promise<void> {
  if (isMachineOutput(cli)) return;
  const others = (await withNeighbours(cli, [guid])).slice(1);
  for (const { subject, verdict } of await storiesOf(cli, others, at)) {
    const command = storyCommand({ kind: 'lrp', name: subject, at });
    if (verdict === 'trouble')
      cli.print(`${subject}, in the same application, had problems at that time. For details: ${command}`);
  }
}
