/** Shows the plan of an application, asks, and applies it. `skep up` and `skep rollback` end here. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { RouteInput } from '../../api/endpoints.ts';
import { startsWithoutText } from '../../api/volumes/kept-data.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type Cli, isData, printData } from '../cli.ts';
import { painted } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { whileAnswering } from '../feeds.ts';
import { askPlan, confirm, confirmName } from '../prompt.ts';
import { refuseUnknownWaiver } from '../updates/snapshot-flag.ts';
import { skipsWatch, type UntilFlag } from '../updates/until-flag.ts';
import { applicationPlanLines, planQuestion, warningLines } from './application-prose.ts';
import { applicationIfAny } from './find.ts';
import { followApply, untilHealthy } from './follow.ts';
import { applyTimeoutMs } from './follow-flags.ts';
import { applicationInForce } from './in-force.ts';

export interface ApplyFlags extends UntilFlag {
  readonly plan?: boolean;
  readonly message?: string;
  readonly deleteData?: boolean;
  readonly takeOver?: boolean;
  readonly detach?: boolean;
  readonly timeout?: number;
}

/** The server asks registries, and stores each secret by itself. */
const applyDeadlineMs = 120_000;

export type ApplyRequest = NonNullable<RouteInput<'planApplication'>['body']>;

/** What the client does besides the server. */
export interface Besides {
  /** Adds it to the plan. */
  readonly amend: (plan: ApplicationPlan) => ApplicationPlan | Promise<ApplicationPlan>;
  /** Runs when the operator has agreed, before anything is applied. */
  readonly agreed: (plan: ApplicationPlan) => Promise<void>;
  /** `true`: that changes the application, so the server must compare it again. */
  readonly isReplanned?: boolean;
  /** What is applied then, if that allows more than the plan had. */
  readonly applied?: (plan: ApplicationPlan) => ApplyRequest;
  /** Printed after a plan that changes something. */
  readonly remarks?: readonly string[];
  /** Printed after the plan. */
  readonly lines?: readonly string[];
}

/** Returns the exit status. */
export async function planAndApply(
  cli: Cli,
  name: string,
  request: ApplyRequest,
  flags: ApplyFlags,
  besides?: Besides,
): Promise<number> {
  const params = { name };
  const waiting = {
    detach: flags.detach === true,
    timeout: flags.timeout ?? applyTimeoutMs,
    // A take-over must know the end, because it brings the old services back after a failure.
    skipsWatch: flags.takeOver !== true && skipsWatch(cli, flags),
  };
  const planned = (body: ApplyRequest) =>
    askPlan(cli, (limits) => cli.client.call('planApplication', { params, body }, limits));
  const first = await planned(request).catch((error: unknown) => refuseOlderServer(cli, error));
  const plan = (await besides?.amend(first)) ?? first;
  const lines = plan.hasChanges
    ? [
        ...applicationPlanLines(plan, cli.paint).map(painted),
        ...(besides?.remarks ?? []),
        ...(besides?.lines ?? []),
      ]
    : [
        `${name} runs this already: there is nothing to do.`,
        ...warningLines(plan, cli.paint).map(painted),
        ...(besides?.lines ?? []),
      ];
  if (flags.plan === true) {
    if (isData(cli)) await printData(cli, plan);
    else for (const line of lines) cli.print(line);
    return plan.hasChanges ? exitCodes.changes : exitCodes.done;
  }
  for (const line of lines) cli.note(line);
  // A take-over hands the ports over later.
  const inForce = async (): Promise<number> =>
    waiting.detach || flags.takeOver === true ? exitCodes.done : await applicationInForce(cli, plan);
  const unchanged = async (): Promise<number> => {
    const { apply } = (await applicationIfAny(cli, name)) ?? {};
    // The cluster still watches the last change, which may fail yet.
    if (apply && apply.endedAt === undefined)
      return await followApply(cli, name, apply.id, { ...waiting, inForce });
    const code = await untilHealthy(cli, name, waiting, touchedBy(request));
    return code === exitCodes.done ? await inForce() : code;
  };
  if (!plan.hasChanges) return await unchanged();
  await askAboutPlan(cli, plan, flags);
  await besides?.agreed(plan);
  const applied = besides?.applied?.(plan) ?? request;
  const { basis } = besides?.isReplanned === true ? await planned(applied) : plan;
  const body = { ...applied, basis, message: flags.message };
  const { id } = await whileAnswering(cli, `Storing ${name}`, ({ signal }) =>
    cli.client.call('applyApplication', { params, body }, { signal, deadlineMs: applyDeadlineMs }),
  );
  const reloading = plan.services.flatMap((one) => (one.reloads === undefined ? [] : one.name));
  return await (id === undefined
    ? unchanged()
    : followApply(cli, name, id, { ...waiting, inForce, reloading }));
}

/** The services that the apply does not leave alone. `only` has all that the named ones depend on. */
const touchedBy = ({ spec, only }: ApplyRequest) => only ?? spec?.services.map(({ name }) => name);

async function refuseOlderServer({ client, signal }: Cli, error: unknown): Promise<never> {
  refuseUnknownWaiver(error);
  if (error instanceof SkepError && (error.field === 'only' || error.field === 'keep'))
    throw new SkepError(
      'Unavailable',
      'the server has an older release, which cannot leave services as they are',
      {
        hint: 'upgrade it: skep upgrade. Until then, name no service, and give the --profile of each one that runs',
      },
    );
  if (!(error instanceof SkepError) || error.code !== 'ResourceNotFound') throw error;
  await client.call('listApplications', {}, { signal }).catch((cause: unknown) => {
    if (!(cause instanceof SkepError) || cause.code !== 'ResourceNotFound') return;
    throw new SkepError('Unavailable', 'the server has an older release, which does not know applications', {
      hint: 'upgrade it: skep upgrade',
    });
  });
  throw error;
}

export async function askAboutPlan(
  cli: Cli,
  plan: ApplicationPlan,
  { deleteData }: ApplyFlags,
): Promise<void> {
  const losing = plan.services.filter(({ deletes }) => deletes.length > 0);
  const missing = plan.services.flatMap(({ name, startsWithout }) =>
    startsWithout ? startsWithoutText(name, startsWithout) : [],
  );
  if (losing.length + missing.length === 0 || deleteData === true)
    return await confirm(cli, planQuestion(plan));
  for (const text of missing) cli.warn(text);
  for (const { name, deletes } of losing)
    cli.warn(
      `This deletes the data of ${name} in ${deletes.join(', ')}: its image keeps data there, and no volume is mounted.`,
    );
  await confirmName(cli, plan.name, { flag: '--delete-data' });
}
