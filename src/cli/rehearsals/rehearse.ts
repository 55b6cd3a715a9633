/** Shows the plan for a rehearsal or drill, prompts for confirmation and watches the cluster run it. */

import type { RehearsalPlan } from '../../api/rehearsals/rehearsal-routes.ts';
import type { CallLimits } from '../../client/client.ts';
import type { Rehearsal } from '../../model/rehearsal.ts';
import { rehearsalLabel } from '../../wording/rehearsals/rehearsal-text.ts';
import type { ApplyRequest } from '../applications/apply.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { follow } from '../progress/follow.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { timeText } from '../session/local-times.ts';
import { confirm } from '../session/prompt.ts';
import { planLines, progressLines, reportLines } from './report.ts';

/** Allows time for the server to query registries and for cells to measure volumes. */
const deadlineMs = 180_000;

export interface RehearseFlags {
  readonly plan?: boolean;
  readonly detach?: boolean;
  readonly timeout?: number;
  readonly keep?: number | undefined;
  readonly pauseLimit?: number | undefined;
}

interface Calls {
  plan(limits: CallLimits): Promise<RehearsalPlan>;
  start(limits: CallLimits): Promise<Rehearsal>;
}

/** Rehearses a deployment request and returns the exit status. */
export function rehearseRequest(
  cli: Cli,
  name: string,
  request: ApplyRequest,
  flags: RehearseFlags,
): Promise<number> {
  const input = {
    params: { name },
    body: { ...request, keepMs: flags.keep, pauseLimitMs: flags.pauseLimit },
  };
  return rehearse(cli, flags, {
    plan: (limits) => cli.client.call('planRehearsal', input, limits),
    start: (limits) => cli.client.call('startRehearsal', input, limits),
  });
}

/** Plans and runs a rehearsal. Returns the exit status. */
export async function rehearse(cli: Cli, flags: RehearseFlags, calls: Calls): Promise<number> {
  const plan = await whileServerResponds(cli, 'Calculating volume sizes', ({ signal }) =>
    calls.plan({ signal, deadlineMs }),
  );
  const lines = planLines(plan);
  if (flags.plan === true) {
    if (isMachineOutput(cli)) await printData(cli, plan);
    else for (const line of lines) cli.print(line);
    return exitCodes.done;
  }
  for (const line of lines) cli.note(line);
  await confirm(cli, 'Begin?');
  const begun = await whileServerResponds(cli, 'Beginning', ({ signal }) =>
    calls.start({ signal, deadlineMs }),
  );
  if (flags.detach === true) {
    if (isMachineOutput(cli)) await printData(cli, begun);
    else cli.print(begun.name);
    cli.note(`Continuing in the background. To check progress: skep rehearsal show ${begun.name}`);
    return exitCodes.done;
  }
  const ended = await watch(cli, begun, flags.timeout);
  await printReport(cli, ended);
  return ended.result?.outcome === 'passed' ? exitCodes.done : exitCodes.failed;
}

/** Watches until the test copy is kept or removed. */
export function watch(cli: Cli, rehearsal: Rehearsal, timeoutMs?: number): Promise<Rehearsal> {
  const { name: id, application: name } = rehearsal;
  const linesOf = (now: Rehearsal): string[] => [
    ...progressLines(now),
    ...(now.phase === 'watching' ? ['Checking that all services stay healthy'] : []),
    ...(now.phase === 'removing' ? ['Removing the test copy'] : []),
  ];
  const told = new Set(linesOf(rehearsal));
  return follow(cli, {
    what: `the ${rehearsalLabel(rehearsal)}`,
    howToWatch: `skep rehearsal show ${id}`,
    afterInterrupt: `To cancel the test: skep rehearsal rm ${id}`,
    ...(timeoutMs !== undefined && { timeoutMs }),
    everyMs: 400,
    ask: () => cli.client.call('getRehearsal', { params: { name, id } }, { signal: cli.signal }),
    isDone: ({ phase }) => phase === 'kept' || phase === 'over',
    lines: linesOf,
    // Once there is a result, the report shows the final state instead.
    news: (now) => (now.result ? [] : linesOf(now).filter((line) => !told.has(line) && told.add(line))),
  });
}

export async function printReport(cli: Cli, rehearsal: Rehearsal): Promise<void> {
  const { name, phase, since, keepMs = 0, services } = rehearsal;
  if (isMachineOutput(cli)) await printData(cli, rehearsal);
  else if (cli.format === 'name') cli.print(name);
  else for (const line of reportLines(rehearsal)) cli.print(line);
  if (phase === 'over') cli.note('Removed the test copy. The live services and their data were not changed.');
  if (phase !== 'kept') return;
  const { guid = 'SERVICE' } =
    services.find(({ state, goal }) => state === 'done' && goal !== 'completed') ?? {};
  cli.note(
    `The test copy is kept until ${rehearsal.purpose === 'restore' ? 'you remove it' : timeText(cli, since + keepMs)}. Cluster operators can inspect it with:`,
  );
  for (const command of [`exec -it ${guid} sh`, `forward ${guid} PORT`, `logs --app ${name}`])
    cli.note(`  skep ${command}`);
  cli.note(
    `To remove the test copy now: skep ${rehearsal.purpose === 'restore' ? 'down' : 'rehearsal rm'} ${name}`,
  );
}
