/** `skep app`: manages applications that track a Git repository. */

import { sourceText } from '../../wording/gitops/follow-text.ts';
import type { ApplyFlags } from '../applications/apply.ts';
import { withFollowFlags } from '../applications/follow-flags.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { approve } from './approve.ts';
import { followCommand } from './follow.ts';
import { findFollow, statusCommand, untilSettled } from './status.ts';

const manual = `
Commits that remove a service, affect data or drop a configuration value require
'skep app approve'. Failed commits are not retried automatically. 'skep rollback' and
'skep down' pause automatic deployments.

Examples:
  $ skep app ls
  $ skep app follow shop git@git.example.com:ops/stacks.git shop
  $ skep app status shop
  $ skep app approve shop`;

export function appCommand(host: CliProcess): Command {
  const about = (
    word: string,
    summary: string,
    more: string,
    run: (cli: Cli, name: string, flags: ApplyFlags) => Promise<number | undefined>,
  ) => {
    const command = new Command(word)
      .summary(summary)
      .description(more)
      .argument('<name>', 'application name');
    return command
      .example('shop')
      .action((name: string, flags: ApplyFlags) => runCli(host, command, (cli) => run(cli, name, flags)));
  };
  const order = (word: 'sync' | 'resume') => async (cli: Cli, name: string, flags: ApplyFlags) =>
    await untilSettled(cli, await steer(cli, name, word), flags);
  const again = 'This reverts manual changes and redeploys a commit whose deployment failed.';
  const waiting = [
    about(
      'approve',
      'review and deploy a commit that is awaiting approval',
      'Shows the plan for the commit that is awaiting approval, and deploys it once you confirm.',
      approve,
    )
      .option('--plan', 'preview the changes; exit with status 11 if there are any, or 0 if not')
      .option('--delete-data', 'discard data in anonymous volumes without prompting'),
    about(
      'sync',
      'deploy the latest commit now',
      `Checks the repository now and deploys the latest commit. ${again}`,
      order('sync'),
    ).plannable(),
    about(
      'resume',
      'resume Git deployments and deploy the latest commit',
      `Resumes automatic deployments and deploys the latest commit. ${again}`,
      order('resume'),
    ).plannable(),
  ];
  const others = [
    about(
      'pause',
      'pause automatic deployments from Git',
      'Pauses automatic deployments from Git. A deployment in progress continues.',
      pause,
    ).plannable(),
    about(
      'unfollow',
      'stop deploying from Git, leaving the application running',
      'Stops deploying from the repository and deletes the stored deploy key or access token, after asking for confirmation.',
      unfollow,
    ).plannable(),
  ];
  const group = new Command('app')
    .description('Deploys applications automatically when you push to a Git repository.')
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
  if (isMachineOutput(cli)) await printData(cli, follow);
  cli.note(`Git deployments for ${name} are paused. To resume: skep app resume ${name}`);
}

async function unfollow(cli: Cli, name: string): Promise<undefined> {
  const view = await findFollow(cli, name);
  const login = view.login === 'none' ? '' : ` and delete its ${view.login}`;
  await confirm(cli, `Stop deploying ${name} from ${sourceText(view)}${login}?`);
  const { revision } = await cli.client.call('removeFollow', { params: { name } }, cli);
  if (isMachineOutput(cli)) await printData(cli, { name, revision });
  cli.note(`${name} no longer tracks a repository. Running services are not affected.`);
}
