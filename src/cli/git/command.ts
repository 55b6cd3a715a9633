/** `skep app`: applications that follow a git repository. */

import { sourceText } from '../../api/follow/follow-text.ts';
import type { ApplyFlags } from '../applications/apply.ts';
import { withFollowFlags } from '../applications/follow-flags.ts';
import { type Cli, isData, printData, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { confirm } from '../prompt.ts';
import { approve } from './approve.ts';
import { followCommand } from './follow.ts';
import { findFollow, statusCommand, untilSettled } from './status.ts';

const manual = `
A commit that removes a service, touches data or drops a value waits for 'skep app approve'.
A commit that has failed is not tried again by itself.
'skep rollback' and 'skep down' pause the following.

Examples:
  $ skep app ls
  $ skep app follow shop git@git.example.com:ops/stacks.git shop
  $ skep app status shop
  $ skep app approve shop`;

export function appCommand(host: Host): Command {
  const about = (
    word: string,
    summary: string,
    more: string,
    run: (cli: Cli, name: string, flags: ApplyFlags) => Promise<number | undefined>,
  ) => {
    const command = new Command(word)
      .summary(summary)
      .description(more)
      .argument('<name>', 'name of the application');
    return command
      .example('shop')
      .action((name: string, flags: ApplyFlags) => runCli(host, command, (cli) => run(cli, name, flags)));
  };
  const order = (word: 'sync' | 'resume') => async (cli: Cli, name: string, flags: ApplyFlags) =>
    await untilSettled(cli, await steer(cli, name, word), flags);
  const again = 'It takes back changes by hand, and tries a commit again that has failed.';
  const waiting = [
    about(
      'approve',
      'show the plan of the commit that waits, and apply it',
      'Shows the plan of the commit that waits, asks, and lets the cluster apply it.',
      approve,
    )
      .option('--plan', 'only show the plan; status 0 for nothing, 11 for changes')
      .option(
        '--delete-data',
        'agree that data goes which an image keeps outside of volumes; else Skep asks',
      ),
    about(
      'sync',
      'apply the newest commit now',
      `Asks the repository now, and applies its newest commit. ${again}`,
      order('sync'),
    ).plannable(),
    about(
      'resume',
      'end a pause, and apply the newest commit',
      `Ends a pause, and applies the newest commit. ${again}`,
      order('resume'),
    ).plannable(),
  ];
  const others = [
    about(
      'pause',
      'apply no commit for now',
      'Lets the cluster apply no further commit. An apply in progress continues.',
      pause,
    ).plannable(),
    about(
      'unfollow',
      'stop following; the application runs on',
      'Ends the following, and deletes its key or token. It asks first.',
      unfollow,
    ).plannable(),
  ];
  const group = new Command('app')
    .description('Makes a push to a git repository the deployment of an application.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(followCommand(host))
    .addCommand(statusCommand(host));
  for (const command of [...waiting.map(withFollowFlags), ...others]) group.addCommand(withGlobals(command));
  return group.details(manual);
}

async function steer(cli: Cli, name: string, order: 'pause' | 'resume' | 'sync') {
  return (await cli.client.call('steerFollow', { params: { name }, body: { order } }, cli)).follow;
}

async function pause(cli: Cli, name: string): Promise<undefined> {
  const follow = await steer(cli, name, 'pause');
  if (isData(cli)) await printData(cli, follow);
  cli.note(`${name} gets no new commit until: skep app resume ${name}`);
}

async function unfollow(cli: Cli, name: string): Promise<undefined> {
  const view = await findFollow(cli, name);
  const login = view.login === 'none' ? '' : `, and delete its ${view.login}`;
  await confirm(cli, `Stop following ${sourceText(view)} for ${name}${login}?`);
  const { revision } = await cli.client.call('removeFollow', { params: { name } }, cli);
  if (isData(cli)) await printData(cli, { name, revision });
  cli.note(`${name} follows no repository any more. What runs stays as it is.`);
}
