/**
 * Upgrades a cluster's hosts in steps. Each step requires a healthy cluster, and the first problem stops the upgrade.
 * No progress is stored: rerunning the command resumes by skipping upgraded hosts.
 */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import { allPages } from '../../client/pages.ts';
import type { CellId } from '../../model/ids.ts';
import { escapeLines, escapeText, verbatim } from '../core/escape.ts';
import type { Cli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import { type DirectInstall, type HostOutcome, upgradeHost } from './host.ts';
import type { HostAction, ReleaseFile } from './release-file.ts';
import { orderUpgrade, refuseSkippedRelease, type UpgradeOrder } from './steps.ts';

export interface ClusterUpgrade {
  /** One file for each CPU architecture, all of the same version. */
  readonly files: readonly ReleaseFile[];
  readonly version: string;
  readonly action: HostAction;
  readonly cellsAtOnce: number;
  /** Set if the files contain a different etcd, so hosts already on this Skep version get them too. */
  readonly etcd?: EtcdUpgrade | undefined;
}

export interface EtcdUpgrade {
  /** The etcd versions in the files. */
  readonly versions: readonly string[];
  /** Undefined for a patch upgrade. */
  readonly minor: MinorUpgrade | undefined;
  /** Replaces the files when there is no key to sign them with. */
  readonly direct?: DirectInstall;
}

interface MinorUpgrade {
  readonly target: string;
  /** Servers that an interrupted run has already upgraded. */
  readonly upgraded: readonly string[];
  backUp(): Promise<void>;
}

interface Hosts {
  readonly order: UpgradeOrder;
  readonly arches: ReadonlyMap<string, string>;
}

/**
 * Returns the exit status.
 * @throws SkepError if a precondition or a step fails
 */
export async function upgradeCluster(cli: Cli, request: ClusterUpgrade): Promise<number> {
  await refuseUnhealthy(cli);
  const { order, arches } = await hostsOf(cli, request);
  explain(cli, order, request);
  if (order.steps.length > 0 && request.action !== 'check') {
    await confirm(
      cli,
      `${request.action === 'rollback' ? 'Roll back' : 'Upgrade'} ${plural(order.steps.flat().length, 'host')}?`,
    );
    await request.etcd?.minor?.backUp();
  }

  let count = 0;
  for (const step of order.steps) {
    if (count > 0 && request.action !== 'check') await refuseUnhealthy(cli);
    const tasks = step.map((name) => runOne(cli, request, name as CellId, arches.get(name)));
    count += await allOrStop(cli, await Promise.allSettled(tasks), step);
  }
  const verb = {
    install: `Upgraded to ${releaseName(request)}`,
    check: 'Ready to upgrade',
    rollback: 'Rolled back',
  };
  cli.print(`${verb[request.action]}: ${plural(count, 'host')}.`);
  return order.unreachable.length > 0 ? 9 : 0;
}

const releaseName = ({ version, etcd }: ClusterUpgrade): string =>
  etcd?.minor === undefined ? version : `${version} with etcd ${etcd.minor.target}`;

async function runOne(
  cli: Cli,
  { files, version, action, etcd }: ClusterUpgrade,
  name: CellId,
  arch: string | undefined,
): Promise<HostOutcome> {
  cli.note(`${name}: ${{ install: 'upgrading', check: 'checking', rollback: 'rolling back' }[action]}`);
  const file = files.find((each) => each.arch === arch);
  return await upgradeHost(cli, {
    name,
    action,
    version,
    file,
    etcdVersions: etcd?.versions,
    direct: etcd?.direct,
  });
}

/**
 * Prints each result and returns the number of healthy hosts.
 * @throws for the first failure, once the whole step has finished
 */
async function allOrStop(
  cli: Cli,
  outcomes: readonly PromiseSettledResult<HostOutcome>[],
  step: readonly string[],
): Promise<number> {
  let problem: unknown;
  for (const [at, outcome] of outcomes.entries()) {
    const name = escapeText(step[at] ?? '');
    if (outcome.status === 'fulfilled') {
      const { ranOn, instances } = outcome.value;
      cli.note(`${name} is healthy; ${ranOn} of ${plural(instances, 'instance')} kept running`);
    } else {
      problem ??= outcome.reason;
      cli.warn(verbatim(escapeLines(`${name}: ${messageOf(outcome.reason)}`)));
    }
  }
  if (problem === undefined) return outcomes.length;
  cli.signal.throwIfAborted();
  const code = problem instanceof SkepError ? problem.code : 'Internal';
  throw new SkepError(code, 'the upgrade was stopped; the remaining hosts are unchanged', {
    hint: 'fix the cause, then run the same command again to continue with the remaining hosts',
    cause: problem,
  });
}

/** Refuses to upgrade an unhealthy cluster, since that could make things worse. */
async function refuseUnhealthy({ client, signal }: Cli): Promise<void> {
  const { leader, servers, cells } = await client.call('status', {}, { signal });
  const hint = "fix this problem before upgrading; for details, run 'skep status' and 'skep doctor'";
  if (leader === undefined) throw new SkepError('Unavailable', 'the cluster has no leader', { hint });
  const silent = servers.find(({ health }) => health === 'unknown' || health === 'learner');
  if (silent !== undefined) {
    throw new SkepError(
      'InvalidStateTransition',
      `server ${silent.server} is not healthy (${silent.health})`,
      {
        hint,
      },
    );
  }
  if (cells.engineDown > 0) {
    const message = `the container engine is not responding on ${plural(cells.engineDown, 'host')}`;
    throw new SkepError('InvalidStateTransition', message, { hint });
  }
}

async function hostsOf({ client, signal }: Cli, request: ClusterUpgrade): Promise<Hosts> {
  const { leader, servers } = await client.call('status', {}, { signal });
  const cells = await allPages((after) =>
    client.call('listCells', { query: after === undefined ? {} : { after } }, { signal }),
  );
  const hosts = cells.map(({ presence: { cellId, version, arch } }) => ({ name: cellId, version, arch }));
  if (request.action !== 'rollback')
    refuseSkippedRelease(
      [...hosts, ...servers.map(({ server: name, version }) => ({ name, version }))],
      request.version,
    );

  const order = orderUpgrade(
    hosts,
    servers.map(({ server }) => server),
    leader?.server,
    {
      version: request.version,
      arches: new Set(request.etcd?.direct?.arches ?? request.files.map(({ arch }) => arch)),
      isRollback: request.action === 'rollback',
      isForAll: request.etcd !== undefined,
      skipped: request.etcd?.minor?.upgraded,
      cellsAtOnce: request.cellsAtOnce,
    },
  );
  return { order, arches: new Map(hosts.map(({ name, arch }) => [name, arch])) };
}

/** @throws InvalidRequest if no file matches a host's architecture, to prevent an accidental partial upgrade */
function explain(cli: Cli, order: UpgradeOrder, request: ClusterUpgrade): void {
  const { action, etcd } = request;
  const [foreign] = order.foreign;
  if (foreign !== undefined) {
    const message = `no release file for linux-${foreign.arch}, which host ${foreign.name} requires`;
    throw new SkepError('InvalidRequest', message, {
      field: 'FILE',
      hint: 'specify one file per CPU architecture',
    });
  }
  if (order.done.length > 0) {
    const how = action === 'rollback' ? 'not running' : 'already running';
    cli.note(`skipping ${plural(order.done.length, 'host')} ${how} ${releaseName(request)}`);
  }
  for (const server of order.unreachable) {
    cli.warn(`server ${server} runs no containers and must be upgraded locally: skep upgrade FILE --local`);
  }
  if (etcd?.minor !== undefined) {
    cli.note(
      `Skep will back up the cluster state, then upgrade etcd to ${etcd.minor.target}. You can only undo the upgrade by restoring that backup.`,
    );
  }
  for (const [at, step] of order.steps.entries()) cli.note(`step ${at + 1}: ${step.join(', ')}`);
}
