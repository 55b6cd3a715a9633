/** Shows a deployment's plan, asks for confirmation, and deploys. Shared by `skep up` and `skep rollback`. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { RouteInput } from '../../api/endpoints.ts';
import { obstacleLines } from '../../api/failover/verdict.ts';
import { startsWithoutText } from '../../api/volumes/kept-data.ts';
import { SkepError } from '../../base/core/errors.ts';
import { keptDays } from '../../model/image-data.ts';
import { refuseUncheckedData } from '../../wording/volumes/unchecked-data.ts';
import { painted } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { skipsWatch, type UntilFlag } from '../progress/until-flag.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { askPlan, confirm, confirmName } from '../session/prompt.ts';
import { applicationPlanLines, planQuestion, warningLines } from './application-prose.ts';
import { followApply, untilHealthy } from './follow.ts';
import { applyTimeoutMs } from './follow-flags.ts';
import { applicationInForce } from './in-force.ts';

export interface ApplyFlags extends UntilFlag {
  readonly plan?: boolean;
  readonly message?: string;
  readonly deleteData?: boolean;
  readonly takeOver?: boolean;
  readonly alone?: boolean;
  readonly detach?: boolean;
  readonly timeout?: number;
}

/** Long, because the server queries registries and writes each secret separately. */
const applyDeadlineMs = 120_000;

export type ApplyRequest = NonNullable<RouteInput<'planApplication'>['body']>;

/** Lets a command add client-side work to a deployment, such as filling volumes. */
export interface DeployHooks {
  /** Adds that work to the server's plan. */
  readonly amend: (plan: ApplicationPlan) => ApplicationPlan | Promise<ApplicationPlan>;
  /** Runs after the user confirms, before the deployment starts. */
  readonly onConfirmed: (plan: ApplicationPlan) => Promise<void>;
  /** Set this if `onConfirmed` changes the application, which invalidates the plan. */
  readonly isReplanned?: boolean;
  /** The request to deploy, if it differs from the one that was planned. */
  readonly applied?: (plan: ApplicationPlan) => ApplyRequest;
  /** Printed after a plan that has changes. */
  readonly remarks?: readonly string[];
  /** Printed after every plan. */
  readonly lines?: readonly string[];
}

/** Returns the exit status. */
export async function planAndApply(
  cli: Cli,
  name: string,
  request: ApplyRequest,
  flags: ApplyFlags,
  hooks?: DeployHooks,
): Promise<number> {
  const options = waitOptions(cli, flags);
  const serverPlan = await fetchPlan(cli, name, request);
  const plan = (await hooks?.amend(serverPlan)) ?? serverPlan;

  const lines = formatPlan(cli, plan, hooks);
  if (flags.plan === true) {
    if (isMachineOutput(cli)) await printData(cli, plan);
    else for (const line of lines) cli.print(line);
    return plan.hasChanges ? exitCodes.changes : exitCodes.done;
  }
  for (const line of lines) cli.note(line);

  // Success includes working ports and routes, except with --take-over, which switches them later.
  const inForce = async (): Promise<number> =>
    options.detach || flags.takeOver === true ? exitCodes.done : await applicationInForce(cli, plan);
  const wait = { ...options, inForce };
  const code = plan.hasChanges
    ? await applyPlan(cli, { plan, request, flags, hooks }, wait)
    : await waitForCurrentRevision(cli, name, request, wait);

  if (code === exitCodes.done) await warnIfUnprotected(cli, plan, options.detach);
  return code;
}

/** The plan has scrolled away by now, and a successful deployment must not imply that failover works. */
async function warnIfUnprotected(cli: Cli, plan: ApplicationPlan, isDetached: boolean): Promise<void> {
  if (plan.failover?.isRequested !== true) return;

  const current = isDetached ? undefined : await applicationIfAny(cli, plan.name).catch(() => undefined);
  const verdict = current?.failover ?? plan.failover;
  if (verdict.state === 'pending')
    cli.note(
      `${plan.name} is not protected until Skep has synced and checked it. To check: skep apps ${plan.name}`,
    );
  if (verdict.state === 'unprotected')
    for (const line of [`Warning: ${verdict.summary}`, ...obstacleLines(verdict)]) cli.warn(line);
}

interface Deployment {
  readonly plan: ApplicationPlan;
  readonly request: ApplyRequest;
  readonly flags: ApplyFlags;
  readonly hooks: DeployHooks | undefined;
}

async function applyPlan(
  cli: Cli,
  { plan, request, flags, hooks }: Deployment,
  wait: Parameters<typeof waitForCurrentRevision>[3],
): Promise<number> {
  const { name } = plan;
  refuseOldVersion(plan, flags);
  await askAboutPlan(cli, plan, flags);
  await hooks?.onConfirmed(plan);

  // The server rejects the deployment if the cluster no longer matches the plan's `basis`.
  const finalRequest = hooks?.applied?.(plan) ?? request;
  const { basis } = hooks?.isReplanned === true ? await fetchPlan(cli, name, finalRequest) : plan;
  const body = { ...finalRequest, basis, message: flags.message };
  const { id } = await whileServerResponds(cli, `Submitting ${name}`, ({ signal }) =>
    cli.client.call('applyApplication', { params: { name }, body }, { signal, deadlineMs: applyDeadlineMs }),
  );
  if (id === undefined) return await waitForCurrentRevision(cli, name, request, wait);

  const reloading = plan.services.flatMap((service) => (service.reloads === undefined ? [] : service.name));
  return await followApply(cli, name, id, { ...wait, reloading });
}

const busyRetries = 30;
const busyPauseMs = 1_000;

/** A server computes one plan at a time, so concurrent deployments take turns. */
export async function fetchPlan(cli: Cli, name: string, body: ApplyRequest): Promise<ApplicationPlan> {
  for (let retries = 0; ; retries++) {
    try {
      return await askPlan(cli, (limits) =>
        cli.client.call('planApplication', { params: { name }, body }, limits),
      );
    } catch (error) {
      if (!(error instanceof SkepError) || error.code !== 'Busy' || retries === busyRetries) throw error;
      await cli.io.clock.sleep(busyPauseMs, cli.signal);
    }
  }
}

function formatPlan(
  { paint }: Cli,
  plan: ApplicationPlan,
  { remarks = [], lines = [] }: Partial<DeployHooks> = {},
) {
  if (plan.hasChanges) return [...applicationPlanLines(plan, paint).map(painted), ...remarks, ...lines];
  return [`${plan.name} is up to date.`, ...warningLines(plan, paint).map(painted), ...lines];
}

export const waitOptions = (cli: Cli, flags: ApplyFlags) => ({
  detach: flags.detach === true,
  timeout: flags.timeout ?? applyTimeoutMs,
  // --take-over waits out the monitoring period, because it restarts the old services after a failure.
  skipsWatch: flags.takeOver !== true && skipsWatch(cli, flags),
});

/** Even with nothing to change, the command only succeeds if the application is healthy. */
export async function waitForCurrentRevision(
  cli: Cli,
  name: string,
  request: ApplyRequest,
  wait: ReturnType<typeof waitOptions> & { inForce(): Promise<number> },
): Promise<number> {
  // The previous deployment can still fail while it is being monitored.
  const { apply } = (await applicationIfAny(cli, name)) ?? {};
  if (apply && apply.endedAt === undefined) return await followApply(cli, name, apply.id, wait);

  const code = await untilHealthy(cli, name, wait, touchedBy(request));
  return code === exitCodes.done ? await wait.inForce() : code;
}

/** The services being deployed. `only` already includes their dependencies. */
const touchedBy = ({ spec, only }: ApplyRequest) => only ?? spec?.services.map(({ name }) => name);

/** `--yes` alone must not start an old version on data that a failed update has changed. `--data` rolls that back too. */
export function refuseOldVersion(
  { services }: ApplicationPlan,
  { deleteData, data }: ApplyFlags & { readonly data?: boolean },
): void {
  const service = services.find(({ changedData }) => changedData !== undefined);
  if (service === undefined || deleteData === true || data === true) return;
  throw new SkepError(
    'InvalidStateTransition',
    `this would start the old version of ${service.name}, although ${service.changedData}`,
    {
      hint: `'skep status' lists the ways back. To start it on the current data anyway: skep cancel ${service.guid}`,
    },
  );
}

export async function askAboutPlan(
  cli: Cli,
  plan: ApplicationPlan,
  { deleteData }: ApplyFlags,
  question?: string,
): Promise<void> {
  if (deleteData !== true) refuseUncheckedData(plan.services);
  const losing = plan.services.filter(({ deletes }) => deletes.length > 0);
  const missing = plan.services.flatMap(({ name, startsWithout }) =>
    startsWithout ? startsWithoutText(name, startsWithout) : [],
  );
  if (losing.length + missing.length === 0 || deleteData === true)
    return await confirm(cli, question ?? planQuestion(plan));
  for (const text of missing) cli.warn(text);
  for (const { name, deletes } of losing)
    cli.warn(
      `${name} will start without its data in ${deletes.join(', ')}, which is in an anonymous volume. The host retains the old data for up to ${keptDays} days. To list it: skep volume kept`,
    );
  await confirmName(cli, plan.name, { flag: '--delete-data' });
}
