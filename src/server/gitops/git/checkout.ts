/** Fetches a commit and checks it out, without creating symlinks that point outside the checkout. */
import { createReadStream } from 'node:fs';
import { mkdir, readFile, rm, symlink, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pathInCheckout } from '../../../api/gitops/checkout.ts';
import { cleanLine } from '../../../base/core/clean-text.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { secretMaxBytes } from '../../../model/secret-use.ts';
import type { Source } from '../git.ts';
import { refOf } from './refs.ts';
import type { Session } from './session.ts';

const fetchDepth = (session: Session, source: Source, depth: number) =>
  session.git(
    [
      'fetch',
      '-q',
      '--no-tags',
      '--no-recurse-submodules',
      `--depth=${depth}`,
      '--',
      source.url,
      `+${refOf(source)}:refs/tags/followed`,
    ],
    session.limits.fetchMs,
  );

export async function fetchHead(
  session: Session,
  source: Source,
): Promise<{ commit: string; subject: string }> {
  await session.git(['init', '-q', '--bare', '--template=']);
  await fetchDepth(session, source, 1);
  const [commit = '', subject = ''] = (
    await session.git(['log', '-1', '--format=%H%n%s', 'followed', '--'])
  ).split('\n');
  return { commit, subject: cleanLine(subject, 100) };
}

/** Whether `commit` descends from `since`. Deepens the fetch in steps, since most pushes have few commits. */
export async function comesAfter(
  session: Session,
  source: Source,
  commit: string,
  since: string,
): Promise<boolean> {
  // A commit lists its parents even if they were not fetched.
  const [header = ''] = (await session.git(['cat-file', 'commit', commit])).split('\n\n');
  if (commit === since || header.split('\n').includes(`parent ${since}`)) return true;
  for (const depth of [20, 1_000]) {
    try {
      await fetchDepth(session, source, depth);
    } catch (error) {
      if (error instanceof SkepError && error.code === 'TooLarge') return false;
      throw error;
    }
    const { status } = await session.run(
      ['git', 'merge-base', '--is-ancestor', since, commit],
      session.limits.readMs,
    );
    if (status === 0) return true;
  }
  return false;
}

const linkMaxBytes = 4_095;

const lfsPointer = /^version https:\/\/git-lfs\S+\noid sha256:/;

/** Returns the checkout directory and all of the commit's symlinks. Links that point outside it remain plain files. */
export async function writeFiles(session: Session, commit: string) {
  const { folder, limits } = session;
  const listed = (await session.git(['ls-tree', '-r', '-t', '-l', '-z', commit])).split('\0').slice(0, -1);
  const entries = listed.map((line) => {
    const [, mode, size, path = ''] = /^(\d+) \w+ \w+ +(\S+)\t(.*)$/s.exec(line) ?? [];
    return { isLink: mode === '120000', isSubmodule: mode === '160000', bytes: Number(size) || 0, path };
  });
  // A small download can hold a huge tree.
  if (entries.length > limits.files || entries.reduce((sum, { bytes }) => sum + bytes, 0) > limits.bytes)
    throw session.tooLarge();
  const root = join(folder, 'files');
  await mkdir(join(folder, 'repository/info'), { recursive: true });
  // These attributes could expand files beyond their size in the tree.
  await session.write('repository/info/attributes', '* -ident -working-tree-encoding\n');
  await session.run(['mkdir', root], limits.readMs);
  await session.git([`--work-tree=${root}`, 'read-tree', '--reset', '-u', commit]);
  const links = new Map<string, string>();
  const encrypted: string[] = [];
  const unfetched = entries.flatMap(({ isSubmodule, path }) => (isSubmodule ? path : []));
  // Skip non-UTF-8 paths, which a Compose file cannot refer to.
  for (const { isLink, bytes, path } of entries.filter((one) => !one.path.includes('\ufffd'))) {
    if (isLink) {
      const target = bytes > linkMaxBytes ? '' : await readFile(join(root, path), 'utf8');
      links.set(path, target === '' || target.includes('\0') ? '/' : target);
    } else if (bytes > 0) {
      const beginning = await text(createReadStream(join(root, path), { end: 200 }));
      if (lfsPointer.test(beginning)) unfetched.push(path);
      if (beginning.startsWith('\0GITCRYPT\0')) encrypted.push(path);
      // Reset the mtime of large files, because it is part of the directory digest.
      if (bytes > secretMaxBytes) await utimes(join(root, path), 0, 0);
    }
  }
  for (const [path, target] of links) {
    if (pathInCheckout(links, path) === undefined) continue;
    await rm(join(root, path));
    await symlink(target, join(root, path));
  }
  return { root, links: [...links], unfetched, encrypted };
}
