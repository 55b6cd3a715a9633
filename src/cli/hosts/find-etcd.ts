/** Finds an etcd binary for each architecture, from a user-supplied archive or from a host. */
import { readFile } from 'node:fs/promises';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { shellWord } from '../../base/core/text.ts';
import {
  compareVersions,
  etcdVersionIn,
  isTestedUpgrade,
  minorOf,
  missingCorruptionFix,
} from '../../model/etcd-version.ts';
import type { Cli } from '../session/cli.ts';
import { downloadFiles, unpackFiles } from './archives.ts';
import { type EtcdNeeds, type EtcdPlace, placesToLook, programFacts, whyUnfit } from './core/etcd-choice.ts';
import type { Arch } from './core/facts.ts';
import { etcdScript } from './core/scripts.ts';
import { patiently } from './install.ts';
import type { Visited } from './members.ts';
import type { Etcd } from './release.ts';

export interface EtcdSearch {
  readonly arches: readonly Arch[];
  /** Hosts that can supply etcd. The binary must run on all of them. */
  readonly hosts: readonly Visited[];
  readonly places: readonly EtcdPlace[];
  /** User-supplied binaries. Hosts are not searched for these architectures. */
  readonly named: readonly Etcd[];
  /** The version that the cluster runs or is being upgraded to; '' for a new cluster. */
  readonly running: string;
}

const reasonsShown = 6;

/**
 * Returns one etcd per architecture, all with the same minor version. A new cluster gets the newest that runs on all
 * its hosts.
 * @throws InvalidStateTransition listing why each host's etcd is unusable
 */
export async function findEtcds(cli: Cli, search: EtcdSearch): Promise<Etcd[]> {
  const unused = search.named.find(({ arch }) => !search.arches.includes(arch));
  if (unused !== undefined)
    throw refusedFile(
      unused.from,
      `the file is for linux-${unused.arch}, but no host with that architecture needs etcd`,
    );

  return await findMatching(cli, search, search.running || search.named[0]?.version);
}

/** Falls back to an older candidate if the remaining CPUs lack the minor version of a newer one. */
async function findMatching(cli: Cli, search: EtcdSearch, version: string | undefined): Promise<Etcd[]> {
  const [arch, ...arches] = search.arches;
  if (arch === undefined) return [];

  const libcs = search.hosts.filter(({ facts }) => facts.arch === arch).map(({ facts }) => facts.libc);
  const needs = {
    arch,
    running: search.running,
    minor: version && minorOf(version),
    libc: libcs.length > 0 ? Math.min(...libcs) : 0,
  };
  const named = search.named.find((one) => one.arch === arch);
  if (named !== undefined) refuseUnfit(named, needs);

  let failure: unknown;
  for (const etcd of named === undefined ? await fromHosts(cli, search, needs) : [named]) {
    try {
      return [etcd, ...(await findMatching(cli, { ...search, arches }, etcd.version))];
    } catch (error) {
      cli.signal.throwIfAborted();
      failure ??= error;
    }
  }
  throw failure;
}

function refuseUnfit(named: Etcd, needs: EtcdNeeds): void {
  const why = whyUnfit(named, needs);
  if (why === undefined) return;

  const upgrade = `to upgrade the cluster's etcd: skep upgrade --etcd ${shellWord(named.from)} --etcd-minor ${minorOf(named.version)}`;
  const canUpgrade = isTestedUpgrade(needs.running, named.version) && !missingCorruptionFix(named.version);
  throw refusedFile(named.from, why, canUpgrade ? upgrade : undefined);
}

/** At least one candidate, newest first. */
async function fromHosts(
  cli: Cli,
  { hosts, places, running }: EtcdSearch,
  needs: EtcdNeeds,
): Promise<Etcd[]> {
  const wantsNewest = running === '' || places.includes('newest');
  const bySystem = new Map<string, Etcd>();
  const reasons: string[] = [];
  for (const { host, place } of placesToLook(hosts, places, needs.arch)) {
    const { etcd: version, libc } = host.facts;
    // Identical systems offer the same etcd, so one download is enough.
    const system = `${libc} ${version}`;
    if (bySystem.has(system)) continue;

    const known = place === 'own' ? whyUnfit({ version, libc: 0 }, needs) : undefined;
    const got = known ?? (await download(cli, host, place, needs.arch));
    const why = typeof got === 'string' ? got : whyUnfit(got, needs);
    if (typeof got === 'string' || why !== undefined) reasons.push(`\n    ${sourceOf(host, place)}: ${why}`);
    else if (wantsNewest) bySystem.set(system, got);
    else return [got];
  }
  if (bySystem.size > 0) return [...bySystem.values()].sort((a, b) => compareVersions(b.version, a.version));

  const file = `etcd-v${needs.minor ?? '3.5'}.N-linux-${needs.arch === 'x64' ? 'amd64' : 'arm64'}.tar.gz`;
  throw new SkepError(
    'InvalidStateTransition',
    `no compatible etcd for linux-${needs.arch} found on any host, so nothing was changed:${reasons.slice(0, reasonsShown).join('')}`,
    { hint: `download a release from https://github.com/etcd-io/etcd/releases, and add --etcd ${file}` },
  );
}

const sourceOf = ({ destination }: Visited, place: EtcdPlace): string =>
  place === 'own' ? destination : `the packages on ${destination}`;

/** Returns the etcd binary, or an error message on failure. */
async function download(cli: Cli, host: Visited, place: EtcdPlace, arch: Arch): Promise<Etcd | string> {
  try {
    const files = await patiently(cli, cli.note, () => downloadFiles(host.remote, etcdScript(place)));
    const bytes = files.get('etcd')?.bytes ?? Buffer.alloc(0);
    const version = etcdVersionIn(files.get('version')?.bytes.toString() ?? '') ?? '';
    return {
      bytes,
      version,
      arch,
      libc: programFacts(bytes.toString('latin1')).libc,
      from: sourceOf(host, place),
    };
  } catch (error) {
    cli.signal.throwIfAborted();
    return messageOf(error).split('\n').at(-1) ?? '';
  }
}

const refusedFile = (
  path: string,
  why: string,
  hint = 'specify a file from https://github.com/etcd-io/etcd/releases: etcd-vVERSION-linux-ARCH.tar.gz',
): SkepError => new SkepError('InvalidRequest', `--etcd ${path}: ${why}`, { field: '--etcd', hint });

/** Reads an official etcd release archive. The version comes from its directory name. */
export async function readEtcdRelease(path: string): Promise<Etcd> {
  const files = await readFile(path)
    .then(unpackFiles)
    .catch((error: unknown) => {
      throw refusedFile(path, messageOf(error));
    });
  for (const [name, { bytes }] of files) {
    const version = /^etcd-v(\d[\w.+-]*)-linux-\w+\/etcd$/.exec(name)?.[1];
    if (version === undefined) continue;
    const { arch, libc } = programFacts(bytes.toString('latin1'));
    if (arch !== undefined) return { bytes, version, arch, libc, from: path };
  }
  throw refusedFile(path, 'the file contains no etcd binary for Linux on x86_64 or aarch64');
}
