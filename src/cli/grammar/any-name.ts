/**
 * `skep show`, `shell`, `pause`, `resume` and `cancel`. Each resolves a name and delegates to the command for that kind
 * of resource.
 */

import type { Named } from '../../api/names.ts';
import { SkepError } from '../../base/core/errors.ts';
import { resolveName } from '../../client/names.ts';
import { commandFor } from '../core/by-kind.ts';
import { applicationHere, here, requireApplicationHere } from '../names/application-here.ts';
import { findContainer, findLrp } from '../names/lookup.ts';
import { isUnclearName } from '../names/named.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { untilOption } from '../progress/until-flag.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess, Exit } from '../terminal/io.ts';
import { type SteerFlags } from '../updates/steer.ts';
import { showLrp } from '../workloads/show.ts';

export async function findNamed(cli: Cli, name: string, isWhole: boolean): Promise<Named> {
  if (name === here)
    return { kind: 'app', name: await requireApplicationHere(cli, 'specify an application') };
  return await resolveName(cli.client, name, { application: await applicationHere(cli), isWhole }, cli);
}

export const manualOf = (...examples: string[]): string => `
If a name is ambiguous, use KIND:NAME. The kinds, in order of precedence, are lrp (a
service), task, schedule, host, app, volume and route.

Examples:
${examples.map((example) => `  $ skep ${example}`).join('\n')}`;

export function showCommand(host: CliProcess): Command {
  const command: Command = new Command('show')
    .description('Shows details of an application, service, instance, task, schedule, volume, route or host.')
    .argument('<name>', 'name or unique prefix')
    .details(manualOf('show shop', 'show shop_web', 'show shop/data', 'show host:h3'))
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const named = await findNamed(cli, name, false).catch(async (error: unknown): Promise<Named> => {
          // A service that runs as a sidecar is part of another LRP.
          const found = isUnclearName(error) && (await findContainer(cli, name).catch(() => undefined));
          if (!found || found.sidecar === undefined) throw error;
          return { kind: 'lrp', name: found.view.desired.guid };
        });
        if (named.kind === 'lrp' && named.index === undefined) return await showLrp(cli, named.name);
        return { words: commandFor('show', named) };
      }),
    );
  return withGlobals(command);
}

export function shellCommand(host: CliProcess): Command {
  const command: Command = new Command('shell')
    .description("Opens a shell using 'skep console', 'skep host shell' or, for a sidecar, 'skep exec'.")
    .argument('<name>', 'service, task, host, NAME/INDEX or NAME:SIDECAR')
    .details(manualOf('shell shop_db', 'shell web/2', 'shell host:h1'))
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const named = await findNamed(cli, name, true).catch((error: unknown) => {
          if (isUnclearName(error)) return undefined;
          throw error;
        });
        return { words: named === undefined ? ['exec', name] : commandFor('shell', named) };
      }),
    );
  return withGlobals(command);
}

const orders = {
  pause: {
    description:
      "Pauses a service update, a schedule, or an application's Git deployments. Containers keep running.",
    examples: ['pause web', 'pause nightly-dump'],
  },
  resume: {
    description: "Resumes a paused or canary update, a schedule, or an application's Git deployments.",
    examples: ['resume web', 'resume nightly-dump'],
  },
  cancel: {
    description:
      'Cancels an operation in progress. An update is rolled back. For a restart or drain, instances that were already replaced are left as they are.',
    examples: ['cancel web', 'cancel task:import', 'cancel shop/data', 'cancel host:h3'],
  },
};
type Order = keyof typeof orders;

const updateOrders = { pause: 'pause', resume: 'continue', cancel: 'abort' } as const;

export const orderCommand =
  (order: Order) =>
  (host: CliProcess): Command => {
    const { description, examples } = orders[order];
    const command: Command = new Command(order)
      .description(description)
      .argument(
        '<name>',
        order === 'pause' ? "full name of the resource; to stop containers, use 'skep stop'" : 'full name',
      )
      .plannable()
      .details(manualOf(...examples))
      .action((name: string, flags: SteerFlags) =>
        runCli(host, command, (cli) => giveOrder(cli, order, name, flags)),
      );
    if (order !== 'pause')
      command.option('-d, --detach', 'do not wait for the update or deployment').addOption(untilOption());
    return withGlobals(command);
  };

async function giveOrder(cli: Cli, order: Order, typed: string, flags: SteerFlags): Promise<Exit> {
  const named = await findNamed(cli, typed, true);
  const { kind, name, index } = named;
  const without = kind === 'app' ? ['--until'] : ['--until', '--detach'];
  if (kind !== 'lrp') return { words: commandFor(order, named), without };
  if (index !== undefined)
    throw new SkepError(
      'InvalidRequest',
      `'skep ${order}' applies to a whole service, not a single instance`,
      {
        hint: `skep ${order} ${name}`,
      },
    );
  const { desired, rollout } = await findLrp(cli, name);
  if (rollout === undefined || rollout.endedAt !== undefined)
    throw new SkepError('ResourceNotFound', `no update or restart of ${name} is in progress`, {
      hint: `use 'skep stop ${name}' to stop the service's instances, and 'skep start ${name}' to start them again`,
    });
  if (rollout.to !== undefined) {
    const { steerUpdate } = await import('../updates/steer.ts');
    return await steerUpdate(cli, desired.guid, updateOrders[order], flags);
  }
  if (order === 'cancel')
    return await (await import('../updates/restart.ts')).cancelRestart(cli, desired.guid);
  throw new SkepError(
    'InvalidStateTransition',
    `${name} is restarting, and restarts cannot be paused or resumed`,
    {
      hint: `to cancel the restart: skep cancel ${name}`,
    },
  );
}
