/** Builds tar's arguments and parses its output. */
import { SkepError } from '../../../base/core/errors.ts';

export const tarFlags = ['--numeric-owner', '--xattrs', '--xattrs-include=*', '--acls', '--file=-'];

export function programFailure(
  program: string,
  { status, stderr }: { readonly status: number; readonly stderr: string },
): SkepError {
  const lines = stderr.split('\n').filter((line) => line !== '' && !line.includes('Removing leading'));
  const full = lines.find((line) => /No space left|quota exceeded|Wrote only/i.test(line));
  const reason = full ?? lines[0] ?? `${program} exited with status ${status}`;
  return new SkepError(full === undefined ? 'Unavailable' : 'InsufficientResources', reason.slice(0, 500));
}

const damage = /Unexpected EOF|not look like a tar|Skipping to next header|Archive is compressed|Malformed/;

export function archiveRefusal(stderr: string, isDamaged = damage.test(stderr)): SkepError {
  const why = stderr.replace(/^tar: /, '');
  const [, outside] = /^(.*): Member name contains '\.\.'$/.exec(why) ?? [];
  if (outside !== undefined)
    return new SkepError('InvalidRequest', `the archive contains a path outside the volume: ${outside}`, {
      hint: 'create the archive from inside the directory: tar -C DIRECTORY -c .',
    });
  const what = isDamaged ? 'is not a complete tar or tar.gz file' : 'cannot be extracted';
  return new SkepError('InvalidRequest', `the archive ${what}: ${why}`);
}

const quoted = String.raw`"((?:[^"\\]|\\.)*)"`;
const listedPattern = new RegExp(
  String.raw`^([-C?hdlpbc])\S{9,} +\S+ +(\d+)[^"]*${quoted}(?: link to ${quoted})?`,
);
const escapes: Record<string, string> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/** Unescapes a path from tar's output. Each character of the result represents one byte. */
const pathOf = (text: string): string =>
  text
    .replace(/\\(?:([0-7]{3})|(.))/g, (_, octal: string | undefined, char: string) =>
      octal === undefined ? (escapes[char] ?? char) : String.fromCharCode(Number.parseInt(octal, 8)),
    )
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/');

/** A line of `tar -vv --quoting-style=c`. Only a regular file has `size`, and only a hard link `sameAs`. */
export function listedEntry(line: string): { name: string; size?: number; sameAs?: string } | undefined {
  const [, kind, size, text = '', other = ''] = listedPattern.exec(line) ?? [];
  if (kind === undefined) return undefined;
  const name = pathOf(text);
  if (kind === 'h') return { name, sameAs: pathOf(other) };
  return '-C?'.includes(kind) ? { name, size: Number(size) } : { name };
}
