/** Watches a deployment until it finishes. It runs in the cluster, so Ctrl-C only stops watching. */

import type { ApplicationView } from '../../api/applications/application-shapes.ts';
import type { RolloutView } from '../../api/updates/rollout-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Step } from '../../model/application-record.ts';
import { pausedUpdateText } from '../../wording/updates/rollout-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { applicationIfAny, unlessNotFound } from '../names/find-application.ts';
import type { WaitFlags } from '../parsing/flags.ts';
import { type Change, follow, whenChanged } from '../progress/follow.ts';
import { reportWatchPeriod } from '../progress/until-flag.ts';
import { sentencesOf } from '../progress/update-progress.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { stepLines } from './application-prose.ts';
import { failingChecks } from './failing-checks.ts';

const lookEveryMs = 400;

const applyOf = (name: string): Change => ({
  what: `the deployment of ${name}`,
  howToWatch: `skep apps ${name}`,
});

/** Returns a progress line for each step that has changed. */
function stepNews({ reloading }: FollowFlags): (view: ApplicationView | undefined) => string[] {
  let told: readonly string[] | undefined;
  return (view) => {
    if (view === undefined || view.apply.endedAt !== undefined) return [];
    const { steps } = view.apply;
    const last = told;
    // Skip waiting steps on the first poll, since most will have started by the second.
    told = stepLines(steps, reloading).map((line, place) =>
      !last && steps[place]?.state === 'waiting' ? '' : line,
    );
    return told.filter((line, place) => line !== '' && line !== last?.[place]);
  };
}

const removedMeanwhile = (name: string): SkepError =>
  new SkepError('ResourceNotFound', `${name} was removed by another command`);

interface FollowFlags extends WaitFlags {
  /** Set for `skep down`, where the application may no longer exist at the end. */
  readonly isDown?: boolean;
  /** Return as soon as all services are updated and healthy. */
  readonly skipsWatch?: boolean;
  readonly reloading?: readonly string[];
  /** The final check before the application is considered up. Returns the exit status. */
  readonly inForce?: () => Promise<number>;
}

/** Returns the exit status. */
export async function followApply(cli: Cli, name: string, id: string, flags: FollowFlags): Promise<number> {
  if (flags.detach === true) {
    if (isMachineOutput(cli)) await printData(cli, { name, id });
    cli.note(`The operation on ${name} continues in the background. To check progress: skep apps ${name}`);
    return exitCodes.done;
  }
  const withChecks = failingChecks(cli);
  const view = await follow(cli, {
    ...applyOf(name),
    timeoutMs: flags.timeout,
    everyMs: lookEveryMs,
    ask: async () => {
      const now = await applicationIfAny(cli, name);
      return now && (await withChecks(now));
    },
    isDone(now) {
      if (now === undefined) return true;
      if (now.apply.id === id)
        return (
          now.apply.endedAt !== undefined || (flags.skipsWatch === true && now.watchedUntil !== undefined)
        );
      throw new SkepError(
        'ResourceConflict',
        `this deployment of ${name} was superseded by a command from ${now.by}`,
        {
          hint: `to check progress: skep apps ${name}`,
        },
      );
    },
    lines: (now) => stepLines(now?.apply.steps ?? [], flags.reloading, (cli.io.stderr.columns ?? 80) - 1),
    news: stepNews(flags),
  });
  if (view !== undefined) return await tellEnd(cli, view, flags);
  if (flags.isDown !== true) throw removedMeanwhile(name);
  cli.note(`${name} is down, and its history was deleted.`);
  return exitCodes.done;
}

/** A paused update finishes on its own if the new version was only slow, often before the deployment has ended. */
const hasRecovered = ({ text, definition }: Step, rollout: RolloutView | undefined): boolean =>
  text?.startsWith(pausedUpdateText) === true &&
  (rollout?.phase === 'watching' || rollout?.phase === 'ended') &&
  rollout.to === definition &&
  rollout.problem === undefined;

async function tellEnd(
  cli: Cli,
  view: ApplicationView,
  { inForce, reloading }: FollowFlags,
): Promise<number> {
  const { name, apply, revision, addresses, services, history, watchedUntil } = view;
  const shown = apply.steps.map((step) =>
    step.state === 'going' ? { ...step, state: 'done' as const } : step,
  );
  if (isMachineOutput(cli)) await printData(cli, view);
  else if (cli.format === 'name') cli.print(name);
  else for (const line of stepLines(shown, reloading)) cli.print(line);
  const failed = apply.steps.find(({ state }) => state === 'failed');
  if (failed === undefined) {
    const code = (await inForce?.()) ?? exitCodes.done;
    if (code !== exitCodes.done) return code;
    const where = addresses.length === 0 ? '' : ` at ${addresses.join(', ')}`;
    cli.note(
      apply.kind === 'down' ? `${name} is down.` : `${name} is up: deployed revision ${revision}${where}.`,
    );
    if (watchedUntil !== undefined) reportWatchPeriod(cli, watchedUntil, `skep apps ${name}`);
    return exitCodes.done;
  }
  const what =
    apply.kind === 'down' ? `could not take down ${name}` : `revision ${revision} of ${name} failed`;
  cli.warn(`skep: ${what}: ${failed.name}: ${failed.text}`);
  const guid = failed.kind === 'service' ? services.find((one) => one.name === failed.name)?.guid : undefined;
  const lrp =
    guid && (await unlessNotFound(cli.client.call('getLrp', { params: { guid } }, { signal: cli.signal })));
  if (hasRecovered(failed, lrp?.rollout)) {
    cli.warn(
      `  hint: ${failed.name} has since become healthy. To finish the deployment, run 'skep up' again`,
    );
    return exitCodes.failed;
  }
  if (guid !== undefined) {
    // The failed version may have run on other hosts than the instances that remain.
    const version = failed.action === 'update' && lrp?.rollout?.problem ? lrp.rollout.to : undefined;
    const flag = version === undefined ? '' : ` --definition ${version}`;
    cli.warn(`  hint: run 'skep why ${guid}' and 'skep logs ${guid}${flag}'`);
  }
  if (lrp?.rollout?.phase === 'paused' && lrp.rollout.data !== undefined) {
    for (const line of sentencesOf(lrp.rollout.data)) cli.warn(line);
    return exitCodes.failed;
  }
  if (lrp?.rollout?.data !== undefined) cli.warn(`Warning: ${lrp.rollout.data}`);
  const isMixed = apply.steps.some(({ state, action }) => state === 'done' && action !== 'keep');
  if (apply.kind !== 'down' && isMixed && history.some(({ outcome }) => outcome === 'done'))
    cli.warn(`  hint: completed steps remain in effect. To roll them back: skep rollback --app ${name}`);
  return exitCodes.failed;
}

/** Waits for the application to be healthy, which scripts rely on even if nothing changed. */
export async function untilHealthy(
  cli: Cli,
  name: string,
  { detach, timeout }: WaitFlags,
  only?: readonly string[],
): Promise<number> {
  const look = async () => {
    const view = await applicationIfAny(cli, name);
    if (view === undefined) throw removedMeanwhile(name);
    const open = view.services
      .filter((one) => only?.includes(one.name) ?? true)
      .filter(({ wanted, ready, completed }) => ready + completed < wanted);
    const why = open.map((one) => `${one.name}: ${one.why || 'starting'}`).join('; ');
    const isBroken = open.some(({ health }) => health !== 'ok');
    return { view, open, why, isBroken, isDone: open.length === 0 || isBroken || detach === true };
  };
  const { view, open, why, isBroken } = await follow(cli, {
    ...applyOf(name),
    what: `the startup of ${name}`,
    timeoutMs: timeout,
    everyMs: lookEveryMs,
    ask: look,
    isDone: (now) => now.isDone,
    news: whenChanged((now) => (now.isDone ? '' : now.why)),
  });
  if (isMachineOutput(cli)) await printData(cli, view);
  else if (cli.format === 'name') cli.print(name);
  if (isBroken) {
    cli.warn(`skep: ${name} is not healthy: ${why}`);
    cli.warn(`  hint: skep why ${open[0]?.guid}`);
  }
  return isBroken ? exitCodes.failed : exitCodes.done;
}
