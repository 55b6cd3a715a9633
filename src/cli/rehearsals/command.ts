/** `skep rehearsal`: shows rehearsal and drill reports and manages running test copies. */

import { SkepError } from '../../base/core/errors.ts';
import type { Rehearsal } from '../../model/rehearsal.ts';
import { formatAge } from '../core/format.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { printReport, watch } from './rehearse.ts';

const manual = `
Start a rehearsal with 'skep up --rehearse', or a restore drill with
'skep volume drill VOLUME'. An application name selects its latest rehearsal. For
'rm', it selects the latest one whose test copy still exists.

Examples:
  $ skep rehearsal ls
  $ skep rehearsal show shop
  $ skep rehearsal rm shop-rehearsal-k3x9f`;

const nameArgument = ['<name>', "rehearsal name from 'skep rehearsal ls', or an application name"] as const;

export function rehearsalCommand(host: CliProcess): Command {
  const ls: Command = new Command('ls')
    .alias('list')
    .summary('list rehearsals and restore drills')
    .description('Lists update rehearsals and restore drills, newest first.')
    .argument('[application]', 'only list rehearsals for this application')
    .watchable()
    .action((domain: string | undefined) => runCli(host, ls, (cli) => list(cli, domain)));
  const show: Command = new Command('show')
    .aliases(['inspect', 'describe'])
    .summary('show the report for a rehearsal or drill')
    .description('Shows the report for a rehearsal or restore drill, or its progress if it is still running.')
    .argument(...nameArgument)
    .action((name: string) => runCli(host, show, (cli) => showOne(cli, name)));
  const rm: Command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('cancel a rehearsal or drill and remove its test copy')
    .description(
      'Cancels a rehearsal or restore drill, or removes a test copy of the application that was left running. The report is kept.',
    )
    .argument(...nameArgument)
    .plannable()
    .action((name: string) => runCli(host, rm, (cli) => remove(cli, name)));
  const command = new Command('rehearsal')
    .description('Manages rehearsals (test deployments on a copy of an application) and restore drills.')
    .usage('COMMAND [OPTIONS]')
    .details(manual);
  for (const one of [ls, show, rm]) command.addCommand(withGlobals(one));
  return command;
}

const everyOne = async ({ client, signal }: Cli): Promise<readonly Rehearsal[]> =>
  (await client.call('listRehearsals', { query: {} }, { signal })).rows;

const hasCopy = ({ phase }: Rehearsal): boolean => phase !== 'over';

/** @param rows sorted newest first */
export const toRemove = (rows: readonly Rehearsal[], name: string): Rehearsal =>
  find([...rows.filter(hasCopy), ...rows], name);

function find(rows: readonly Rehearsal[], name: string): Rehearsal {
  const found = rows.find((one) => one.name === name) ?? rows.find(({ application }) => application === name);
  if (found !== undefined) return found;
  throw new SkepError('ResourceNotFound', `rehearsal "${name}" not found`, { hint: 'skep rehearsal ls' });
}

async function showOne(cli: Cli, name: string): Promise<undefined> {
  await printReport(cli, find(await everyOne(cli), name));
  return undefined;
}

async function list(cli: Cli, domain: string | undefined): Promise<undefined> {
  const { rows } = await cli.client.call('listRehearsals', { query: { domain } }, { signal: cli.signal });
  const now = cli.io.clock.now();
  await printListing<Rehearsal>(cli, {
    columns: [
      { title: 'NAME', cell: ({ name }) => name },
      { title: 'FOR', cell: ({ purpose }) => purpose },
      { title: 'RESULT', cell: ({ result }) => result?.outcome ?? '' },
      { title: 'COPY', cell: ({ phase }) => (phase === 'over' ? 'removed' : phase) },
      { title: 'BY', wideOnly: true, cell: ({ by }) => by },
      { title: 'AGE', align: 'right', cell: ({ at }) => formatAge(at, now) },
      { title: 'WHY', cell: ({ result }) => (result?.outcome === 'passed' ? '' : (result?.text ?? '')) },
    ],
    rows,
    nameOf: ({ name }) => name,
    none: 'No rehearsals found. To start one: skep up --rehearse',
  });
  return undefined;
}

async function remove(cli: Cli, typed: string): Promise<undefined> {
  const rows = await everyOne(cli);
  const { name: id, application: name, phase } = toRemove(rows, typed);
  if (phase !== 'over') await confirm(cli, `Stop ${id} and delete its copy of the data?`);
  const ending = await cli.client.call('endRehearsal', { params: { name, id } }, { signal: cli.signal });
  const ended = await watch(cli, ending);
  if (isMachineOutput(cli)) await printData(cli, ended);
  for (const note of ended.notes.slice(ending.notes.length)) cli.warn(`Warning: ${note}.`);
  cli.note(`Test copy ${id} ${phase === 'over' ? 'was already removed' : 'was removed'}.`);
  const left = rows.filter((one) => hasCopy(one) && one.application === typed && one.name !== id);
  for (const one of left)
    cli.note(`Another test copy of ${name} still exists. To remove it: skep rehearsal rm ${one.name}`);
  return undefined;
}
