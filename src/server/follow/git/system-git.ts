/** The host's git and OpenSSH. Each call works in a new directory, and leaves nothing behind. */
import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readFile, realpath, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type CheckoutAnswer, type CheckoutJob, checkoutAnswerSchema } from '../../../api/follow/checkout.ts';
import { parseGitUrl } from '../../../api/follow/git-url.ts';
import type { Clock } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { commitSchema, hostKeySchema } from '../../../model/follow.ts';
import { gitReason } from '../core/git-errors.ts';
import type { Git, Source } from '../git.ts';
import { comesAfter, fetchHead, writeFiles } from './checkout.ts';
import { type GitLimits, gitLimits, Session } from './session.ts';

interface Reader {
  readonly file: string;
  /** What it must read to start. */
  readonly code: readonly string[];
}

export interface SystemGitOptions {
  /** It is emptied before the first call. */
  readonly folder: string;
  readonly clock: Clock;
  readonly reader: () => Promise<Reader>;
  readonly limits?: Partial<GitLimits>;
}

/** Each takes room on the disk, and a process of Node. */
const readsMax = 4;

export function systemGit({ folder, clock, reader, limits }: SystemGitOptions): Git {
  let emptied: Promise<void> | undefined;
  let reads = 0;
  async function inSession<T>(signal: AbortSignal, work: (session: Session) => Promise<T>): Promise<T> {
    emptied ??= rm(folder, { recursive: true, force: true }).catch(() => undefined);
    await emptied;
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const own = await mkdtemp(join(await realpath(folder), 'work-'));
    try {
      return await work(new Session(own, { ...gitLimits, ...limits }, clock, signal));
    } finally {
      await rm(own, { recursive: true, force: true, maxRetries: 3 });
    }
  }
  return {
    headOf: (source, signal) => inSession(signal, (session) => headOf(session, source)),
    hostKeysOf: (url, signal) => inSession(signal, (session) => hostKeysOf(session, url)),
    keyPair: (key, comment, signal) => inSession(signal, (session) => keyPair(session, key, comment)),
    async read(source, request, since, signal) {
      if (reads >= readsMax) throw new SkepError('Busy', `the server is fetching ${readsMax} other commits`);
      reads++;
      return await inSession(signal, async (session) => {
        await session.logIn(source);
        const head = await fetchHead(session, source);
        const files = await writeFiles(session, head.commit);
        const isRewritten = since !== undefined && !(await comesAfter(session, source, head.commit, since));
        return {
          ...head,
          isRewritten,
          ...(await readFiles(session, await reader(), { ...request, ...files })),
        };
      }).finally(() => reads--);
    },
  };
}

async function headOf(session: Session, source: Source): Promise<string> {
  await session.logIn(source);
  const ref = `refs/heads/${source.branch}`;
  const listed = await session.git(['ls-remote', '--heads', '--', source.url, ref], session.limits.askMs);
  const [commit] =
    listed
      .split('\n')
      .find((line) => line.endsWith(`\t${ref}`))
      ?.split('\t') ?? [];
  if (commit === undefined)
    throw new SkepError('Unavailable', `the repository has no branch ${source.branch}`);
  if (commitSchema.safeParse(commit).success) return commit;
  throw new SkepError('Unavailable', 'the repository does not name its commits by SHA-1');
}

/** Node lets this process read only its code and the checkout. It may write nothing and start nothing. */
async function readFiles(
  session: Session,
  { file, code }: Reader,
  job: CheckoutJob,
): Promise<CheckoutAnswer> {
  const readable = [...code, ...(await Promise.all(code.map((path) => realpath(path)))), job.root];
  const flags = ['--permission', ...[...new Set(readable)].map((path) => `--allow-fs-read=${path}`)];
  const words = [process.execPath, ...flags, '--max-old-space-size=256', '--no-warnings', file];
  const input = Readable.from([Buffer.from(JSON.stringify(job))]);
  const { status, said, output } = await session.run(words, session.limits.readMs, { input, env: {} });
  if (status === 0) return checkoutAnswerSchema.parse(JSON.parse(output));
  if (said.includes('heap out of memory')) throw new SkepError('TooLarge', 'its files need too much memory');
  const why = /^\w*Error\b.*/m.exec(said)?.[0] ?? `status ${status}`;
  throw new SkepError('Unavailable', `the process that reads the files failed: ${gitReason(why)}`);
}

async function hostKeysOf(session: Session, url: string) {
  const { host, port } = parseGitUrl(url);
  const { output, said } = await session.run(
    ['ssh-keyscan', '-T', '15', '-p', String(port), host],
    session.limits.askMs,
  );
  const keys = output
    .split('\n')
    .flatMap((line) => hostKeySchema.safeParse(line.replace(/^[^#\s]+ /, '')).data ?? []);
  if (keys.length === 0)
    throw new SkepError(
      'Unavailable',
      `no SSH server answers at port ${port} of ${host}${said ? `: ${gitReason(said)}` : ''}`,
      {
        hint: 'the servers of the cluster must reach it',
      },
    );
  return keys.sort().map((key) => {
    const hash = createHash('sha256').update(Buffer.from(key.split(' ')[1] ?? '', 'base64'));
    return { key, fingerprint: `SHA256:${hash.digest('base64').replace(/=+$/, '')}` };
  });
}

async function keyPair(session: Session, given: string | undefined, comment: string) {
  const keygen = (...args: string[]) =>
    session.run(['ssh-keygen', '-f', 'key', ...args], session.limits.askMs);
  // ssh refuses a key with the line ends of Windows, or without the last one.
  if (given !== undefined) await session.write('key', `${given.replaceAll('\r', '').trim()}\n`);
  else await keygen('-q', '-t', 'ed25519', '-N', '', '-C', '');
  const { status, output, said } = await keygen('-y', '-P', '');
  if (status === 127 || (status !== 0 && given === undefined))
    throw new SkepError('Unavailable', gitReason(said));
  if (status !== 0)
    throw new SkepError('InvalidRequest', 'this is no private key for SSH, or it has a passphrase', {
      field: 'key',
      hint: 'leave --key out, and Skep makes a deploy key',
    });
  const publicKey = [...output.trim().split(' ').slice(0, 2), comment].join(' ');
  return { key: await readFile(join(session.folder, 'key'), 'utf8'), publicKey };
}
