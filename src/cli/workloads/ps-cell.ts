/** `skep ps --host`: lists the instances on a host, even a lost one. */
import { resolveName } from '../../client/names.ts';
import { allPages } from '../../client/pages.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { instanceName } from '../../model/instance-name.ts';
import { instanceColumns } from '../core/rows.ts';
import { findLrp } from '../names/lookup.ts';
import { liveTable } from '../progress/live-table.ts';
import { type Cli, printListing } from '../session/cli.ts';

/** @param lrp limits the list to this LRP's instances */
export async function listOnCell(
  cli: Cli,
  host: string,
  lrp: string | undefined,
  watch: boolean,
): Promise<undefined> {
  const { name: cell } = await resolveName(cli.client, host, { kinds: ['host'] }, cli);
  const guid = lrp === undefined ? undefined : (await findLrp(cli, lrp)).desired.guid;
  const nameOf = (one: ActualLrp): string => instanceName(one.guid, one.index);
  const isShown = ({ cellId }: ActualLrp): boolean => cellId === cell;
  if (watch)
    return await liveTable<ActualLrp>(
      cli,
      { kind: 'instances', guid },
      { columns: instanceColumns, nameOf, isShown },
    );
  const rows = await allPages((after) =>
    cli.client.call('listInstances', { query: { cell, guid, after } }, cli),
  );
  const columns = instanceColumns(cli.io.clock.now(), rows);
  await printListing(cli, { columns, rows, nameOf, none: `No instances on ${cell}.` });
}
