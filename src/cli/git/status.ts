/** Implements `skep app status` and waits for a commit's deployment result. */

import type { FollowView } from '../../api/gitops/follow-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { shortCommit } from '../../model/follow.ts';
import {
  commitText,
  followLines,
  followMessages,
  headMessage,
  staleLines,
} from '../../wording/gitops/follow-text.ts';
import { applyTimeoutMs } from '../applications/follow-flags.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatDuration } from '../core/format.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { follow, whenChanged } from '../progress/follow.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

export interface WatchFlags {
  readonly detach?: boolean;
  readonly timeout?: number;
}

export async function followsOf(cli: Cli): Promise<FollowView[]> {
  return (await cli.client.call('listFollows', {}, cli)).rows;
}

export async function findFollow(cli: Cli, name: string): Promise<FollowView> {
  const view = (await followsOf(cli)).find((one) => one.name === name);
  if (view !== undefined) return view;
  throw new SkepError('ResourceNotFound', `${name} does not track a Git repository`, {
    hint: "list tracked repositories with 'skep app status', or add one with 'skep app follow'",
  });
}

export function statusCommand(host: CliProcess): Command {
  const command = new Command('status')
    .summary('show the deployed commit and any pending or failed deployments')
    .description('Lists tracked repositories. With NAME, shows the settings, deploy key and detailed status.')
    .argument('[name]', 'application name')
    .action((name: string | undefined) =>
      runCli(host, command, (cli) => (name === undefined ? listAll(cli) : showOne(cli, name))),
    );
  return withGlobals(command);
}

async function listAll(cli: Cli): Promise<undefined> {
  await printListing<FollowView>(cli, {
    columns: [
      { title: 'NAME', cell: ({ name }) => name },
      { title: 'STATE', cell: (view) => followMessages(view)[0]?.word ?? '' },
      { title: 'COMMIT', cell: ({ current }) => (current ? shortCommit(current.commit) : '') },
      { title: 'BRANCH', cell: ({ branch }) => branch },
      { title: 'REPOSITORY', cell: ({ url }) => url },
      { title: 'WHY', cell: (view) => followLines(view)[1]?.text ?? '' },
    ],
    rows: await followsOf(cli),
    nameOf: ({ name }) => name,
    none: 'No applications are deployed from Git. To add one: skep app follow NAME URL',
  });
  return undefined;
}

async function showOne(cli: Cli, name: string): Promise<undefined> {
  const view = await findFollow(cli, name);
  if (isMachineOutput(cli)) {
    await printData(cli, view);
    return;
  }
  const { paths, envFiles, profiles, everyMs, rehearse, publicKey, login, head } = view;
  const [first, ...news] = followLines(view).map(({ text }) => text);
  const lines = [
    `${name} ${first}`,
    ...[...news, ...(head?.details ?? [])].map((text) => `  ${text}`),
    '',
    `Paths: ${[...paths, ...envFiles].join(', ')}${profiles.length > 0 ? `, with profiles ${profiles.join(', ')}` : ''}`,
    `Poll interval: ${formatDuration(everyMs)}`,
    ...(rehearse ? ['Rehearsal: before every update'] : []),
    publicKey === undefined ? `Credentials: ${login}` : `Deploy key: ${publicKey}`,
  ];
  for (const line of lines) cli.print(line);
}

const isApplying = ({ head }: FollowView): boolean =>
  head?.state === 'applying' || head?.state === 'rehearsing';

const isSettled = (view: FollowView): boolean =>
  (view.paused ?? view.failure) !== undefined || (!view.isDue && !isApplying(view));

const howToWatch = (name: string): string => `skep app status ${name}`;

/** Waits until the newest commit has a result. Returns the exit status. */
export async function untilSettled(cli: Cli, begun: FollowView, flags: WatchFlags): Promise<number> {
  const { name } = begun;
  if (flags.detach === true) {
    if (isMachineOutput(cli)) await printData(cli, begun);
    cli.note(`The deployment of ${name} continues in the background. To check progress: ${howToWatch(name)}`);
    return exitCodes.done;
  }
  return await reportResult(cli, await waitForResult(cli, name, flags));
}

export function waitForResult(cli: Cli, name: string, flags: WatchFlags): Promise<FollowView> {
  return follow(cli, {
    what: `the Git deployment of ${name}`,
    howToWatch: howToWatch(name),
    timeoutMs: flags.timeout ?? applyTimeoutMs,
    everyMs: 500,
    ask: () => findFollow(cli, name),
    isDone: isSettled,
    news: whenChanged((now) => {
      if (isSettled(now)) return '';
      if (!now.isDue || isApplying(now)) return `${name}: ${headMessage(now).text}`;
      return now.isBusy
        ? `${name}: waiting for another deployment to finish`
        : `${name}: checking the repository`;
    }),
  });
}

/** Returns the exit status. */
export async function reportResult(
  cli: Cli,
  view: FollowView,
  details = view.head?.details ?? [],
): Promise<number> {
  const { name } = view;
  if (isMachineOutput(cli)) await printData(cli, view);
  const [{ word, text, hint } = headMessage(view)] = followMessages(view);
  if (word === view.head?.state) for (const line of details) cli.warn(line);
  if (word === 'applied' && view.current !== undefined) {
    cli.note(`${name} is running commit ${commitText(view.current)}: revision ${view.current.revision}.`);
    for (const line of staleLines(view)) cli.warn(`Warning: ${line}`);
    return exitCodes.done;
  }
  cli.warn(`skep: ${name}: ${text}`);
  cli.warn(`  hint: ${hint ?? howToWatch(name)}`);
  return word === 'waiting' ? exitCodes.changes : exitCodes.failed;
}
