/** Implements `Git` with the host's git and OpenSSH. Each call uses a temporary directory and cleans up afterwards. */

import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readFile, realpath, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { type CheckoutAnswer, type CheckoutJob, checkoutAnswerSchema } from '../../../api/gitops/checkout.ts';
import { parseGitUrl } from '../../../api/gitops/git-url.ts';
import type { Clock } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { serialQueue } from '../../../base/serial-queue.ts';
import { hostKeySchema } from '../../../model/follow.ts';
import { gitReason } from '../core/git-errors.ts';
import type { Git } from '../git.ts';
import { comesAfter, fetchHead, writeFiles } from './checkout.ts';
import { headOf } from './refs.ts';
import { type GitLimits, gitLimits, type KeyDirectory, Session } from './session.ts';

interface Reader {
  readonly file: string;
  /** Paths that the reader needs access to in order to start. */
  readonly code: readonly string[];
}

export interface SystemGitOptions {
  /** `folder` and `keys` are emptied at startup, in case a killed agent left files behind. */
  readonly folder: string;
  readonly keys: KeyDirectory;
  readonly clock: Clock;
  readonly reader: () => Promise<Reader>;
  readonly limits?: Partial<GitLimits>;
}

/** Limits concurrent reads, which use disk space. The leader loop needs 8; the rest are for approvals. */
const readsMax = 12;

export function systemGit({ folder, keys, clock, reader, limits }: SystemGitOptions): Git {
  const emptied = (async () => {
    for (const owner of keys.owners()) keys.remove(owner);
    await rm(folder, { recursive: true, force: true });
  })().catch(() => undefined);
  let reads = 0;
  /** Readers run one at a time, because each is a separate Node process. */
  const inTurn = serialQueue();
  async function runInSession<T>(signal: AbortSignal, work: (session: Session) => Promise<T>): Promise<T> {
    await emptied;
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const own = await mkdtemp(join(await realpath(folder), 'work-'));
    try {
      return await work(new Session(own, keys, { ...gitLimits, ...limits }, clock, signal));
    } finally {
      keys.remove(basename(own));
      await rm(own, { recursive: true, force: true, maxRetries: 3 });
    }
  }
  return {
    headOf: (source, signal) => runInSession(signal, (session) => headOf(session, source)),
    hostKeysOf: (url, signal) => runInSession(signal, (session) => hostKeysOf(session, url)),
    keyPair: (key, comment, signal) => runInSession(signal, (session) => keyPair(session, key, comment)),
    async read(source, request, since, signal) {
      if (reads >= readsMax)
        throw new SkepError('Busy', `the server is already fetching ${readsMax} other commits`);
      reads++;
      return await runInSession(signal, async (session) => {
        await session.logIn(source);
        const head = await fetchHead(session, source);
        const files = await writeFiles(session, head.commit);
        const isRewritten = since !== undefined && !(await comesAfter(session, source, head.commit, since));
        const answer = inTurn(async () => readFiles(session, await reader(), { ...request, ...files }));
        return { ...head, isRewritten, ...(await answer) };
      }).finally(() => reads--);
    },
  };
}

/** Parses the files in a Node process that may read only its own code and the checkout, and cannot write or spawn. */
async function readFiles(
  session: Session,
  { file, code }: Reader,
  job: CheckoutJob,
): Promise<CheckoutAnswer> {
  const readable = [...code, ...(await Promise.all(code.map((path) => realpath(path)))), job.root];
  const flags = ['--permission', ...[...new Set(readable)].map((path) => `--allow-fs-read=${path}`)];
  const words = [process.execPath, ...flags, '--max-old-space-size=256', '--no-warnings', file];
  const input = Readable.from([Buffer.from(JSON.stringify(job))]);
  const { status, stderr, output } = await session
    .run(words, session.limits.readMs, { input, env: {} })
    .catch((error: unknown) => {
      // Make the failure permanent, because a retry would block other applications' readers again.
      if (!(error instanceof SkepError) || error.code !== 'Timeout') throw error;
      throw new SkepError('TooLarge', `could not read the commit's files: ${error.message}`);
    });
  if (status === 0) return checkoutAnswerSchema.parse(JSON.parse(output));
  if (stderr.includes('heap out of memory'))
    throw new SkepError('TooLarge', "ran out of memory while reading the commit's files");
  const why = /^\w*Error\b.*/m.exec(stderr)?.[0] ?? `status ${status}`;
  throw new SkepError('Unavailable', `the process reading the commit's files failed: ${gitReason(why)}`);
}

async function hostKeysOf(session: Session, url: string) {
  const { host, port } = parseGitUrl(url);
  const { output, stderr } = await session.run(
    ['ssh-keyscan', '-T', '15', '-p', String(port), host],
    session.limits.askMs,
  );
  const keys = output
    .split('\n')
    .flatMap((line) => hostKeySchema.safeParse(line.replace(/^[^#\s]+ /, '')).data ?? []);
  if (keys.length === 0)
    throw new SkepError(
      'Unavailable',
      `no SSH server is responding on ${host} port ${port}${stderr ? `: ${gitReason(stderr)}` : ''}`,
      {
        hint: "the Git server must be reachable from the cluster's servers",
      },
    );
  return keys.sort().map((key) => {
    const hash = createHash('sha256').update(Buffer.from(key.split(' ')[1] ?? '', 'base64'));
    return { key, fingerprint: `SHA256:${hash.digest('base64').replace(/=+$/, '')}` };
  });
}

async function keyPair(session: Session, given: string | undefined, comment: string) {
  // ssh rejects keys with CRLF line endings or no trailing newline.
  const kept = session.keep('given', `${(given ?? '').replaceAll('\r', '').trim()}\n`);
  const file = given === undefined ? join(dirname(kept), 'new') : kept;
  const keygen = (...args: string[]) =>
    session.run(['ssh-keygen', '-f', file, ...args], session.limits.askMs);
  if (given === undefined) await keygen('-q', '-t', 'ed25519', '-N', '', '-C', '');
  const { status, output, stderr } = await keygen('-y', '-P', '');
  if (status === 127 || (status !== 0 && given === undefined))
    throw new SkepError('Unavailable', gitReason(stderr));
  if (status !== 0)
    throw new SkepError('InvalidRequest', 'the SSH private key is invalid or protected by a passphrase', {
      field: 'key',
      hint: 'omit --key to have Skep generate a deploy key',
    });
  const publicKey = [...output.trim().split(' ').slice(0, 2), comment].join(' ');
  return { key: await readFile(file, 'utf8'), publicKey };
}
