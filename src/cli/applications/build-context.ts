/**
 * Hashes a directory as `docker build` sees it. Timestamps and owners are ignored because they differ between
 * checkouts.
 */
import { createHash, type Hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { lstat, readdir, readFile, readlink } from 'node:fs/promises';
import { posix } from 'node:path';
import picomatch from 'picomatch';
import { errnoOf } from '../../base/core/errno.ts';

interface Rules {
  ignores(path: string): boolean;
  /** A `!` rule may re-include a path inside an ignored directory. */
  readonly hasExceptions: boolean;
}

/** @param ignoreFiles candidate ignore files; the first that exists is used */
export async function contextHash(
  directory: string,
  ignoreFiles: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  const texts = await Promise.all(ignoreFiles.map((path) => readFile(path, 'utf8').catch(() => undefined)));
  const rules = rulesOf(texts.find((text) => text !== undefined) ?? '');
  const sum = createHash('sha256');
  // File names may not be valid UTF-8, and latin1 preserves every byte.
  const onDisk = (path: string) => Buffer.concat([Buffer.from(`${directory}/`), Buffer.from(path, 'latin1')]);

  async function visit(path: string): Promise<void> {
    signal.throwIfAborted();
    const isIgnored = path !== '' && rules.ignores(Buffer.from(path, 'latin1').toString());
    if (isIgnored && !rules.hasExceptions) return;
    try {
      const found = await lstat(onDisk(path));
      if (path !== '' && !isIgnored && !found.isSocket()) {
        sum.update(`${path}\0${found.mode}\0`, 'latin1');
        if (found.isSymbolicLink()) sum.update(await readlink(onDisk(path), 'buffer'));
        if (found.isFile()) sum.update((await fileHash(onDisk(path), signal)).digest());
        sum.update('\0');
      }
      if (!found.isDirectory()) return;
      for (const name of (await readdir(onDisk(path), 'latin1')).sort())
        await visit(path === '' ? name : `${path}/${name}`);
    } catch (error) {
      // Tolerate unreadable paths, such as database files next to the sources. Docker reports them if the build needs
      // them.
      const code = errnoOf(error) ?? '';
      if (!['EACCES', 'EPERM', 'ENOENT', 'ENOTDIR'].includes(code)) throw error;
      if (!isIgnored) sum.update(`${path}\0${code}\0`, 'latin1');
    }
  }

  await visit('');
  return sum.digest('hex');
}

async function fileHash(path: Buffer, signal: AbortSignal): Promise<Hash> {
  const sum = createHash('sha256');
  for await (const chunk of createReadStream(path, { signal })) sum.update(chunk as Buffer);
  return sum;
}

/** Glob options for Docker's patterns, which support only `*`, `**`, `?` and `[…]`. */
const globbing = { dot: true, nonegate: true, literalBrackets: false, strictSlashes: true };

/** As in Docker, a rule also matches everything under its path, and the last matching rule wins. */
function rulesOf(text: string): Rules {
  const lines = text.replace(/^\uFEFF/, '').split('\n');
  const rules = lines.flatMap((line) => {
    const isException = line.trim().startsWith('!');
    const written = line.trim().slice(Number(isException)).trim();
    if (line.startsWith('#') || written === '') return [];
    const glob = posix
      .normalize(written)
      .replace(/^\/(?=.)|(?<=.)\/$/g, '')
      .replace(/\\.|[+()|{}"@!]/g, (sign) => (sign.length > 1 ? sign : `\\${sign}`))
      .replace(/(^|\/)\*\*(?=[^/*])/g, '$1**/*');
    return [{ isException, fits: picomatch(glob, globbing) }];
  });
  const ignores = (path: string): boolean => {
    const upwards = path.split('/').map((_step, at, steps) => steps.slice(0, at + 1).join('/'));
    return rules.findLast(({ fits }) => upwards.some((one) => fits(one)))?.isException === false;
  };
  return { ignores, hasExceptions: rules.some(({ isException }) => isException) };
}
