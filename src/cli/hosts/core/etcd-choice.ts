/** Which etcd a release for hosts may have, and where to look for it. */
import { isGoodEtcd, minorOf, missingCorruptionFix } from '../../../model/etcd-version.ts';
import type { Arch, Facts } from './facts.ts';

export interface EtcdNeeds {
  readonly arch: Arch;
  /** The cluster's; undefined: any from 3.4 on. */
  readonly minor: string | undefined;
  /** The cluster's current version stays allowed, so that Skep can still be upgraded and hosts added. */
  readonly running: string;
  /** The minor version of the oldest glibc on which it must run; 0: not known. */
  readonly libc: number;
}

export interface EtcdFacts {
  readonly version: string;
  /** The minor version of the glibc that it needs; 0: none. */
  readonly libc: number;
}

/** Undefined: it fits. */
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

/** What a program for Linux says about itself. @param text its bytes, as latin1 */
export function programFacts(text: string): { arch: Arch | undefined; libc: number } {
  const needed = [...text.matchAll(/GLIBC_2\.(\d+)/g)].map(([, minor]) => Number(minor));
  const arch = text.startsWith('\x7fELF') ? machines[text.charCodeAt(18)] : undefined;
  return { arch, libc: needed.reduce((a, b) => Math.max(a, b), 0) };
}

/** `own`: the etcd that the host has. `package`: that of its distribution. `newest`: the same, from fresh lists. */
export type EtcdPlace = 'own' | 'package' | 'newest';

/** The hosts with that CPU, for each place in turn. A program from the oldest system runs on most others. */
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
