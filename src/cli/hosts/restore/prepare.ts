/** The read-only first half of `skep host add --restore`: reads the backup, inspects the hosts and builds the plan. */

import { X509Certificate } from 'node:crypto';
import type { RecoveryView } from '../../../api/recovery/recovery-routes.ts';
import { allEnded } from '../../../base/all-ended.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';
import { identityOfNames } from '../../../model/identity.ts';
import { hasRecoveryMark, isDrill as isDrillCluster, isSignedSince } from '../../../model/recovery.ts';
import type { Cli } from '../../session/cli.ts';
import type { Facts } from '../core/facts.ts';
import type { AddPlan } from '../core/plan.ts';
import { awaitInstaller } from '../install.ts';
import type { Visited, Visits } from '../members.ts';
import { type AddOptions, forHosts, type Survey, stopAt, survey } from '../survey.ts';
import { type NewHost, type PlanInput, planRestore, type RestorePlan } from './core/plan.ts';
import { missingOf, momentText, partsOf, skippedOf } from './core/prose.ts';
import type { Moment, Saved, Source } from './core/saved.ts';
import { roomScript, setsScript } from './core/scripts.ts';
import { refuseLiving, refuseOtherPurpose } from './core/steps.ts';
import { awaitAgent, probeFrom, viewOn } from './host-steps.ts';
import { refuseRunningHosts } from './old-hosts.ts';
import type { OldCluster, OpenedBackup } from './ports.ts';

const purgeCommand = 'sh /opt/skep/current/install.sh --uninstall --purge';

export interface RestoreOptions extends AddOptions, Pick<PlanInput, 'maps' | 'isDrill'> {
  readonly source: Source;
  readonly moment: Moment | undefined;
  readonly withoutSecrets: boolean;
  readonly oldHostsGone?: boolean | undefined;
  readonly oldPassphrase?: string | undefined;
  /** Prompts at most once. */
  passphrase(): Promise<string | undefined>;
}

export interface Prepared {
  readonly backup: OpenedBackup;
  readonly found: Survey;
  readonly plan: RestorePlan;
  /** The progress of an interrupted run, or undefined if the store has not been restored yet. */
  readonly begun: RecoveryView | undefined;
}

export async function prepare(
  cli: Cli,
  visits: Visits,
  options: RestoreOptions,
  scratch: string,
): Promise<Prepared> {
  const { source, passphrase, maps, isDrill } = options;
  const hosts = await visitAll(cli, visits, options.destinations);
  const begun = await progressOn(cli, hosts);
  if (begun !== undefined) refuseOtherPurpose(begun, isDrill);
  if (isDrill) await refuseVolumes(cli, hosts, begun);
  const backups = await cli.io.backups();
  cli.note('Reading the backup…');
  const earlier = begun?.recovery?.snapshot;
  const moment = options.moment ?? (earlier === undefined ? undefined : { id: earlier, isResumed: true });
  const { remote } = hosts[0] as Visited;
  // Probing a powered-off host takes seconds, so do it while reading the backup and inspecting the hosts.
  let isOff: Promise<unknown> | undefined;
  const backup = await backups.open({
    source,
    moment,
    host: remote,
    scratch,
    passphrase,
    oldPassphrase: options.oldPassphrase,
    onStore(old) {
      if (begun !== undefined || isDrill) return;
      const installed = hosts.filter(isMember).map((host) => probeFrom(cli, host.remote, old));
      isOff = allEnded([
        backups.answering(old.clusterId, oldServersOf(cli, old)).then(refuseLiving),
        ...installed,
        options.oldHostsGone ? undefined : refuseRunningHosts(backups, old.servers, hosts),
      ]);
      isOff.catch(() => undefined);
    },
    signal: cli.signal,
  });
  const { saved } = backup;
  if (begun === undefined) refuseClosedSecrets(saved, options);
  else refuseOtherBackup(begun, saved);
  // Fail early if an old server has already responded.
  await Promise.race([isOff, Promise.resolve()]);
  const makePlan = async (): Promise<Prepared> => {
    const found = await survey(cli, visits, { ...options, ...meshOf(saved, options, hosts), isNew: true });
    const newHosts = await newHostsOf(visits, found.plan, saved);
    return { backup, found, plan: planRestore({ saved, hosts: newHosts, maps, isDrill, begun }), begun };
  };
  const [, prepared] = await allEnded([isOff, makePlan()]);
  return prepared;
}

async function visitAll(cli: Cli, visits: Visits, destinations: readonly string[]): Promise<Visited[]> {
  const named = destinations.map((destination) => ({ destination }));
  const closed = await forHosts(cli, named, async ({ destination }) => {
    const host = await visits.visit(destination);
    if (!host.facts.isRunning) return;
    cli.note(`${destination}: waiting for a previous run to finish`);
    await awaitInstaller(cli, host.remote, () => undefined);
    await visits.revisit(host);
  });
  stopAt(cli, closed);
  return await Promise.all(destinations.map((destination) => visits.visit(destination)));
}

const isMember = ({ facts }: Visited): boolean => facts.cluster !== '' && facts.release !== '';

/** A host must be bare, alone in an empty cluster, or in the cluster that an earlier run has restored. */
export async function progressOn(cli: Cli, hosts: readonly Visited[]): Promise<RecoveryView | undefined> {
  const members = hosts.filter(isMember);
  let view: RecoveryView | undefined;
  for (const { remote } of members) view ??= await viewOn(cli, remote);
  // An earlier run may have only just restarted the agent.
  const starting = members.find(({ facts }) => view === undefined && isRestoredServer(facts));
  if (starting !== undefined) {
    cli.note(`${starting.destination}: waiting for its agent`);
    view = await awaitAgent(cli, starting.remote);
  }
  const others = members.filter(({ facts }) => view === undefined || !belongsTo(view, facts));
  stopAt(
    cli,
    others.map(({ destination, facts }) => ({
      destination,
      error: new SkepError(
        'InvalidStateTransition',
        `the host belongs to cluster ${facts.cluster}, but a restore requires new hosts`,
        {
          hint: isDrillCluster(facts.cluster)
            ? `omit this host, or remove the restore drill from it: skep host wipe ${shellWord(destination)}`
            : `omit this host, or delete its Skep data (volumes are kept): ssh -t ${shellWord(destination)} ${purgeCommand}`,
        },
      ),
    })),
  );
  return view?.recovery === undefined ? undefined : view;
}

function isRestoredServer({ certificate }: Facts): boolean {
  const names = certificate === '' ? undefined : new X509Certificate(certificate).subjectAltName;
  return hasRecoveryMark(names) && identityOfNames(names)?.roles.includes('server') === true;
}

/** An old host has the same cluster ID and may share a new host's name, so check its certificate too. */
function belongsTo({ clusterId, recovery, isEmpty, hosts }: RecoveryView, facts: Facts): boolean {
  if (recovery === undefined) return isEmpty && hosts.join() === facts.name;
  if (facts.cluster !== clusterId || facts.certificate === '') return false;
  return isSignedSince(recovery, new X509Certificate(facts.certificate).subjectAltName);
}

function refuseClosedSecrets({ closedSecrets }: Saved, { withoutSecrets }: RestoreOptions): void {
  if (closedSecrets.length === 0 || withoutSecrets) return;
  throw new SkepError(
    'InvalidRequest',
    `cannot decrypt ${closedSecrets.slice(0, 10).join(', ')} in this backup`,
    {
      hint: 'provide the passphrase with --passphrase-file FILE, or an earlier one with --old-passphrase-file FILE. If you have no passphrase, add --without-secrets and set the secrets again afterwards',
    },
  );
}

/** The context may list servers added after the backup. */
const oldServersOf = ({ context }: Cli, { clusterId, servers }: OldCluster): string[] => [
  ...new Set([...servers, ...(context?.context.clusterId === clusterId ? context.context.servers : [])]),
];

/** Rejects hosts with existing volumes, because wiping the drill deletes all of a host's volumes. */
async function refuseVolumes(cli: Cli, hosts: readonly Visited[], begun: RecoveryView | undefined) {
  const spare = hosts.filter(({ facts }) => facts.cluster !== begun?.clusterId);
  const refusals = await forHosts(cli, spare, async ({ remote }) => {
    const [set] = (await remote.must(setsScript)).split('/set.json');
    if (set?.trim())
      throw new SkepError('InvalidStateTransition', `the host has volume data in ${set}`, {
        hint: 'a restore drill requires hosts that can be wiped. Omit this host, or move its data elsewhere',
      });
  });
  stopAt(cli, refusals);
}

function refuseOtherBackup({ clusterId: own, recovery }: RecoveryView, saved: Saved): void {
  const clusterId = recovery?.drillOf ?? own;
  if (recovery === undefined || (clusterId === saved.clusterId && recovery.asOf === saved.at)) return;
  const wipe =
    recovery.drillOf === undefined ? `on each host, run: ${purgeCommand}` : 'run: skep host wipe HOSTS';
  const has = `cluster ${clusterId} as of ${momentText(recovery.asOf)}`;
  throw new SkepError(
    'ResourceConflict',
    `a different backup has already been restored on these hosts: ${has}`,
    {
      hint: `to resume that restore, specify the same backup. To start over, ${wipe}`,
    },
  );
}

/** Keeps the mesh by default, so traffic that was encrypted stays encrypted. */
function meshOf(
  { meshRange }: Saved,
  options: RestoreOptions,
  hosts: readonly Visited[],
): Partial<AddOptions> {
  const isOpen = options.mesh === undefined && hosts.every(({ facts }) => facts.cluster === '');
  return isOpen && meshRange !== undefined ? { mesh: true, meshRange } : {};
}

function newHostsOf(visits: Visits, { hosts }: AddPlan, { volumes, images }: Saved): Promise<NewHost[]> {
  const repositories = [...volumes.flatMap(({ data }) => ('from' in data ? data : [])), ...images];
  const wanted = repositories.map(({ from }) => from.target).filter((target) => target.startsWith('/'));
  return Promise.all(
    hosts.map(async ({ name, destination, role, facts }) => {
      const { remote } = await visits.visit(destination);
      const [kib, ...folders] = (await remote.must(roomScript([...new Set(wanted)]))).trim().split('\n');
      const freeBytes = Number(kib) * 1_024;
      return { name, destination, arch: facts.arch ?? '', isServer: role === 'both', freeBytes, folders };
    }),
  );
}

/** The plan for `-o json`. */
export function planData({ backup: { saved }, found, plan }: Prepared) {
  return {
    clusterId: saved.clusterId,
    backup: { id: saved.snapshot, at: saved.at },
    hosts: found.plan.hosts.map(({ destination, name, role, address }) => ({
      destination,
      name,
      role,
      address,
    })),
    parts: partsOf(saved, plan),
    missing: missingOf(saved, plan),
    skipped: skippedOf(plan),
    misfits: plan.misfits,
    ...(plan.move.drillOf === undefined ? { users: saved.users } : { notTried: saved.drillLacks }),
  };
}
