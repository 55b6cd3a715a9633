/** Lists the volumes of cells that are about to be drained, and offers to move them. */
import { plural } from '../../base/core/text.ts';
import type { CellId } from '../../model/ids.ts';
import { renderTable } from '../core/table.ts';
import type { Cli } from '../session/cli.ts';
import { unplacedAfterMoves, volumeColumns } from '../session/plan-prose.ts';
import { askFor, askPlan, mayAsk } from '../session/prompt.ts';

export interface VolumeFlags {
  readonly moveVolumes?: boolean;
  readonly anyway?: boolean;
}

/** Returns whether the drain should move the volumes first. */
export async function offerMoves(cli: Cli, cells: readonly CellId[], flags: VolumeFlags): Promise<boolean> {
  if (!(await hasHome(cli, cells))) return false;
  const body = { kind: 'drain' as const, cells: [...cells] };
  const plan = await askPlan(cli, (limits) => cli.client.call('plan', { body }, limits));
  const { volumes = [] } = plan;
  if (volumes.length === 0) return false;
  for (const line of renderTable(volumeColumns, volumes, { headers: true, wide: true })) cli.note(line);

  const count = volumes.filter(({ to }) => to !== undefined).length;
  // Do not ask if the drain will be rejected anyway. It reports what cannot be scheduled.
  const isRejected = unplacedAfterMoves(plan).length > 0 && flags.anyway !== true;
  if (count === 0 || isRejected) return flags.moveVolumes === true;
  if (await isWanted(cli, flags, count)) return true;

  cli.note('These volumes will not be moved. To move them, add --move-volumes.');
  return false;
}

/** Whether any of the cells is online and stores a volume. This is cheaper than computing a plan. */
async function hasHome({ client, signal }: Cli, cells: readonly CellId[]): Promise<boolean> {
  const { rows } = await client.call('listVolumes', {}, { signal });
  return rows.some(({ home, homeState }) => home && cells.includes(home) && homeState !== 'away');
}

async function isWanted(cli: Cli, { moveVolumes }: VolumeFlags, count: number): Promise<boolean> {
  if (moveVolumes === true || cli.flags.yes === true) return true;
  if (!mayAsk(cli)) return false;
  const question = `Move ${plural(count, 'volume')} first? Instances will be down while the final changes are copied. [y/N]`;
  return /^y(es)?$/i.test(await askFor(cli, question, '--move-volumes'));
}
