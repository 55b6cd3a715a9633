/**
 * Finishes `skep host add --restore --drill`: saves a separate context, prints the report and offers to wipe the hosts.
 */

import { exitCodes } from '../../core/exit-codes.ts';
import { type Cli, isMachineOutput, printData } from '../../session/cli.ts';
import type { Remote } from '../../ssh/ssh.ts';
import type { HostPlan } from '../core/plan.ts';
import { patiently } from '../install.ts';
import { statusOf, type Visits } from '../members.ts';
import { saveAndTestContext, saveContext } from '../save-context.ts';
import { drillFaultLines, drillReportLines } from './core/drill-prose.ts';
import type { Outcome } from './core/prose.ts';
import { type Prepared, planData } from './prepare.ts';
import { offerWipe } from './wipe.ts';

/** Returns the context's name. Does not switch to it, so later commands still target the live cluster. */
export async function saveDrillContext(
  cli: Cli,
  server: Remote,
  hosts: readonly HostPlan[],
  name: string | undefined,
): Promise<string> {
  const status = await patiently(cli, cli.note, () => statusOf(server));
  const saved = await patiently(cli, cli.note, () => saveContext(cli, server, status, name, hosts));
  const why = await saveAndTestContext(cli, saved, server, status);
  if (why !== undefined) cli.warn(`skep: cannot connect to context ${saved.name} from this machine: ${why}`);
  return saved.name;
}

interface Drilled extends Pick<Outcome, 'view' | 'failures'> {
  readonly tookMs: number | undefined;
  readonly context: string;
}

/** Returns the exit status. */
export async function endDrill(
  cli: Cli,
  visits: Visits,
  prepared: Prepared,
  drilled: Drilled,
): Promise<number> {
  const {
    backup: { saved },
    plan,
    found,
  } = prepared;
  const { tookMs, context } = drilled;
  const faults = drillFaultLines(saved, plan, drilled, context);
  const isWhole = faults.length === 0;
  if (isMachineOutput(cli))
    await printData(cli, { ...planData(prepared), isWhole, left: faults, tookMs, context });
  else for (const line of drillReportLines(saved, { ...drilled, faults })) cli.print(line);
  const code = await offerWipe(
    cli,
    visits,
    found.plan.hosts.map(({ destination }) => destination),
  );
  return isWhole ? code : exitCodes.partial;
}
