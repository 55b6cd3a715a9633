/** Simulates a change with the scheduler. Each function's exit status indicates whether everything fits. */
import { nameAmong } from '../../api/names.ts';
import { type PlanRequest } from '../../api/status/plan-shapes.ts';
import { allHosts } from '../../client/pages.ts';
import { type CellId } from '../../model/ids.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { findLrp } from '../names/lookup.ts';
import { type Cli } from '../session/cli.ts';
import { unplacedAfterMoves } from '../session/plan-prose.ts';
import { askPlan, printPlan } from '../session/prompt.ts';

export async function preview(cli: Cli, body: PlanRequest, movesVolumes = false): Promise<number> {
  const plan = await askPlan(cli, (limits) => cli.client.call('plan', { body }, limits));
  await printPlan(cli, plan);

  const unplaced = movesVolumes ? unplacedAfterMoves(plan) : plan.unplaced;
  return unplaced.length === 0 ? exitCodes.done : exitCodes.unplaced;
}

export async function previewScale(cli: Cli, name: string, instances: number): Promise<number> {
  const { guid } = (await findLrp(cli, name)).desired;
  return await preview(cli, { kind: 'scale', guid, instances });
}

export async function previewDrain(
  cli: Cli,
  names: readonly string[],
  movesVolumes = false,
): Promise<number> {
  const known = (await allHosts(cli)).map(({ presence }) => presence.cellId);
  const cells = names.map((name) => nameAmong('host', name, known) as CellId);
  return await preview(cli, { kind: 'drain', cells }, movesVolumes);
}
