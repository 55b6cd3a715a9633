/** `skep ps`: lists LRPs, or the instances of one. */

import type { LrpView } from '../../api/endpoints.ts';
import { asleepWords, isAsleep } from '../../api/lrps/autoscale-text.ts';
import { sidecarsText } from '../../api/lrps/sidecar-text.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { instanceName } from '../../model/instance-name.ts';
import { orApplication } from '../applications/here.ts';
import { type Cli, printListing, runCli } from '../cli.ts';
import { Command, Option } from '../command.ts';
import { instanceColumns, lrpColumns } from '../core/rows.ts';
import { parseTarget, type Target } from '../core/target.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { liveTable } from '../live-table.ts';
import { findContainer, listInstances, listLrps, noSuchInstance } from '../lookup.ts';

interface Flags {
  readonly watch?: boolean;
  readonly app?: string;
  readonly cell?: string;
}

const manual = `
Without NAME, each line is an LRP, with how many of its instances are ready. With NAME,
each line is an instance: its state, its address, and in WHY the reason if it does not
run as it should. SINCE is how long it has been in its state. While two definitions of the
LRP run, DEFINITION is the number of each one's: see 'skep history'.

CPU%: 100 is one core. MEM leaves out caches that the kernel can free. MEM% is the share of
the memory limit; for an LRP, that of its fullest container. CPU% and MEM include sidecars,
which IMAGE lists as +NAME. Cells report these metrics every 15 seconds. "-" means that the
cell has not reported any.

Examples:
  $ skep ps
  $ skep ps hello
  $ skep ps -w hello
  $ skep ps --app shop
  $ skep ps .
  $ skep ps -o name`;

export function psCommand(host: Host): Command {
  const command = new Command('ps')
    .description('Lists LRPs, or the instances of one of them.')
    .argument('[name]', 'an LRP, application or host, or NAME/INDEX; . is the application of this directory')
    .option('-w, --watch', 'keep running and show changes as they happen')
    .option('--app <name>', 'only the LRPs of this application')
    .addOption(new Option('--host <name>', 'the instances on this cell').formerly('--cell').conflicts('app'))
    // Accepted for Docker users. Stopped services are always listed.
    .addOption(new Option('-a, --all').hideHelp())
    .details(manual)
    .action((name: string | undefined, flags: Flags) =>
      runCli(host, command, (cli) =>
        list(cli, name ?? (cli.project && !flags.app && !flags.cell ? '.' : undefined), flags),
      ),
    );
  return withGlobals(command);
}

async function list(
  cli: Cli,
  name: string | undefined,
  { watch = false, app, cell }: Flags,
): Promise<undefined> {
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
      ? 'Nothing runs here yet: skep run NAME IMAGE'
      : 'Nothing of this application runs: skep apps';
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
    ? `${guid} ${asleepWords}: skep why ${guid}`
    : `${guid} has no instance. To start some: skep scale ${guid} N`;
  await printListing(cli, { columns, rows, nameOf, none });
  if (desired.sidecars !== undefined) cli.note(`Sidecars of each instance: ${sidecarsText(desired)}`);
  return undefined;
}
