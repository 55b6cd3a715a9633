/** `skep show`, `shell`, `pause`, `resume` and `cancel`. Each finds what a name means, and hands over to its command. */
import { Command } from 'commander';
import type { Named } from '../../api/names.ts';
import { SkepError } from '../../base/core/errors.ts';
import { resolveName } from '../../client/names.ts';
import { applicationHere, here, requireApplicationHere } from '../applications/here.ts';
import { type Cli, runCli } from '../cli.ts';
import { commandFor } from '../core/by-kind.ts';
import { planOption, withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { findContainer, findLrp } from '../lookup.ts';
import { showLrp } from '../lrps/show.ts';
import { isUnclearName } from '../named.ts';
import { untilOption } from '../updates/until-flag.ts';
import { Instead } from './instead.ts';

export async function findNamed(cli: Cli, name: string, isWhole: boolean): Promise<Named> {
  if (name === here) return { kind: 'app', name: await requireApplicationHere(cli, 'name an application') };
  return await resolveName(cli.client, name, { application: await applicationHere(cli), isWhole }, cli);
}

export const manualOf = (...examples: string[]): string => `
If several things have the name, write KIND:NAME. The kinds are lrp, task, schedule, host,
app, volume and route. Without a kind, the first of these is meant.

Examples:
${examples.map((example) => `  $ skep ${example}`).join('\n')}`;

export function showCommand(host: Host): Command {
  const command: Command = new Command('show')
    .summary('show whatever has this name')
    .description('Shows an application, LRP, instance, task, schedule, volume, route or host.')
    .argument('<name>', 'its name, or the beginning of it')
    .addHelpText('after', manualOf('show shop', 'show shop_web', 'show shop/data', 'show host:h3'))
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const named = await findNamed(cli, name, false).catch(async (error: unknown): Promise<Named> => {
          // A service that runs as a sidecar is part of another LRP.
          const found = isUnclearName(error) && (await findContainer(cli, name).catch(() => undefined));
          if (!found || found.sidecar === undefined) throw error;
          return { kind: 'lrp', name: found.view.desired.guid };
        });
        if (named.kind === 'lrp' && named.index === undefined) return await showLrp(cli, named.name);
        throw new Instead(commandFor('show', named));
      }),
    );
  return withGlobals(command);
}

export function shellCommand(host: Host): Command {
  const command: Command = new Command('shell')
    .summary('open a shell in a service, in a task or on a host')
    .description(
      "Opens a shell, as 'skep console' and 'skep host shell' do. In a sidecar it uses 'skep exec'.",
    )
    .argument('<name>', 'an LRP, a task or a host; NAME/INDEX; or NAME:SIDECAR')
    .addHelpText('after', manualOf('shell shop_db', 'shell web/2', 'shell host:h1'))
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const named = await findNamed(cli, name, true).catch((error: unknown) => {
          throw isUnclearName(error) ? new Instead(['exec', name]) : error;
        });
        throw new Instead(commandFor('shell', named));
      }),
    );
  return withGlobals(command);
}

const orders = {
  pause: {
    summary: 'pause an update, a schedule, or the following of git',
    description:
      'Pauses the update of an LRP, a schedule, or an application that follows git. It freezes no container.',
    examples: ['pause web', 'pause nightly-dump'],
  },
  resume: {
    summary: 'continue what is paused',
    description:
      'Continues an update after --canary or a pause, a schedule, or an application that follows git.',
    examples: ['resume web', 'resume nightly-dump'],
  },
  cancel: {
    summary: 'end an update, a restart, a task, a drain or the job of a volume',
    description:
      'Ends work in progress. An update rolls back. After a restart or a drain, what was replaced stays.',
    examples: ['cancel web', 'cancel task:import', 'cancel shop/data', 'cancel host:h3'],
  },
};
type Order = keyof typeof orders;

export const orderCommand =
  (order: Order) =>
  (host: Host): Command => {
    const { summary, description, examples } = orders[order];
    const command: Command = new Command(order)
      .summary(summary)
      .description(description)
      .argument(
        '<name>',
        order === 'pause' ? 'the whole name; to stop containers, use skep stop' : 'the whole name',
      )
      .addOption(planOption())
      .addHelpText('after', manualOf(...examples))
      .action((name: string) => runCli(host, command, (cli) => giveOrder(cli, order, name)));
    if (order !== 'pause')
      command.option('-d, --detach', 'do not wait for an update or a commit').addOption(untilOption());
    return withGlobals(command);
  };

async function giveOrder(cli: Cli, order: Order, typed: string): Promise<never> {
  const named = await findNamed(cli, typed, true);
  const { kind, name, index } = named;
  const without = kind === 'app' ? ['--until'] : ['--until', '--detach'];
  if (kind !== 'lrp') throw new Instead(commandFor(order, named), { without });
  if (index !== undefined)
    throw new SkepError('InvalidRequest', `skep ${order} is for a whole LRP`, {
      hint: `skep ${order} ${name}`,
    });
  const { rollout } = await findLrp(cli, name);
  if (rollout === undefined || rollout.endedAt !== undefined)
    throw new SkepError('ResourceNotFound', `no update or restart of ${name} is in progress`, {
      hint: `skep stop ${name} stops its instances, and skep start ${name} starts them again`,
    });
  if (rollout.to !== undefined) throw new Instead(commandFor(order, named));
  if (order === 'cancel') throw new Instead(['restart', '--stop', name], { without });
  throw new SkepError('InvalidStateTransition', `${name} restarts, and a restart has no pause`, {
    hint: `to end it: skep cancel ${name}`,
  });
}
