/**
 * `skep upgrade` without a file: packages this CLI's own release, signed with the cluster's key or installed over SSH.
 */

import type { KeyObject } from 'node:crypto';
import { join } from 'node:path';
import { SkepError } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import { allPages } from '../../client/pages.ts';
import type { CellPresence } from '../../model/cell.ts';
import { compareVersions } from '../../model/etcd-version.ts';
import { escapeText } from '../core/escape.ts';
import type { Arch } from '../hosts/core/facts.ts';
import { findEtcds, readEtcdRelease } from '../hosts/find-etcd.ts';
import { loginsOf } from '../hosts/logins.ts';
import { fromAny, serverLogins, type Visited, type Visits, withVisits } from '../hosts/members.ts';
import {
  type Etcd,
  makeRelease,
  ownProgram,
  type ReleaseOptions,
  runInTempDirectory,
} from '../hosts/release.ts';
import { forHosts } from '../hosts/survey.ts';
import type { Cli } from '../session/cli.ts';
import type { EtcdUpgrade } from './cluster.ts';
import { backUpServers, pendingServers, refuseOverrides } from './etcd-upgrade.ts';
import { packagingNote, prepareSshInstall, visitRemaining } from './over-ssh.ts';
import { openReleaseFile, type ReleaseFile } from './release-file.ts';
import { findSigningKey } from './signing-key.ts';

const arches: readonly Arch[] = ['x64', 'arm64'];

/** The `--etcd` value that selects the latest package from the hosts' distribution. */
const fromPackages = 'apt';

export interface OwnRelease {
  readonly via: readonly string[];
  /** etcd release archives, or `apt`. If empty, hosts keep their current etcd. */
  readonly etcd: readonly string[];
  /** The minor version to upgrade etcd to. */
  readonly etcdMinor?: string | undefined;
}

/** The files exist only while `work` runs. None are built if every host has this version and etcd is unchanged. */
export async function runWithOwnRelease<T>(
  cli: Cli,
  { via, etcd, etcdMinor }: OwnRelease,
  work: (files: readonly ReleaseFile[], etcd?: EtcdUpgrade) => Promise<T>,
): Promise<T> {
  const { client, signal, io } = cli;
  const named = await Promise.all(etcd.filter((one) => one !== fromPackages).map(readEtcdRelease));
  const due = await dueHosts(cli, etcd.length > 0);
  if (due.length === 0) return await work([]);

  const step = etcdMinor === undefined ? undefined : await planMinorUpgrade(cli, due, etcdMinor);
  const { clusterId, servers: members } = await client.call('status', {}, { signal });
  const logins = loginsOf(io, clusterId);
  const servers = via.length > 0 ? via : await serverLogins(cli, clusterId, 'root@');

  return await withVisits(cli, async (visits) => {
    const names = members.map((member) => member.server);
    const { key, server, hosts } =
      etcd.length > 0
        ? await visitForEtcd(cli, visits, clusterId, servers, names)
        : await visitForKey(cli, visits, clusterId, servers);
    if (key === undefined) hosts.push(...(await visitRemaining(cli, visits, clusterId, due, hosts)));

    const needed = arches.filter((one) => due.some((cell) => cell.arch === one));
    for (const arch of needed.filter(
      (one) => ![...named, ...hosts.map(({ facts }) => facts)].some((has) => has.arch === one),
    )) {
      const others = due
        .filter((cell) => cell.arch === arch)
        .flatMap(({ cellId }) => logins.get(cellId) ?? []);
      hosts.push(await hostWith(cli, visits, clusterId, arch, [...servers, ...others]));
    }

    const places = etcd.includes(fromPackages) ? (['newest'] as const) : (['own', 'package'] as const);
    const running = etcdMinor ?? server.facts.etcd;
    const etcds = await findEtcds(cli, { arches: needed, hosts, places, named, running });
    const versions = etcds.map(({ version }) => version);
    if (etcd.length > 0) refuseOverrides(hosts, versions);
    refuseOlder(etcds, etcd.includes(fromPackages) ? server.facts.etcd : '');

    // On a server, this machine is visited both locally and over SSH.
    const backupHosts = (step?.servers ?? []).flatMap(
      (name) => hosts.find(({ facts }) => facts.name === name) ?? [],
    );
    const minor = step && { ...step, backUp: () => backUpServers(cli, backupHosts, step.target) };
    if (key === undefined) {
      const direct = await prepareSshInstall(cli, hosts, etcds, step !== undefined);
      return await work([], { versions, minor, direct });
    }

    return await runInTempDirectory(async (folder) => {
      const files = await packReleases(cli, folder, etcds, { key, permitsEtcdUpgrade: step !== undefined });
      return await work(files, etcd.length > 0 ? { versions, minor } : undefined);
    });
  });
}

async function dueHosts({ client, signal, io }: Cli, isForAll: boolean): Promise<CellPresence[]> {
  const cells = await allPages((after) =>
    client.call('listCells', { query: after === undefined ? {} : { after } }, { signal }),
  );
  const due = cells
    .map(({ presence }) => presence)
    .filter(({ version }) => version !== io.version || isForAll);
  const newer = due.find(({ version }) => compareVersions(version, io.version) > 0);
  if (newer === undefined) return due;

  throw new SkepError(
    'InvalidStateTransition',
    `${newer.cellId} is running ${escapeText(newer.version)}, which is newer than this client (${io.version})`,
    { hint: 'upgrade this client first' },
  );
}

/** Plans a minor etcd upgrade. Returns undefined if all servers already run that minor version. */
async function planMinorUpgrade({ client, signal, io }: Cli, hosts: readonly CellPresence[], target: string) {
  const { rows } = await client.call('listServers', {}, { signal });
  const pending = pendingServers(
    rows,
    hosts.map(({ cellId }) => cellId),
    target,
  );
  if (pending.length === 0) return undefined;

  const upgraded = rows.filter(({ server, version }) => !pending.includes(server) && version === io.version);
  return {
    target,
    servers: rows.map(({ server }) => server),
    upgraded: upgraded.map(({ server }) => server),
  };
}

async function packReleases(
  cli: Cli,
  folder: string,
  etcds: readonly Etcd[],
  options: Omit<ReleaseOptions, 'etcd'>,
): Promise<ReleaseFile[]> {
  const program = await ownProgram(cli);
  const files: ReleaseFile[] = [];
  for (const etcd of etcds) {
    cli.note(packagingNote(program.version, etcd));
    const path = join(folder, `skep-${program.version}-linux-${etcd.arch}.run`);
    await writeDurably(path, (await makeRelease(cli, program, { ...options, etcd })).bytes);
    files.push(await openReleaseFile(path));
  }
  return files;
}

/** The distribution's package may be older than an etcd release that the user installed earlier. */
function refuseOlder(etcds: readonly Etcd[], running: string): void {
  const older = etcds.find(({ version }) => compareVersions(version, running) < 0);
  if (older === undefined) return;
  throw new SkepError(
    'InvalidStateTransition',
    `${older.from} only provide etcd ${older.version}, but the cluster is running ${running}`,
    { hint: 'remove --etcd, or pass it an etcd release file' },
  );
}

interface Access {
  readonly key: KeyObject | undefined;
  readonly server: Visited;
  /** The hosts on which a new etcd must run. */
  readonly hosts: Visited[];
}

function visitForKey(
  cli: Cli,
  visits: Visits,
  clusterId: string,
  destinations: readonly string[],
): Promise<Access> {
  return fromAny(cli, visits, {
    clusterId,
    destinations,
    none: 'could not get the upgrade signing key from any server',
    hint: "specify a host that has the key with --via USER@HOST. If the cluster was not created with 'skep host add', specify a release file or set SKEP_RELEASE_KEY",
    async ask(host) {
      const key = await findSigningKey([host], cli.io.env['SKEP_RELEASE_KEY']);
      if (key === undefined)
        throw new Error('the host has no release signing key that matches its trusted public key');
      return { key, server: host, hosts: [] };
    },
  });
}

/** Visits every destination that responds. At least one must be among `servers`. */
async function visitForEtcd(
  cli: Cli,
  visits: Visits,
  clusterId: string,
  destinations: readonly string[],
  servers: readonly string[],
): Promise<Access> {
  const server = await fromAny(cli, visits, {
    clusterId,
    destinations,
    none: 'cannot log in to any server',
    hint: 'specify a server with --via USER@HOST, or run this command as root on a server',
    ask: (host) =>
      servers.includes(host.facts.name)
        ? Promise.resolve(host)
        : Promise.reject(new Error('the host is not a server')),
  });

  const visited: Visited[] = [];
  const named = [...new Set(destinations)].map((destination) => ({ destination }));
  await forHosts(cli, named, async ({ destination }) => void visited.push(await visits.visit(destination)));
  const hosts = visited.filter(({ facts }) => facts.cluster === clusterId);
  return { key: await findSigningKey(hosts, cli.io.env['SKEP_RELEASE_KEY']), server, hosts };
}

function hostWith(
  cli: Cli,
  visits: Visits,
  clusterId: string,
  arch: Arch,
  destinations: readonly string[],
): Promise<Visited> {
  return fromAny(cli, visits, {
    clusterId,
    destinations,
    none: `cannot fetch etcd for linux-${arch}: no host with that architecture is reachable over SSH`,
    hint: 'specify a host with that architecture by adding --via USER@HOST',
    ask: (host) =>
      host.facts.arch === arch
        ? Promise.resolve(host)
        : Promise.reject(new Error('it has a different CPU architecture')),
  });
}
