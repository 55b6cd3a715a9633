/** `skep apps`: lists applications, or the services of one. */

import type { ApplicationRow, ApplicationServiceView } from '../../api/applications/application-shapes.ts';
import { someOf } from '../../base/core/text.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import {
  addressFacts,
  applicationState,
  failoverFacts,
  gitFacts,
  readyText,
} from '../../wording/descriptions/application.ts';
import { factText } from '../../wording/descriptions/description.ts';
import { commitCell } from '../../wording/gitops/follow-text.ts';
import { trafficText } from '../../wording/routes/route-text.ts';
import { sidecarCounts } from '../../wording/workloads/sidecar-text.ts';
import { formatAge } from '../core/format.ts';
import type { Column } from '../core/table.ts';
import { here, requireApplicationHere } from '../names/application-here.ts';
import { findApplication } from '../names/find-application.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { stepLines } from './application-prose.ts';

const manual = `
READY excludes one-shot instances that have completed. ERR/S is the rate of 5xx responses.
With NAME, the output says whether the application survives the loss of a host, and lists the
steps of a running or failed deployment.

Examples:
  $ skep apps
  $ skep apps shop
  $ skep logs --app shop`;

export function appsCommand(host: CliProcess): Command {
  const command = new Command('apps')
    .summary("list applications, or an application's services")
    .description('Lists all applications, or the services in one application.')
    .argument('[name]', 'application name')
    .details(manual)
    .watchable()
    .action((name: string | undefined) =>
      runCli(host, command, (cli) => (name === undefined ? listAll(cli) : listServices(cli, name))),
    );
  return withGlobals(command);
}

const rateText = (rate: number | undefined): string => (rate === undefined ? '' : trafficText(rate));

/** During an outage, the WHY column describes the failover, and "unprotected" would seem to contradict it. */
const failoverText = ({ failover, outage }: ApplicationRow): string =>
  outage ? '' : (failover?.state ?? '');

const rowColumns = (now: number, hasCommits: boolean, hasFailover: boolean): Column<ApplicationRow>[] => [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'STATE', cell: applicationState },
  { title: 'READY', align: 'right', cell: readyText },
  { title: 'REVISION', align: 'right', cell: ({ revision }) => String(revision) },
  ...(hasCommits
    ? [{ title: 'COMMIT', cell: ({ follow }: ApplicationRow) => (follow ? commitCell(follow) : '') }]
    : []),
  { title: 'ADDRESSES', cell: ({ addresses }) => addresses.join(',') },
  { title: 'REQ/S', align: 'right', cell: ({ traffic }) => rateText(traffic?.rate) },
  { title: 'ERR/S', align: 'right', cell: ({ traffic }) => rateText(traffic?.errorRate) },
  {
    title: 'IMAGES',
    wideOnly: true,
    cell: ({ versions }) => [...new Set(versions.map(({ image }) => image))].join(','),
  },
  { title: 'BY', wideOnly: true, cell: ({ by }) => by },
  { title: 'CHANGED', align: 'right', cell: ({ at }) => formatAge(at, now) },
  ...(hasFailover ? [{ title: 'FAILOVER', cell: failoverText }] : []),
  { title: 'WHY', cell: ({ why }) => why },
];

async function listAll(cli: Cli): Promise<undefined> {
  const { rows } = await cli.client.call('listApplications', {}, { signal: cli.signal });
  const none = 'No applications found. To deploy one: skep up -f docker-compose.yml';
  await printListing(cli, {
    columns: rowColumns(
      cli.io.clock.now(),
      rows.some(({ follow }) => follow !== undefined),
      rows.some(({ failover }) => failover?.isRequested),
    ),
    rows,
    nameOf: ({ name }) => name,
    none,
  });
  if (cli.format !== 'table' && cli.format !== 'wide') return undefined;
  const follows = await cli.client.call('listFollows', {}, cli).catch(() => undefined);
  const waiting =
    follows?.rows.flatMap(({ name }) => (rows.some((row) => row.name === name) ? [] : name)) ?? [];
  if (waiting.length > 0)
    cli.note(`No commit has been deployed yet for ${someOf(waiting, 5)}. To see why: skep app status`);
  return undefined;
}

const serviceColumns: readonly Column<ApplicationServiceView>[] = [
  { title: 'SERVICE', cell: ({ name }) => name },
  { title: 'LRP', cell: ({ guid }) => guid },
  { title: 'READY', align: 'right', cell: readyText },
  { title: 'IMAGE', cell: ({ image = '' }) => image },
  {
    title: 'CELLS',
    cell: ({ instances }) => [...new Set(instances.flatMap(({ cellId }) => cellId ?? []))].sort().join(','),
  },
  { title: 'VOLUMES', cell: ({ volumes }) => volumes.join(',') },
  { title: 'WHY', cell: ({ why }) => why },
];

/** A row for the service, and one for each of its sidecars. */
const withSidecarRows = (service: ApplicationServiceView): ApplicationServiceView[] => [
  service,
  ...(service.sidecars ?? []).map(({ ended, ...own }) => ({
    ...service,
    ...own,
    guid: withSidecarName(service.guid, own.name) as ProcessGuid,
    ...sidecarCounts(service, ended),
  })),
];

export async function listServices(cli: Cli, given: string): Promise<undefined> {
  const name = given === here ? await requireApplicationHere(cli, 'specify an application') : given;
  const view = await findApplication(cli, name);
  if (isMachineOutput(cli)) {
    await printData(cli, view);
    return undefined;
  }
  const { services, state, apply, revision } = view;
  const none = state === 'down' ? `${name} is down. To start it again: skep up` : `${name} has no services`;
  // Omit sidecars, because scripts pass these names to commands that expect an LRP.
  const rows = cli.format === 'name' ? services : services.flatMap(withSidecarRows);
  if (view.outage !== undefined && cli.format !== 'name') cli.note(view.outage);
  await printListing(cli, { columns: serviceColumns, rows, nameOf: ({ guid }) => guid, none });
  if (cli.format === 'name') return undefined;
  for (const one of [...addressFacts(view), ...gitFacts(view), ...failoverFacts(view)])
    cli.note(factText(one));
  if (state === 'up' || state === 'down') return undefined;
  const what = apply.kind === 'down' ? 'skep down' : `Revision ${revision}`;
  cli.print('');
  cli.print(`${what} by ${apply.by} ${state === 'failed' ? 'failed' : 'is in progress'}:`);
  for (const line of stepLines(apply.steps)) cli.print(`  ${line}`);
  return undefined;
}
