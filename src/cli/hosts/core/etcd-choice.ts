/** Decides which etcd binary a host release can bundle and where to find it. */
import { isGoodEtcd, minorOf, missingCorruptionFix } from '../../../model/etcd-version.ts';
import type { Arch, Facts } from './facts.ts';

export interface EtcdNeeds {
  readonly arch: Arch;
  /** The cluster's minor version. If undefined, 3.4 or later is accepted. */
  readonly minor: string | undefined;
  /** The cluster's current version stays allowed, so that Skep can still be upgraded and hosts added. */
  readonly running: string;
  /** Minor version of the oldest glibc that etcd must run on, or 0 if unknown. */
  readonly libc: number;
}

export interface EtcdFacts {
  readonly version: string;
  /** The required glibc minor version, or 0 if there is no requirement. */
  readonly libc: number;
}

/** Explains why this etcd is incompatible, or returns undefined if it is usable. */
export function whyUnfit({ version, libc }: EtcdFacts, needs: EtcdNeeds): string | undefined {
  if (!isGoodEtcd(version)) return `etcd ${version || '(unknown version)'}, but Skep requires 3.4 or later`;
  if (needs.minor !== undefined && minorOf(version) !== needs.minor)
    return `etcd ${version}, but the cluster requires ${needs.minor}`;
  if (needs.libc > 0 && libc > needs.libc)
    return `etcd ${version} requires glibc 2.${libc}, but one host has 2.${needs.libc}`;

  const minimum = version === needs.running ? undefined : missingCorruptionFix(version);
  return minimum && `etcd ${version} has known data corruption bugs, so Skep requires ${minimum} or later`;
}

const machines: Readonly<Record<number, Arch>> = { 62: 'x64', 183: 'arm64' };

/**
 * Reads the architecture and required glibc version from a Linux binary.
 * @param text the binary, decoded as latin1
 */
export function programFacts(text: string): { arch: Arch | undefined; libc: number } {
  const needed = [...text.matchAll(/GLIBC_2\.(\d+)/g)].map(([, minor]) => Number(minor));
  const arch = text.startsWith('\x7fELF') ? machines[text.charCodeAt(18)] : undefined;
  return { arch, libc: needed.reduce((a, b) => Math.max(a, b), 0) };
}

/**
 * `own`: the etcd installed on the host. `package`: the distribution's package. `newest`: the package after refreshing
 * the package lists.
 */
export type EtcdPlace = 'own' | 'package' | 'newest';

/**
 * Lists the hosts of this architecture for each source in turn. Older systems are preferred, since their binaries run
 * on most others.
 */
export function placesToLook<T extends { readonly facts: Facts }>(
  hosts: readonly T[],
  places: readonly EtcdPlace[],
  arch: Arch,
): { host: T; place: EtcdPlace }[] {
  const isMember = ({ facts }: T): number => Number(facts.cluster !== '');
  const ordered = hosts
    .filter(({ facts }) => facts.arch === arch)
    .toSorted((a, b) => isMember(b) - isMember(a) || a.facts.libc - b.facts.libc);
  return places.flatMap((place) =>
    ordered.filter(({ facts }) => place !== 'own' || facts.etcd !== '').map((host) => ({ host, place })),
  );
}
