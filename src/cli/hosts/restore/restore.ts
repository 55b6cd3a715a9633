/** `skep host add --restore`: brings a cluster back on new hosts. The cluster keeps the progress, so a second run continues. */

import type { RecoveryView } from '../../../api/recovery/recovery-routes.ts';
import { allEnded } from '../../../base/all-ended.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { plural, someOf } from '../../../base/core/text.ts';
import { isPublicIpv4 } from '../../../model/ip.ts';
import { heirOf } from '../../../model/recovery.ts';
import { type Cli, isData, printData } from '../../cli.ts';
import { escapeText } from '../../core/escape.ts';
import { exitCodes } from '../../core/exit-codes.ts';
import { confirm } from '../../prompt.ts';
import { finish, showPlan } from '../add.ts';
import type { HostPlan } from '../core/plan.ts';
import { install } from '../install.ts';
import type { Visits } from '../members.ts';
import type { Tell } from '../progress.ts';
import { inScratch } from '../release.ts';
import { refuseTakenName } from '../save-context.ts';
import { setUp } from '../set-up.ts';
import type { Remote } from '../ssh.ts';
import { printRefusals, type Survey } from '../survey.ts';
import { drillConsequenceLines } from './core/drill-prose.ts';
import { ordersOf, type RestorePlan } from './core/plan.ts';
import { choreLines, consequenceLines, faultLines, type Outcome, restoreLines } from './core/prose.ts';
import { endDrill, saveDrillContext } from './drill.ts';
import { followRecovery, replaceStore, runStep } from './host-steps.ts';
import { type Prepared, planData, prepare, type RestoreOptions } from './prepare.ts';

/** One request takes so many. */
const ordersAtOnce = 20;

interface Ends {
  /** Of the context. */
  readonly name?: string | undefined;
  readonly plan?: boolean | undefined;
}

export const restoreCluster = (
  cli: Cli,
  visits: Visits,
  options: RestoreOptions,
  ends: Ends,
): Promise<number> =>
  inScratch(async (scratch) => {
    const prepared = await prepare(cli, visits, options, scratch);
    const { backup, found, begun } = prepared;
    refuseTakenName(cli, ends.name, options.isDrill ? begun?.clusterId : backup.saved.clusterId);
    showRestorePlan(cli, prepared);
    if (ends.plan === true) {
      if (isData(cli)) await printData(cli, planData(prepared));
      return exitCodes.done;
    }
    const hosts = plural(found.plan.hosts.length, 'host');
    const what = options.isDrill ? 'drill' : 'restore';
    const question = options.isDrill
      ? `Begin the drill on ${hosts}?`
      : `Are the old hosts off? Then restore the cluster on ${hosts}?`;
    await confirm(cli, begun ? `Continue the ${what}?` : question);
    try {
      return await (options.isDrill
        ? drill(cli, visits, prepared, ends.name)
        : bringBack(cli, visits, prepared, options, ends.name));
    } catch (error) {
      cli.warn(`The ${what} is not finished. Type the same command again: it continues where it stopped.`);
      throw error;
    }
  });

async function bringBack(
  cli: Cli,
  visits: Visits,
  prepared: Prepared,
  options: RestoreOptions,
  contextName: string | undefined,
): Promise<number> {
  const { plan, found, begun } = prepared;
  const server = await setUpHosts(cli, visits, prepared);
  const [targetFailures, imageFailures, isUsable] = await allEnded([
    begun?.ownsTarget === true ? [] : claimTarget(cli, server, options),
    startServices(cli, visits, server, plan),
    finish(cli, server, found.plan.hosts, contextName),
  ]);
  const view = await followRecovery(cli, server, progressTeller(cli));
  const failures = [...targetFailures, ...imageFailures];
  const isWhole = await report(cli, prepared, { view, failures, ...addressesFor(prepared) });
  return isWhole && isUsable ? exitCodes.done : exitCodes.partial;
}

/** The same without a write to the target. */
async function drill(
  cli: Cli,
  visits: Visits,
  prepared: Prepared,
  contextName: string | undefined,
): Promise<number> {
  const startedAt = cli.io.clock.monotonic();
  const server = await setUpHosts(cli, visits, prepared);
  const [failures, context] = await allEnded([
    startServices(cli, visits, server, prepared.plan),
    saveDrillContext(cli, server, prepared.found.plan.hosts, contextName),
  ]);
  const view = await followRecovery(cli, server, progressTeller(cli));
  const tookMs = prepared.begun === undefined ? Math.round(cli.io.clock.monotonic() - startedAt) : undefined;
  return await endDrill(cli, visits, prepared, { view, failures, tookMs, context });
}

/** The cells fetch the volumes while the images load. Returns what has failed. */
async function startServices(cli: Cli, visits: Visits, server: Remote, plan: RestorePlan): Promise<string[]> {
  const [failures] = await allEnded([loadImages(cli, visits, plan), orderVolumes(cli, server, plan)]);
  await runStep(cli, server, { step: 'continue', body: { volumes: [], start: true } });
  return failures;
}

function showRestorePlan(cli: Cli, { backup: { saved }, found, plan, begun }: Prepared): void {
  const print = isData(cli) ? cli.note : cli.print;
  showPlan(cli, found, begun === undefined ? 'The new hosts:' : 'The restore has begun on these hosts:');
  const example = found.plan.hosts[0]?.name ?? 'HOST';
  for (const line of restoreLines(saved, plan, example, cli.io.clock.now())) print(line);
  if (begun !== undefined) return;
  const isDrill = plan.move.drillOf !== undefined;
  for (const line of isDrill ? drillConsequenceLines(saved).map(escapeText) : consequenceLines(saved))
    print(line);
}

/** The first host founds an empty cluster, and gets the store of the backup before any other joins. */
async function setUpHosts(
  cli: Cli,
  visits: Visits,
  { backup, found, plan, begun }: Prepared,
): Promise<Remote> {
  const restoreOn = async (remote: Remote, tell: Tell): Promise<void> => {
    tell('restoring the store');
    await replaceStore(cli, remote, backup, plan.move);
  };
  const empty = begun === undefined ? found.cluster?.server : undefined;
  if (empty !== undefined) {
    // A cut installation would undo itself later, and the store with it.
    if (!empty.facts.isFinished)
      await install(cli, empty.remote, { release: undefined, words: [] }, cli.note);
    await restoreOn(empty.remote, (step) => cli.note(escapeText(`${empty.facts.name}  ${step}`)));
  }
  const { server, failures, notes } = await setUp(cli, visits, found, restoreOn);
  for (const note of notes) cli.warn(escapeText(note));
  printRefusals(cli, failures);
  if (server !== undefined && failures.length === 0) return server;
  throw new SkepError(
    'Unavailable',
    `${plural(failures.length, 'host')} could not be added, so no service was started`,
    {
      hint: 'fix the cause, or leave that host out',
    },
  );
}

const reasonOf = (cli: Cli, error: unknown): string => {
  cli.signal.throwIfAborted();
  return messageOf(error);
};

/** A target that takes no writes still gives its data. Returns what has failed. */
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
    return [
      `The new cluster makes no backups, because it does not own the target: ${reasonOf(cli, error)}. Fix that, then type this command again.`,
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

/** One that fails holds up no other. Returns what has failed. */
async function loadImages(cli: Cli, visits: Visits, { images, move }: RestorePlan): Promise<string[]> {
  const failures: string[] = [];
  for (const { image, hosts } of images) {
    const { from, snapshot, id } = image;
    const name = image.names[0]?.replace(/@.*/, '');
    // An exact name gives it a tag of Skep, by which the wipe knows it.
    const names = move.drillOf === undefined ? image.names : [...new Set([...image.names, `${name}@${id}`])];
    cli.note(escapeText(`Loading image ${name}…`));
    const loads = await Promise.allSettled(
      hosts.map(async ({ destination }) => {
        const { remote } = await visits.visit(destination);
        await runStep(cli, remote, { step: 'image', from, snapshot, id, names });
      }),
    );
    const errors = loads.flatMap((load) => (load.status === 'rejected' ? reasonOf(cli, load.reason) : []));
    if (errors.length === hosts.length)
      failures.push(
        `Image ${name} was not loaded: ${errors[0]}. Type this command again, or build it again: skep up`,
      );
  }
  return failures;
}

function progressTeller(cli: Cli): (view: RecoveryView) => void {
  let told = '';
  return ({ volumes, lrps }) => {
    const restoring = volumes.filter(({ state }) => state === 'restoring').map(({ volume }) => volume);
    const starting = lrps.filter(({ isStarting }) => isStarting).map(({ guid }) => guid);
    const line = [
      ...(restoring.length > 0 ? [`Restoring the data of ${someOf(restoring, 5)}…`] : []),
      ...(starting.length > 0 ? [`Starting ${someOf(starting, 5)}…`] : []),
    ].join(' ');
    if (line !== told && line !== '') cli.note(escapeText(line));
    told = line;
  };
}

/** Where people outside reach the hosts that fit. */
const addressesOf = ({ plan }: Survey, fits: (host: HostPlan) => boolean): string[] =>
  plan.hosts
    .filter(fits)
    .flatMap(
      ({ outer, address = '', facts }) =>
        outer ?? [address, ...facts.addresses].find(isPublicIpv4) ?? facts.addresses[0] ?? [],
    );

function addressesFor({ backup, found, plan }: Prepared): Pick<Outcome, 'servers' | 'edge'> {
  const heirs = backup.saved.edgeHosts.map((host) => heirOf(plan.move.heirs, host));
  const servers = addressesOf(found, ({ role }) => role === 'both');
  const edge = addressesOf(found, ({ name }) => heirs.some((heir) => heir === name));
  return { servers, edge: edge.length > 0 ? edge : servers };
}

/** Returns whether all is back. */
async function report(cli: Cli, prepared: Prepared, outcome: Outcome): Promise<boolean> {
  const { backup, plan } = prepared;
  const faults = faultLines(backup.saved, plan, outcome);
  const left = [...faults, ...choreLines(backup.saved, plan, outcome)];
  if (isData(cli)) await printData(cli, { ...planData(prepared), isWhole: faults.length === 0, left });
  else {
    cli.print(
      faults.length === 0
        ? 'The cluster is back, and its services run.'
        : 'The cluster is back, but not all of it.',
    );
    cli.print('Left for you:');
    for (const line of left) cli.print(`  ${escapeText(line)}`);
  }
  return faults.length === 0;
}
