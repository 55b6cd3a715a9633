/** Reboots one host and waits until it and its services are healthy again. */

import type { RebootPlan } from '../../api/hosts/upkeep-routes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { volumeIdOf } from '../../model/volume-use.ts';
import { moveApplication } from '../applications/move.ts';
import { exitCodes } from '../core/exit-codes.ts';
import type { Cli } from '../session/cli.ts';
import { moveVolume } from '../volumes/move.ts';
import { possibleMoves } from './core/reboot-plan.ts';
import { serverLacks, untilNothingLeft } from './wait.ts';

const drainLimitMs = 60 * 60_000;
/** How long to wait for a host to return. A large server can take minutes before its kernel starts. */
const returnLimitMs = 15 * 60_000;
const settleLimitMs = 5 * 60_000;
const undrainDeadlineMs = 10_000;

export async function moveVolumesOff(cli: Cli, plan: RebootPlan): Promise<void> {
  // Reserve stdout for the reboot's own output.
  const quiet: Cli = { ...cli, format: 'table', print: cli.note };

  for (const { application, volumes, to } of possibleMoves(plan)) {
    const [volume = ''] = volumes;
    const status =
      application === undefined
        ? await moveVolume(quiet, volumeIdOf(volume), to)
        : await moveApplication(quiet, application, { cell: to, from: plan.host });
    if (status !== exitCodes.done)
      throw new SkepError(
        'Unavailable',
        `${plan.host} was not rebooted, because the move of ${application ?? volume} failed`,
        {
          hint: `check the volume with 'skep volume show ${volume}', then try again`,
        },
      );
  }
}

/** Drains the host and returns once its agent accepts the reboot request. */
export async function orderReboot(
  cli: Cli,
  { host, hostBoot = '' }: RebootPlan,
  anyway: boolean,
): Promise<void> {
  const { client, signal } = cli;
  const step = async (name: 'begin' | 'continue' | 'reboot') => {
    const input = { params: { id: host }, body: { step: name, hostBoot, anyway } };
    return (await client.call('rebootHost', input, { signal, deadlineMs: 60_000 })).waitsFor;
  };
  const again = `skep host reboot ${host}`;
  let mayGoDown = false;
  let hasBegun = false;
  try {
    cli.note(`${host}: draining`);
    const hint = `check 'skep status'. To wait longer: ${again} --timeout 3h`;
    await untilNothingLeft(
      cli,
      { host, late: 'is not ready to reboot', limitMs: drainLimitMs, hint },
      async () => {
        const waits = mayGoDown ? [] : await step(hasBegun ? 'continue' : 'begin');
        hasBegun = true;
        if (waits.length > 0) return waits;
        mayGoDown = true;
        const left = await step('reboot');
        mayGoDown = left.length === 0;
        return left;
      },
    );
  } catch (error) {
    const isRefused = error instanceof SkepError && error.code === 'InvalidStateTransition';
    if (mayGoDown && !isRefused) tellDrained(cli, host);
    else if (hasBegun || !isRefused) await takeBack(cli, host, isRefused);
    throw error;
  }
  cli.note(`${host}: rebooting`);
}

/** @param unready LRPs that were not ready before the reboot and are not waited for */
export async function awaitReturn(
  cli: Cli,
  host: CellId,
  hostBoot: string,
  unready: ReadonlySet<string>,
): Promise<void> {
  const health = () => cli.client.call('getHostHealth', { params: { id: host } }, { signal: cli.signal });
  const hint = "check the host's console, or log in to the host and run: systemctl status skep";
  await untilNothingLeft(
    cli,
    { host, late: 'has not come back online', limitMs: returnLimitMs, hint },
    async () => {
      const now = await health();
      if (!now.isPresent) return ['it is offline'];
      return now.hostBoot === hostBoot ? ['the host has not shut down yet'] : [];
    },
  ).catch((error: unknown) => {
    tellDrained(cli, host);
    throw error;
  });
  const wait = {
    host,
    late: 'is back online but still unhealthy',
    limitMs: settleLimitMs,
    hint: "for details, run 'skep status' and 'skep doctor'",
  };
  let wasWell = false;
  await untilNothingLeft(cli, wait, async () => {
    const now = await health();
    const missed = now.unready.filter(({ guid }) => !unready.has(guid)).map(({ reason }) => reason);
    const lacks = now.lacks.length > 0 ? now.lacks : [...missed, ...(await serverLacks(cli))];
    // Require two healthy polls, since the brain needs a moment to assign the host its instances.
    const isFirst = !wasWell;
    wasWell = lacks.length === 0;
    return wasWell && isFirst ? ['it is back online'] : lacks;
  });
}

function tellDrained(cli: Cli, host: CellId): void {
  cli.warn(
    `A reboot of ${host} was requested. The host returns to service automatically once it is back online. If it does not reboot, cancel the drain: skep host undrain ${host}`,
  );
}

/** Cancels the reboot's drain, but not an operator's. Uses its own signal because it also runs after Ctrl-C. */
async function takeBack(cli: Cli, host: CellId, isRefused: boolean): Promise<void> {
  const { client, warn } = cli;
  const limits = { signal: new AbortController().signal, deadlineMs: undrainDeadlineMs };
  const params = { id: host };
  try {
    const upkeep = (await client.call('getDrain', { params }, limits)).spec?.drain?.upkeep;
    if (upkeep?.kind !== 'reboot') return;
    if (upkeep.orderedAt !== undefined && !isRefused) return tellDrained(cli, host);
    await client.call('undrainCell', { params }, limits);
    warn(`${host} was not rebooted and is back in service.`);
  } catch (error) {
    warn(`${host} may still be drained (${messageOf(error)}).`);
    warn(`To continue: skep host reboot ${host}. To cancel the drain: skep host undrain ${host}`);
  }
}
