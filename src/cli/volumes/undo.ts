/** `skep rollback --data`: rolls back an LRP's definition together with its volume data. */

import type { UndoPlan } from '../../api/volumes/undo-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { defaults } from '../../model/defaults.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { volumeText } from '../../model/volume-use.ts';
import { undoLines } from '../../wording/volumes/undo-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { findLrp } from '../names/lookup.ts';
import { awaitEveryCell } from '../progress/await-every-cell.ts';
import { awaitLrp } from '../progress/await-lrp.ts';
import type { PolicyFlags } from '../progress/policy-flags.ts';
import { checkRequest } from '../session/check-request.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import { followJob } from './follow-job.ts';

/** These flags do not apply, since all instances stop at once. */
const unfit = ['message', 'maxParallel', 'healthyFor', 'watchFor', 'deleteData'] as const;

/** Rolls back a service together with its volumes. Returns the exit status. */
export async function rollBackWithData(
  cli: Cli,
  guid: ProcessGuid,
  to: number | undefined,
  flags: PolicyFlags,
): Promise<number> {
  const extra = unfit
    .find((name) => flags[name] !== undefined)
    ?.replace(/[A-Z]/, (big) => `-${big.toLowerCase()}`);
  if (extra !== undefined)
    throw new SkepError('InvalidRequest', `--${extra} cannot be used with --data`, {
      hint: `remove --${extra}`,
    });

  const query = to === undefined ? {} : { to };
  const plan = await cli.client.call('planUndo', { params: { guid }, query }, { signal: cli.signal });
  const lines = undoLines(plan, cli.io.clock.now());
  if (flags.plan === true) {
    const snapshots = plan.volumes.flatMap(({ snapshot }) => snapshot?.id ?? []);
    await checkRequest(cli, 'startUndo', {
      params: { guid },
      body: { from: plan.from, to: plan.to, snapshots },
    });
    if (isMachineOutput(cli)) await printData(cli, plan);
    else for (const line of lines) cli.print(line);
    return exitCodes.done;
  }

  for (const line of lines) cli.warn(line);
  await confirm(cli, `Roll back ${guid} and its data?`);
  await carryOutUndo(cli, plan, flags.detach === true);
  if (flags.detach === true) return exitCodes.done;

  const { desired } = await findLrp(cli, guid);
  const waiting = {
    desired,
    timeoutMs: flags.timeout ?? defaults.updateTimeoutMs,
    takeBack: `skep stop ${guid}`,
  };
  if (desired.everyCell === true) return await awaitEveryCell(cli, waiting);
  return await awaitLrp(cli, { guid, wanted: desired.instances, ...waiting });
}

/** Resolves once the definition and data are rolled back. The instances start afterwards. */
export async function carryOutUndo(
  cli: Cli,
  { guid, from, to, volumes }: UndoPlan,
  isDetached = false,
): Promise<void> {
  const snapshots = volumes.flatMap(({ snapshot }) => snapshot?.id ?? []);
  const request = { params: { guid }, body: { from, to, snapshots } };
  const { job } = await cli.client.call('startUndo', request, { signal: cli.signal });
  const { domain = '', name = '' } = volumes.find(({ snapshot }) => snapshot !== undefined) ?? {};
  const show = `skep volume show ${volumeText({ domain, name })}`;
  if (isDetached) return cli.note(`The rollback continues in the background. To check progress: ${show}`);
  const { outcome, text } = await followJob(cli, { domain, name }, job);
  if (outcome === 'done') return cli.note(`${text}: ${show}`);
  throw new SkepError('InvalidStateTransition', `${guid} and its data were not rolled back: ${text}`);
}
