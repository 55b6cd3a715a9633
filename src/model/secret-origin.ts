/** Tracks whether a user or a commit set a secret. A commit's value only applies while the commit contains it. */
import type { SecretVersion } from './secret.ts';

/** The actor for changes deployed from Git. A user's actor string also includes how they authenticated. */
export const gitActor = 'git';

/**
 * Returns the last version set by a user, unless Git has taken it over. Versions of unknown origin are attributed to a
 * user.
 */
export function personalVersion(versions: readonly SecretVersion[]): SecretVersion | undefined {
  const isOfCommit = ({ origin, by, from }: SecretVersion): boolean => {
    if (origin !== undefined) return origin === 'commit';
    // A rollback inherits the origin of the version it restores.
    const source = versions.find(({ number }) => number === from);
    return by === gitActor || (source !== undefined && isOfCommit(source));
  };
  const last = versions.find((version) => version.origin !== undefined || !isOfCommit(version));
  return last?.origin === 'commit' ? undefined : last;
}
