/** `skep host wipe`: removes a restore drill from its hosts. Never touches a host of a real cluster. */

import { SkepError } from '../../../base/core/errors.ts';
import { plural, shellWord, someOf } from '../../../base/core/text.ts';
import { isDrill } from '../../../model/recovery.ts';
import { exitCodes } from '../../core/exit-codes.ts';
import { Command } from '../../parsing/command.ts';
import { withGlobals } from '../../parsing/flags.ts';
import { type Cli, runCli } from '../../session/cli.ts';
import { confirm, mayAsk } from '../../session/prompt.ts';
import { checkDestination } from '../../ssh/core/ssh-words.ts';
import type { CliProcess } from '../../terminal/io.ts';
import { type Visited, type Visits, withVisits } from '../members.ts';
import { contextOf } from '../save-context.ts';
import { forHosts, printRefusals } from '../survey.ts';
import { wipeScript } from './core/scripts.ts';

const wipeDeadlineMs = 30 * 60_000;

const manual = `
Removes everything that 'skep host add --restore --drill' installed: Skep itself, and the
containers, volumes, secrets and images from the backup. The drill's context is deleted too.
Images pulled from registries are kept. If Skep installed Docker, it is removed unless
something else uses it. The command refuses to wipe a host that belongs to a real cluster.

Example:
  $ skep host wipe root@spare-a root@spare-b`;

export function hostWipeCommand(host: CliProcess): Command {
  const command = new Command('wipe')
    .summary('clean up hosts after a restore drill')
    .description('Removes a restore drill and all its data from hosts over SSH.')
    .argument('<hosts...>', 'USER@HOST, ssh://USER@HOST:PORT, or a name from ~/.ssh/config')
    .option('--plan', 'preview the changes without applying them')
    .details(manual)
    .action((hosts: string[], { plan }: { readonly plan?: boolean }) =>
      runCli(host, command, (cli) =>
        withVisits(cli, async (visits) => {
          const drilled = await drilledHosts(cli, visits, [...new Set(hosts.map(checkDestination))]);
          for (const { destination, facts } of drilled)
            cli.note(`${destination} belongs to ${facts.cluster}.`);
          if (plan === true) return exitCodes.done;
          if (drilled.length > 0) await confirm(cli, questionOf(drilled));
          return await wipe(cli, drilled);
        }),
      ),
    );
  return withGlobals(command);
}

const questionOf = (hosts: readonly Visited[]): string =>
  `Wipe ${someOf(
    hosts.map(({ destination }) => destination),
    10,
  )}? This removes Skep and all data from the drill.`;

/** Rechecks each host. A host without a cluster has already been wiped. */
async function drilledHosts(cli: Cli, visits: Visits, destinations: readonly string[]): Promise<Visited[]> {
  const drilled: Visited[] = [];
  const named = destinations.map((destination) => ({ destination }));
  const refusals = await forHosts(cli, named, async ({ destination }) => {
    const host = await visits.revisit(await visits.visit(destination));
    const { cluster } = host.facts;
    if (cluster === '') return cli.note(`${destination} is not part of a restore drill.`);
    if (isDrill(cluster)) return void drilled.push(host);
    throw new SkepError(
      'InvalidStateTransition',
      `the host belongs to cluster ${cluster}, which is not a restore drill`,
      {
        hint: 'omit this host. To remove a host from a live cluster: skep host rm',
      },
    );
  });
  printRefusals(cli, refusals);
  const [first] = refusals;
  const placeOf = ({ destination }: Visited): number => destinations.indexOf(destination);
  if (first === undefined) return drilled.sort((a, b) => placeOf(a) - placeOf(b));
  throw new SkepError(
    first.error.code,
    `${plural(refusals.length, 'host')} cannot be wiped, so nothing was changed`,
  );
}

async function wipe(cli: Cli, hosts: readonly Visited[]): Promise<number> {
  const failures = await forHosts(cli, hosts, async ({ destination, remote }) => {
    cli.note(`Wiping ${destination}…`);
    const left = (await remote.must(wipeScript, { deadlineMs: wipeDeadlineMs })).trim();
    cli.note(`Wiped ${destination}${left && `, but ${left}`}.`);
  });
  printRefusals(cli, failures);
  if (failures.length > 0) {
    cli.warn(`skep: data from the drill may remain on the hosts. Run: ${commandOf(failures)}`);
    return exitCodes.partial;
  }
  for (const id of new Set(hosts.map(({ facts }) => facts.cluster))) {
    const context = contextOf(cli, id);
    if (context === undefined) continue;
    if (cli.io.contexts.current === context.name) cli.io.contexts.use(undefined);
    cli.io.contexts.remove(context.name);
  }
  return exitCodes.done;
}

const commandOf = (hosts: readonly { readonly destination: string }[]): string =>
  `skep host wipe ${hosts.map(({ destination }) => shellWord(destination)).join(' ')}`;

/** Offers to wipe the hosts after a drill. `--yes` confirms only the drill, so a script can inspect the data. */
export async function offerWipe(cli: Cli, visits: Visits, destinations: readonly string[]): Promise<number> {
  if (cli.flags.yes !== true && mayAsk(cli)) {
    const hosts = await drilledHosts(cli, visits, destinations);
    const isWanted = await confirm(cli, questionOf(hosts)).then(
      () => true,
      () => false,
    );
    if (isWanted) return await wipe(cli, hosts);
  }
  const command = commandOf(destinations.map((destination) => ({ destination })));
  cli.warn(`The hosts still contain your data and secrets. To wipe them: ${command}`);
  return exitCodes.done;
}
