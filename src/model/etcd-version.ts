/** Versions of etcd. A cluster changes its minor version only on request, because an older one cannot open the data of a newer one. */

/** Extracts the version from the output of `etcd --version`. */
export const etcdVersionIn = (text: string): string | undefined =>
  /etcd Version: (\d+\.\d+\.[\w.+-]+)/.exec(text)?.[1];

/** Returns `3.4` for `3.4.23`. */
export const minorOf = (version: string): string => version.split('.', 2).join('.');

/** Servers join as learners, which requires etcd 3.4 or later. */
export const isGoodEtcd = (version: string): boolean => /^3\.([4-9]|\d\d)\.[\w.+-]+$/.test(version);

export const compareVersions = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true });

const missingFix = (version: string, fixes: readonly string[]): string | undefined =>
  fixes.find((fix) => minorOf(fix) === minorOf(version) && compareVersions(version, fix) < 0);

/** etcd's recommended minimum, if this version is below it. Earlier releases can corrupt their data. */
export const missingCorruptionFix = (version: string): string | undefined =>
  missingFix(version, ['3.4.22', '3.5.6']);

/** The release that fixes stale reads after a process pause, if this version predates it. */
export const missingStaleReadFix = (version: string): string | undefined =>
  missingFix(version, ['3.5.28', '3.6.9']);

/**
 * The minor upgrades that the `security-updates` reliability scenario covers. etcd's guide for 3.6 also requires 3.5.26 or
 * later on every member, so that step needs a check of the patch version.
 */
export const testedUpgrades: ReadonlyMap<string, string> = new Map([['3.4', '3.5']]);

export const isTestedUpgrade = (from: string, to: string): boolean =>
  testedUpgrades.get(minorOf(from)) === minorOf(to);

/** etcd 3.4 had its last release in June 2026. */
export const isEndOfLife = (version: string): boolean => minorOf(version) === '3.4';

/** A release with this file may raise the minor version of a server's etcd, once. The file holds a unique ID. */
export const upgradePermitFile = 'etcd-upgrade';
