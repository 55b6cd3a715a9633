/** Prints what `skep host add` will do on each host. */
import { type Cli, isMachineOutput } from '../session/cli.ts';
import { isNew } from './core/plan.ts';
import { planLines } from './core/plan-prose.ts';
import { networkLines } from './core/ports-prose.ts';
import { allowsReboot } from './set-up.ts';
import type { Survey } from './survey.ts';

/** @param title replaces the first line, which names the cluster */
export function showPlan(cli: Cli, { plan, cluster, network, program, etcds }: Survey, title?: string): void {
  const lines = planLines(plan, {
    cluster:
      cluster === undefined
        ? undefined
        : cli.context?.context.clusterId === cluster.id
          ? cli.context.name
          : cluster.id,
    version: program?.version ?? '',
    etcds,
    hostCount: cluster?.hosts.length ?? 0,
    pinned: cluster?.server.facts.pinned,
    isKeyKept: cluster === undefined || cluster.key !== undefined,
    allowsReboot: plan.hosts.some(isNew) && allowsReboot(program),
  });
  for (const line of [...(title === undefined ? lines : lines.with(0, title)), ...networkLines(network)])
    (isMachineOutput(cli) ? cli.note : cli.print)(line);
}
