/** The version gate: a release talks only to itself and its predecessor. */

export const currentRelease = '0.6';
export const previousRelease = '0.5';

/** The record formats that those two releases introduced. */
export const currentFormat = 7;
export const previousFormat = 6;

const minorsPerMajor = 1_000;

/** Orders releases, ignoring patches. NaN for anything that is not a version, which then passes every check. */
function rankOf(version: string): number {
  const [, major, minor] = /^(\d+)\.(\d+)/.exec(version) ?? [];
  return Number(major) * minorsPerMajor + Number(minor);
}

const [currentRank, previousRank] = [rankOf(currentRelease), rankOf(previousRelease)];

/** Whether a peer with this version would lose the fields that this release adds. */
export const isEarlierRelease = (version: string): boolean => rankOf(version) < currentRank;

/** Whether this release refuses to talk to a peer with this version. A much newer peer does the refusing itself. */
export const isUnsupported = (version: string): boolean => rankOf(version) < previousRank;

/** The release that must be installed between two versions, if they are not neighbours. */
export function skippedRelease(from: string, to: string): string | undefined {
  const [low, high] = [Math.min(rankOf(from), rankOf(to)), Math.max(rankOf(from), rankOf(to))];
  const nextMajor = (Math.floor(low / minorsPerMajor) + 1) * minorsPerMajor;
  if (!(high > low + 1) || high === nextMajor) return undefined;

  const next = rankOf(from) === low ? low + 1 : high - 1;
  return `${Math.floor(next / minorsPerMajor)}.${next % minorsPerMajor}`;
}
