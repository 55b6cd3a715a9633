/** Resolves a remote branch or tag to a commit without fetching. */
import { cleanLine } from '../../../base/core/clean-text.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { someOf } from '../../../base/core/text.ts';
import { commitSchema } from '../../../model/follow.ts';
import { movedText, redirectText } from '../core/git-errors.ts';
import type { Source } from '../git.ts';
import type { Session } from './session.ts';

export const refOf = ({ branch, isTag }: Source): string => `refs/${isTag ? 'tags' : 'heads'}/${branch}`;

export async function headOf(session: Session, source: Source): Promise<string> {
  await session.logIn(source);
  const ref = refOf(source);
  // An annotated tag has its own ID. `^{}` dereferences it to the commit.
  const refs = await listRefs(session, source, [ref, `${ref}^{}`]);
  const commit = refs.get(`${ref}^{}`) ?? refs.get(ref);
  if (commit === undefined) throw new SkepError('ResourceNotFound', await missingText(session, source));
  if (commitSchema.safeParse(commit).success) return commit;
  throw new SkepError('Unavailable', 'only repositories with SHA-1 commit IDs are supported');
}

async function listRefs(session: Session, { url, isTag }: Source, refs: readonly string[]) {
  const args = ['ls-remote', isTag ? '--tags' : '--heads', '--', url, ...refs];
  const listed = await session.git(args, session.limits.askMs).catch(async (error: unknown) => {
    if (messageOf(error) !== movedText()) throw error;
    throw new SkepError('Unavailable', redirectText(url, await newUrlOf(session, url, args)));
  });
  return new Map([...listed.matchAll(/^(\w+)\t(.+)$/gm)].map(([, commit, ref = '']) => [ref, commit]));
}

/**
 * Git shows a redirect's target only in its trace. Returns undefined if the target is not a repository, such as a login
 * page.
 */
async function newUrlOf(session: Session, url: string, args: readonly string[]): Promise<string | undefined> {
  const script = 'GIT_TRACE_CURL=1 GIT_TRACE_CURL_NO_DATA=1 git "$@" 2>&1 | grep -i "header: location:" >&2';
  const { stderr } = await session.run(['sh', '-c', script, 'sh', ...args], session.limits.askMs);
  const [, location] = /location: *(\S+)\/info\/refs/i.exec(stderr) ?? [];
  const target = location === undefined ? null : URL.parse(location, url);
  return target?.protocol === 'https:' ? `${target.origin}${target.pathname}` : undefined;
}

async function missingText(session: Session, source: Source): Promise<string> {
  if (source.isTag) return `the repository has no tag ${source.branch}`;
  const names = [...(await listRefs(session, source, [])).keys()].map((ref) =>
    cleanLine(ref.replace('refs/heads/', ''), 60),
  );
  const others =
    names.length === 0
      ? 'Push a branch first'
      : `Available branches: ${someOf(names, 5)}. Run 'skep app follow' again with --branch NAME`;
  return `the repository has no branch ${source.branch}. ${others}`;
}
