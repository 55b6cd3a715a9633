/** `skep ps`: lists LRPs, or the instances of one. */

import type { LrpView } from '../../api/endpoints.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { instanceName } from '../../model/instance-name.ts';
import { asleepWords, isAsleep } from '../../wording/workloads/autoscale-text.ts';
import { sidecarsText } from '../../wording/workloads/sidecar-text.ts';
import { instanceColumns, lrpColumns } from '../core/rows.ts';
import { parseTarget, type Target } from '../core/target.ts';
import { orApplication } from '../names/application-here.ts';
import { findContainer, listInstances, listLrps, noSuchInstance } from '../names/lookup.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { liveTable } from '../progress/live-table.ts';
import { type Cli, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

interface Flags {
  readonly watch?: boolean;
  readonly app?: string;
  readonly host?: string;
}

const manual = `
Without NAME, each row shows a service and how many of its instances are ready. With NAME,
each row shows an instance with its state and address. WHY explains any problem, and SINCE
is the time spent in the current state. While two versions of the service are running,
DEFINITION shows which one each instance uses; see 'skep history'.

A CPU% of 100 is one core. MEM excludes reclaimable caches. MEM% is relative to the memory
limit; for a service, it is the highest value among its containers. CPU% and MEM include
sidecars, which appear under IMAGE as +NAME. Hosts report metrics every 15 seconds, and "-"
means that none have been reported.

Examples:
  $ skep ps
  $ skep ps hello
  $ skep ps -w hello
  $ skep ps --app shop
  $ skep ps .
  $ skep ps -o name`;

export function psCommand(host: CliProcess): Command {
  const command = new Command('ps')
    .description('Lists all services, or the instances of one service.')
    .argument(
      '[name]',
      'service, application, host or NAME/INDEX; use . for the application in the current directory',
    )
    .option('-w, --watch', 'keep running and show changes as they happen')
    .option('--app <name>', 'only list services in this application')
    .addOption(new Option('--host <name>', 'list the instances on this host').conflicts('app'))
    // Accepted for Docker users. Stopped services are always listed.
    .addOption(new Option('-a, --all').hideHelp())
    .details(manual)
    .action((name: string | undefined, flags: Flags) =>
      runCli(host, command, (cli) =>
        list(cli, name ?? (cli.project && !flags.app && !flags.host ? '.' : undefined), flags),
      ),
    );
  return withGlobals(command);
}

async function list(
  cli: Cli,
  name: string | undefined,
  { watch = false, app, host: cell }: Flags,
): Promise<undefined> {
  if (cli.flags.quiet && cli.format === 'table')
    cli.warn('Warning: unlike in Docker, -q only hides progress messages. To print only names, use -o name');
  if (cell !== undefined) return await (await import('./ps-cell.ts')).listOnCell(cli, cell, name, watch);
  if (name === undefined) return await listAll(cli, watch, app);
  const target = parseTarget(app === undefined ? name : lrpNameOf(app, name));
  const found = await findContainer(cli, target.name).catch((error: unknown) => {
    if (app !== undefined) throw error;
    return orApplication(cli, name, error);
  });
  return await (typeof found === 'string'
    ? listAll(cli, watch, found)
    : listOne(cli, found.view, target, watch));
}

async function listAll(cli: Cli, watch: boolean, app: string | undefined): Promise<undefined> {
  const nameOf = (view: LrpView): string => view.desired.guid;
  const isShown = ({ desired }: LrpView): boolean => app === undefined || desired.domain === app;
  if (watch) return await liveTable<LrpView>(cli, { kind: 'lrps' }, { columns: lrpColumns, nameOf, isShown });
  const rows = await listLrps(cli, app);
  const columns = lrpColumns(cli.io.clock.now());
  const none =
    app === undefined
      ? 'No services yet. To start one: skep run NAME IMAGE'
      : 'This application has no services. To list applications: skep apps';
  await printListing(cli, { columns, rows, nameOf, none });
  return undefined;
}

async function listOne(cli: Cli, { desired }: LrpView, target: Target, watch: boolean): Promise<undefined> {
  const { guid } = desired;
  const nameOf = (lrp: ActualLrp): string => instanceName(lrp.guid, lrp.index);
  const isMeant = (lrp: ActualLrp): boolean => target.index === undefined || lrp.index === target.index;
  if (watch) {
    const table = { columns: instanceColumns, nameOf, isShown: isMeant };
    return await liveTable<ActualLrp>(cli, { kind: 'instances', guid }, table);
  }
  const all = await listInstances(cli, guid);
  const rows = all.filter(isMeant);
  if (rows.length === 0 && target.index !== undefined) noSuchInstance(guid, target.index, all);
  const columns = instanceColumns(cli.io.clock.now(), all);
  const none = isAsleep(desired)
    ? `${guid} is ${asleepWords}: skep why ${guid}`
    : `${guid} has no instances. To scale it up: skep scale ${guid} N`;
  await printListing(cli, { columns, rows, nameOf, none });
  if (desired.sidecars !== undefined) cli.note(`Sidecars in each instance: ${sidecarsText(desired)}`);
  return undefined;
}
