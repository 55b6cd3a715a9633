/** Lists the volumes of cells that are about to be drained, and offers to move them. */
import { SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import type { CellId } from '../../model/ids.ts';
import { instanceName } from '../../model/instance-name.ts';
import { volumeIdOf } from '../../model/volume-use.ts';
import type { Cli } from '../cli.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { renderTable } from '../core/table.ts';
import { askFor, askPlan, mayAsk } from '../prompt.ts';
import { findVolume } from '../volumes/find.ts';
import { moveVolume } from '../volumes/move.ts';
import { volumeColumns } from './plan-prose.ts';

export interface VolumeFlags {
  readonly moveVolumes?: boolean;
  readonly anyway?: boolean;
}

/** Volumes move before the drain starts, so its deadline never stops an instance whose data is still being copied. */
export async function offerMoves(cli: Cli, cells: readonly CellId[], flags: VolumeFlags): Promise<void> {
  if (!(await hasHome(cli, cells))) return;
  const body = { kind: 'drain' as const, cells: [...cells] };
  const { volumes = [], unplaced } = await askPlan(cli, (limits) =>
    cli.client.call('plan', { body }, limits),
  );
  if (volumes.length === 0) return;
  for (const line of renderTable(volumeColumns, volumes, { headers: true, wide: true })) cli.note(line);
  const moves = volumes.flatMap(({ to, ...rest }) => (to === undefined ? [] : [{ to, ...rest }]));
  const helped = new Set(moves.flatMap(({ instances }) => instances));
  const isRefused = unplaced.some(({ guid, index }) => !helped.has(instanceName(guid, index)));
  // Move nothing if the drain will be rejected anyway. It reports what cannot be scheduled.
  if (moves.length === 0 || (isRefused && flags.anyway !== true)) return;
  if (!(await isWanted(cli, flags, moves.length))) {
    return cli.note('These volumes will not be moved. To move them, add --move-volumes.');
  }
  // Keep standard output free for the drain result.
  const quiet: Cli = { ...cli, format: 'table', print: cli.note };
  for (const { volume, from, to } of moves) {
    // The volume may already have moved along with another one.
    if ((await findVolume(cli, volume)).home !== from) continue;
    if ((await moveVolume(quiet, volumeIdOf(volume), to)) === exitCodes.done) continue;
    throw new SkepError(
      'Unavailable',
      `the drain was not started, because volume ${volume} could not be moved`,
      {
        hint: `check the volume with 'skep volume show ${volume}', then try again`,
      },
    );
  }
}

/** Whether any of the cells is online and stores a volume. This is cheaper than computing a plan. */
async function hasHome({ client, signal }: Cli, cells: readonly CellId[]): Promise<boolean> {
  const { rows } = await client.call('listVolumes', {}, { signal }).catch((error: unknown) => {
    // Older servers do not support volumes.
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return { rows: [] };
    throw error;
  });
  return rows.some(({ home, homeState }) => home && cells.includes(home) && homeState !== 'away');
}

async function isWanted(cli: Cli, { moveVolumes }: VolumeFlags, count: number): Promise<boolean> {
  if (moveVolumes === true || cli.flags.yes === true) return true;
  if (!mayAsk(cli)) return false;
  const question = `Move ${plural(count, 'volume')} first? Instances will be down while the final changes are copied. [y/N]`;
  return /^y(es)?$/i.test(await askFor(cli, question, '--move-volumes'));
}
