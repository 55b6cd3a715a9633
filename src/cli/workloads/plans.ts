/** `--plan` of `skep stop`, `start`, `restart` and `rm`: one plan for each LRP. */

import type { Plan } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type DesiredLrp, indexesText, isWanted } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { listInstances } from '../names/lookup.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { askPlan, printPlan } from '../session/prompt.ts';

export interface PlanFlag {
  readonly plan?: boolean;
}

export type LrpPlan = Plan & { readonly guid: ProcessGuid };

export interface Count {
  readonly instances?: number;
  readonly everyCell?: boolean;
}

/** The server simulates the new instance count on a copy of its state. */
export async function planCount(cli: Cli, guid: ProcessGuid, count: Count): Promise<LrpPlan> {
  const { instances = 0, everyCell } = count;
  const body =
    everyCell === undefined
      ? ({ kind: 'scale', guid, instances } as const)
      : ({ kind: 'update', guid, ...count } as const);
  return { guid, ...(await askPlan(cli, (limits) => cli.client.call('plan', { body }, limits))) };
}

/** Lists the instances that would stop, optionally limited to `indexes`. */
export async function planEnd(
  cli: Cli,
  guid: ProcessGuid,
  summary: string,
  indexes?: readonly number[],
): Promise<LrpPlan> {
  const stops = (await listInstances(cli, guid))
    .filter(({ index, cellId }) => cellId !== undefined && (indexes?.includes(index) ?? true))
    .map(({ index, cellId }) => ({ guid, index, from: cellId }));
  return { guid, summary, moves: [], stops, unplaced: [], tasks: 0 };
}

/** The exit status indicates whether every instance could be scheduled. */
export async function printPlans<T>(
  cli: Cli,
  items: readonly T[],
  planOf: (item: T) => Promise<LrpPlan | undefined>,
): Promise<number> {
  const plans: LrpPlan[] = [];
  for (const item of items) plans.push(...[(await planOf(item)) ?? []].flat());
  if (isMachineOutput(cli)) await printData(cli, plans);
  for (const [at, plan] of isMachineOutput(cli) ? [] : plans.entries()) {
    if (at > 0 && cli.format !== 'name') cli.print('');
    await printPlan(cli, plan);
  }
  if (plans.filter(({ moves }) => moves.length > 0).length > 1)
    cli.note(
      'These plans consider each service separately. Deployed together, the services may need more capacity or be scheduled on different hosts.',
    );
  return plans.every(({ unplaced }) => unplaced.length === 0) ? exitCodes.done : exitCodes.unplaced;
}

export function requireIndex(desired: DesiredLrp, index: number | undefined): void {
  if (index === undefined || isWanted(desired, index)) return;
  const message = `service "${desired.guid}" has no instance ${index}; valid indexes: ${indexesText(desired)}`;
  const hint = `to list its instances: skep ps ${desired.guid}`;
  throw new SkepError('ResourceNotFound', message, { field: 'index', hint });
}
