/** Shows the plan for a pending commit and prompts for approval. */
import type { FollowView } from '../../api/gitops/follow-shapes.ts';
import { commitText } from '../../wording/gitops/follow-text.ts';
import { applicationPlanLines } from '../applications/application-prose.ts';
import { type ApplyFlags, askAboutPlan } from '../applications/apply.ts';
import { painted } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { mayAsk } from '../session/prompt.ts';
import { findFollow, reportResult, untilSettled, type WatchFlags, waitForResult } from './status.ts';

/** Long enough for the server to fetch the commit first. */
const planDeadlineMs = 15 * 60_000;

async function fetchPlan(cli: Cli, { name, head }: FollowView) {
  const { commit, plan, details } = await whileServerResponds(cli, `Planning ${name}`, ({ signal }) =>
    cli.client.call('planFollow', { params: { name } }, { signal, deadlineMs: planDeadlineMs }),
  );
  const isSeen = head?.commit === commit;
  const more = isSeen ? head.details.filter((line) => !plan.warnings.includes(line)) : [];
  for (const line of new Set([...details, ...more])) cli.warn(line);
  if (isSeen) cli.note(`Commit ${commitText(head)} is awaiting approval: ${head.text}.`);
  return { commit, plan, lines: applicationPlanLines(plan, cli.paint).map(painted) };
}

async function agree(
  cli: Cli,
  { commit, plan }: Awaited<ReturnType<typeof fetchPlan>>,
  flags: ApplyFlags,
): Promise<number> {
  await askAboutPlan(cli, plan, flags);
  const input = { params: { name: plan.name }, body: { commit, basis: plan.basis } };
  return await untilSettled(cli, (await cli.client.call('approveFollow', input, cli)).follow, flags);
}

export async function approve(cli: Cli, name: string, flags: ApplyFlags): Promise<number> {
  const planned = await fetchPlan(cli, await findFollow(cli, name));
  const { plan, lines } = planned;
  if (flags.plan === true) {
    if (isMachineOutput(cli)) await printData(cli, plan);
    else for (const line of lines) cli.print(line);
    return plan.hasChanges ? exitCodes.changes : exitCodes.done;
  }
  for (const line of lines) cli.note(line);
  return await agree(cli, planned, flags);
}

/**
 * Used by `skep app follow`. Its `--yes` is given before the user sees the plan, so it approves only a harmless commit.
 */
export async function settleFirstCommit(cli: Cli, begun: FollowView, flags: WatchFlags): Promise<number> {
  if (flags.detach === true) return await untilSettled(cli, begun, flags);
  const view = await waitForResult(cli, begun.name, flags);
  const { head, paused, failure } = view;
  if (head?.state !== 'waiting' || (paused ?? failure) !== undefined) return await reportResult(cli, view);
  const planned = await fetchPlan(cli, view);
  for (const line of planned.lines) cli.note(line);
  const isHarmless = head.isHarmless === true && head.commit === planned.commit;
  if (cli.flags.yes === true ? isHarmless : mayAsk(cli)) return await agree(cli, planned, flags);
  return await reportResult(cli, view, []);
}
