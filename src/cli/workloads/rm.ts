/**
 * `skep rm`: removes LRPs and all their instances. After a restore, it also stops containers missing from the restored
 * state ("strays").
 */

import type { LrpView } from '../../api/endpoints.ts';
import { leavesText } from '../../api/volumes/kept-data.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { plural, someOf } from '../../base/core/text.ts';
import { watchRows } from '../../client/retry.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { exitCodeOf, exitCodes } from '../core/exit-codes.ts';
import { findLrp, requireWholeName, type StrayContainer, strayLocations, straysOf } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { type WaitFlags, withGlobals, withWaitFlags } from '../parsing/flags.ts';
import { follow, pollEvery, whenChanged } from '../progress/follow.ts';
import { tellLostLogins } from '../routes/of-login.ts';
import { checkRequest } from '../session/check-request.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { tellImageData } from '../volumes/image-data.ts';
import { type PlanFlag, planEnd, printPlans } from './plans.ts';

const lookEveryMs = 1_000;

/** Cells that have not connected since a restore, so their containers are unknown. */
async function unheardCells({ client, signal }: Cli): Promise<readonly string[]> {
  const { lost = [] } = await client.call('listCells', { query: { limit: 1 } }, { signal });
  return lost.flatMap(({ cellId, isUnheard }) => (isUnheard === true ? [cellId] : []));
}

const manual = `
The command asks for confirmation, or requires --yes when there is no terminal, and waits
for the instances to stop. Volumes are kept. Removal cannot be undone; to keep the service's
configuration, use 'skep stop NAME' instead.

After a restore, this also stops any of the service's containers that are missing from the
restored state.

Examples:
  $ skep rm hello
  $ skep rm hello worker --yes`;

export function rmCommand(host: CliProcess): Command {
  const command = new Command('rm')
    .description('Removes services and all their instances.')
    .argument('<name...>', 'service name');
  withWaitFlags(command);
  command
    .details(manual)
    .plannable()
    .action((names: string[], flags: WaitFlags & PlanFlag) =>
      runCli(host, command, (cli) => remove(cli, names, flags)),
    );
  return withGlobals(command);
}

/** A resolved removal target. `isKnown` is false if only stray containers exist and the LRP does not. */
interface Doomed {
  readonly guid: ProcessGuid;
  readonly instances: number;
  readonly isKnown: boolean;
}

/** Resolves all names before removing anything. */
async function remove(cli: Cli, names: readonly string[], flags: WaitFlags & PlanFlag): Promise<number> {
  const all: Doomed[] = [];
  for (const name of new Set(names)) all.push(await find(cli, name));
  const instances = all.reduce((sum, one) => sum + one.instances, 0);
  const guids = all.map(({ guid }) => guid);
  for (const guid of guids) await tellImageData(cli, { guid }, { container: leavesText });
  await tellLostLogins(cli, guids);
  if (flags.plan === true)
    for (const guid of guids) await checkRequest(cli, 'removeLrp', { params: { guid } });
  if (flags.plan === true)
    return await printPlans(cli, all, ({ guid, instances: count }) =>
      planEnd(
        cli,
        guid,
        `${guid} and its ${plural(count, 'instance')} would be removed. Its volumes and routes would be kept.`,
      ),
    );
  await confirm(cli, `Remove ${guids.join(', ')} (${plural(instances, 'instance')})?`);
  const codes = await Promise.all(all.map((one) => removeOne(cli, one, flags)));
  const removed = guids.filter((_, at) => codes[at] === exitCodes.done);
  if (isMachineOutput(cli))
    await printData(
      cli,
      removed.map((guid) => ({ guid })),
    );
  const failed = codes.filter((code) => code !== exitCodes.done);
  if (failed.length === 0) return exitCodes.done;
  return failed.length === codes.length ? (failed[0] ?? exitCodes.failed) : exitCodes.partial;
}

/** Falls back to stray containers, whose LRP may be missing after a restore. */
async function find(cli: Cli, name: string): Promise<Doomed> {
  try {
    const { desired } = await findLrp(cli, name);
    requireWholeName(name, desired.guid);
    return { guid: desired.guid, instances: desired.instances, isKnown: true };
  } catch (error) {
    const strays = error instanceof SkepError ? await straysOf(cli, name) : [];
    if (strays.length === 0) throw error;
    return { guid: name as ProcessGuid, instances: strays.length, isKnown: false };
  }
}

async function removeOne(cli: Cli, doomed: Doomed, flags: WaitFlags): Promise<number> {
  const { guid } = doomed;
  try {
    const { routes = [], volumes = [] } = await cli.client.call(
      'removeLrp',
      { params: { guid } },
      { signal: cli.signal },
    );
    for (const route of routes)
      cli.warn(
        `Route ${route} was kept, so a new service named ${guid} would receive its traffic. To change or remove the route, see: skep route --help`,
      );
    if (volumes.length > 0) cli.note(volumesStay(volumes));
    if (flags.detach === true) cli.note(`${guid} is being removed.`);
    else await untilGone(cli, doomed, flags.timeout);
    return exitCodes.done;
  } catch (error) {
    if (cli.signal.aborted) throw error;
    cli.warn(`skep: ${guid}: ${messageOf(error)}`);
    if (!(error instanceof SkepError)) return exitCodes.failed;
    if (error.hint !== undefined) cli.warn(`  hint: ${error.hint}`);
    return exitCodeOf(error.code);
  }
}

function volumesStay(volumes: readonly string[]): string {
  const names = someOf(volumes, 5);
  return volumes.length === 1
    ? `Volume ${names} was kept. To delete its data: skep volume rm ${names}`
    : `Volumes ${names} were kept. To delete their data: skep volume rm VOLUME…`;
}

/** Waits for the record to be deleted, then for strays on connected cells to stop. */
async function untilGone(cli: Cli, { guid, isKnown }: Doomed, timeoutMs: number): Promise<void> {
  const ending = (strays: readonly StrayContainer[]) => strays.filter(({ isAway }) => isAway !== true);
  const left = await follow<readonly StrayContainer[] | undefined>(cli, {
    what: 'the removal',
    howToWatch: `skep why ${guid}`,
    timeoutMs,
    async *answers(retry) {
      for await (const rows of isKnown ? watchRows<LrpView>(retry, { kind: 'lrps', guid }) : []) {
        if (rows.size === 0) break;
        yield undefined;
      }
      yield* pollEvery(retry, lookEveryMs, () => straysOf(cli, guid));
    },
    isDone: (strays) => strays !== undefined && ending(strays).length === 0,
    news: whenChanged((strays) => {
      if (strays === undefined) return `${guid} is stopping; waiting for its instances to exit.`;
      const open = ending(strays);
      if (open.length === 0) return '';
      return `${guid}: waiting for ${plural(open.length, 'older container')} to stop: ${strayLocations(open)}.`;
    }),
  });
  await tellRemoved(cli, guid, left ?? []);
}

async function tellRemoved(
  cli: Cli,
  guid: string,
  left: Awaited<ReturnType<typeof straysOf>>,
): Promise<void> {
  cli.note(`${guid} has been removed.`);
  const unheard = await unheardCells(cli);
  if (unheard.length > 0) {
    const cells = unheard.join(', ');
    cli.warn(
      `These hosts have not connected since the cluster was restored: ${cells}. Any ${guid} containers on them will stop when they reconnect.`,
    );
  }
  if (left.length === 0) return;
  const what = left.length === 1 ? 'An older container is' : `${left.length} older containers are`;
  cli.warn(
    `${what} on hosts that are down, and will be stopped when those hosts reconnect: ${strayLocations(left)}.`,
  );
}
