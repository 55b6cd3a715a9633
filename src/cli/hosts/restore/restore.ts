/**
 * `skep host add --restore`: restores a cluster on new hosts. Progress is stored in the cluster, so a second run
 * resumes.
 */

import type { RecoveryView } from '../../../api/recovery/recovery-routes.ts';
import { allEnded } from '../../../base/all-ended.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { plural, someOf } from '../../../base/core/text.ts';
import { exitCodes } from '../../core/exit-codes.ts';
import { type Cli, isMachineOutput, printData } from '../../session/cli.ts';
import { confirm } from '../../session/prompt.ts';
import type { Remote } from '../../ssh/ssh.ts';
import { finish } from '../finish.ts';
import { install } from '../install.ts';
import type { Visits } from '../members.ts';
import type { Tell } from '../progress.ts';
import { runInTempDirectory } from '../release.ts';
import { refuseTakenName } from '../save-context.ts';
import { setUp } from '../set-up.ts';
import { showPlan } from '../show-plan.ts';
import { printRefusals } from '../survey.ts';
import { addressesFor } from './core/addresses.ts';
import { drillConsequenceLines } from './core/drill-prose.ts';
import { ordersOf, type RestorePlan } from './core/plan.ts';
import { choreLines, consequenceLines, faultLines, type Outcome, restoreLines } from './core/prose.ts';
import { forgetClusterScript } from './core/scripts.ts';
import { restoreDirectories } from './directories.ts';
import { endDrill, saveDrillContext } from './drill.ts';
import { followRecovery, probeFrom, replaceStore, runStep } from './host-steps.ts';
import { type ImageLoads, imageLoads } from './images.ts';
import { type Prepared, planData, prepare, type RestoreOptions } from './prepare.ts';

/** The maximum number of volumes per request. */
const ordersAtOnce = 20;

interface Ends {
  /** The context name. */
  readonly name?: string | undefined;
  readonly plan?: boolean | undefined;
}

interface Work extends Prepared {
  readonly images: ImageLoads;
}

export const restoreCluster = (
  cli: Cli,
  visits: Visits,
  options: RestoreOptions,
  ends: Ends,
): Promise<number> =>
  runInTempDirectory(async (scratch) => {
    const prepared = await prepare(cli, visits, options, scratch);
    const { backup, found, begun } = prepared;
    refuseTakenName(cli, ends.name, options.isDrill ? begun?.clusterId : backup.saved.clusterId);
    showRestorePlan(cli, prepared);
    if (ends.plan === true) {
      if (isMachineOutput(cli)) await printData(cli, planData(prepared));
      return exitCodes.done;
    }
    const hosts = plural(found.plan.hosts.length, 'host');
    const what = options.isDrill ? 'drill' : 'restore';
    const question = options.isDrill
      ? `Start the restore drill on ${hosts}?`
      : `Make sure the old hosts are powered off. Restore the cluster on ${hosts}?`;
    await confirm(cli, begun ? `Continue the ${what}?` : question);
    const work = { ...prepared, images: imageLoads(cli, visits, prepared.plan) };
    try {
      return await (options.isDrill
        ? drill(cli, visits, work, ends.name)
        : bringBack(cli, visits, work, options, ends.name));
    } catch (error) {
      await work.images.giveUp();
      cli.warn(`The ${what} is incomplete. Run the same command again to resume.`);
      throw error;
    }
  });

async function bringBack(
  cli: Cli,
  visits: Visits,
  prepared: Work,
  options: RestoreOptions,
  contextName: string | undefined,
): Promise<number> {
  const { found, begun } = prepared;
  const server = await setUpHosts(cli, visits, prepared);
  const [targetFailures, started, isUsable] = await allEnded([
    begun?.ownsTarget === true ? [] : claimTarget(cli, server, options),
    startServices(cli, visits, server, prepared),
    finish(cli, server, found.plan.hosts, contextName),
  ]);
  const failures = [...targetFailures, ...started.failures];
  const addresses = addressesFor(found.plan.hosts, prepared.backup.saved.edgeHosts, prepared.plan.move.heirs);
  const isWhole = await report(cli, prepared, { ...started, failures, ...addresses });
  return isWhole && isUsable ? exitCodes.done : exitCodes.partial;
}

/** Runs a restore without writing to the backup target. */
async function drill(
  cli: Cli,
  visits: Visits,
  prepared: Work,
  contextName: string | undefined,
): Promise<number> {
  const startedAt = cli.io.clock.monotonic();
  const server = await setUpHosts(cli, visits, prepared);
  const [started, context] = await allEnded([
    startServices(cli, visits, server, prepared),
    saveDrillContext(cli, server, prepared.found.plan.hosts, contextName),
  ]);
  const tookMs = prepared.begun === undefined ? Math.round(cli.io.clock.monotonic() - startedAt) : undefined;
  return await endDrill(cli, visits, prepared, { ...started, tookMs, context });
}

/** Restores the data and loads images in parallel, then starts the services and waits for them to settle. */
async function startServices(
  cli: Cli,
  visits: Visits,
  server: Remote,
  { images, plan, begun }: Work,
): Promise<Pick<Outcome, 'view' | 'failures'>> {
  const [ofImages, ofDirectories] = await allEnded([
    images.finish(),
    restoreDirectories(cli, visits, plan, begun !== undefined),
    orderVolumes(cli, server, plan),
  ]);
  const failures = [...ofImages, ...ofDirectories];
  await runStep(cli, server, { step: 'continue', body: { volumes: [], start: true } });
  return { failures, view: await followRecovery(cli, server, progressTeller(cli)) };
}

function showRestorePlan(cli: Cli, { backup: { saved }, found, plan, begun }: Prepared): void {
  const print = isMachineOutput(cli) ? cli.note : cli.print;
  const isDrill = plan.move.drillOf !== undefined;
  const begunOn = `The ${isDrill ? 'drill' : 'restore'} has already started on these hosts:`;
  showPlan(cli, found, begun === undefined ? 'New hosts:' : begunOn);
  const example = found.plan.hosts[0]?.name ?? 'HOST';
  for (const line of restoreLines(saved, plan, example, cli.io.clock.now())) print(line);
  if (begun !== undefined) return;
  for (const line of isDrill ? drillConsequenceLines(saved) : consequenceLines(saved)) print(line);
}

/** The first host bootstraps an empty cluster and restores the store before any other host joins. */
async function setUpHosts(
  cli: Cli,
  visits: Visits,
  { backup, found, plan, begun, images }: Work,
): Promise<Remote> {
  const restoreOn = async (remote: Remote, tell: Tell): Promise<void> => {
    tell('restoring the cluster state');
    images.begin(remote.destination);
    await replaceStore(cli, remote, backup, plan.move);
  };
  const empty = begun === undefined ? found.cluster?.server : undefined;
  if (empty !== undefined) {
    // Finish an interrupted installation first, or its later rollback would remove the restored store.
    if (!empty.facts.isFinished)
      await install(cli, empty.remote, { release: undefined, words: [] }, cli.note);
    await restoreOn(empty.remote, (step) => cli.note(`${empty.facts.name}  ${step}`));
  }

  const founder = found.plan.hosts.find(({ action }) => action === 'found');
  if (founder !== undefined && plan.move.drillOf === undefined)
    await (await visits.visit(founder.destination)).remote.must(forgetClusterScript);

  const { server, failures, notes } = await setUp(cli, visits, found, async (remote, tell) => {
    // Hosts that already had Skep ran this probe before the plan.
    if (plan.move.drillOf === undefined) await probeFrom(cli, remote, backup.saved);
    await restoreOn(remote, tell);
  });
  for (const note of notes) cli.warn(note);
  printRefusals(cli, failures);
  if (server !== undefined && failures.length === 0) return server;
  throw new SkepError(
    'Unavailable',
    `${plural(failures.length, 'host')} could not be added, so no services were started`,
    {
      hint: 'fix the cause, or omit that host',
    },
  );
}

/** Returns failures instead of throwing, since a read-only target can still be restored from. */
async function claimTarget(
  cli: Cli,
  server: Remote,
  { source, passphrase }: RestoreOptions,
): Promise<string[]> {
  if (!('target' in source)) return [];
  try {
    await runStep(cli, server, { step: 'claim', ...source, passphrase: (await passphrase()) ?? '' });
    return [];
  } catch (error) {
    cli.signal.throwIfAborted();
    return [
      `The new cluster is not being backed up because it could not take over the backup target: ${messageOf(error)}. Fix the cause, then run this command again.`,
    ];
  }
}

async function orderVolumes(cli: Cli, server: Remote, plan: RestorePlan): Promise<void> {
  const orders = ordersOf(plan);
  while (orders.length > 0)
    await runStep(cli, server, {
      step: 'continue',
      body: { volumes: orders.splice(0, ordersAtOnce), start: false },
    });
}

function progressTeller(cli: Cli): (view: RecoveryView) => void {
  let told = '';
  return ({ volumes, lrps }) => {
    const restoring = volumes.filter(({ state }) => state === 'restoring').map(({ volume }) => volume);
    const starting = lrps.filter(({ isStarting }) => isStarting).map(({ guid }) => guid);
    const line = [
      ...(restoring.length > 0 ? [`Restoring data for ${someOf(restoring, 5)}…`] : []),
      ...(starting.length > 0 ? [`Starting ${someOf(starting, 5)}…`] : []),
    ].join(' ');
    if (line !== told && line !== '') cli.note(line);
    told = line;
  };
}

/** Returns whether everything was restored. */
async function report(cli: Cli, prepared: Prepared, outcome: Outcome): Promise<boolean> {
  const { backup, plan } = prepared;
  const faults = faultLines(backup.saved, plan, outcome);
  const left = [...faults, ...choreLines(backup.saved, plan, outcome)];
  if (isMachineOutput(cli))
    await printData(cli, { ...planData(prepared), isWhole: faults.length === 0, left });
  else {
    cli.print(
      faults.length === 0
        ? 'The cluster was restored, and its services are running.'
        : 'The cluster was only partially restored.',
    );
    cli.print('Next steps:');
    for (const line of left) cli.print(`  ${line}`);
  }
  return faults.length === 0;
}
