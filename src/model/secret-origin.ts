/** Whether a person or a commit gave a value. That of a commit counts only while the commit has it. */
import type { SecretVersion } from './secret.ts';

/** The author of what a followed repository changes. That of a person also says how they logged in. */
export const gitActor = 'git';

/** The last value that a person gave, unless git has taken that over. A value of unknown origin is a person's. */
export function personalVersion(versions: readonly SecretVersion[]): SecretVersion | undefined {
  const isOfCommit = ({ origin, by, from }: SecretVersion): boolean => {
    if (origin !== undefined) return origin === 'commit';
    // A rollback repeats a value, and gives none.
    const source = versions.find(({ number }) => number === from);
    return by === gitActor || (source !== undefined && isOfCommit(source));
  };
  const last = versions.find((version) => version.origin !== undefined || !isOfCommit(version));
  return last?.origin === 'commit' ? undefined : last;
}
