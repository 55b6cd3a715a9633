/** Parses the arguments of `skep cp` and resolves the destination, following the rules of `docker cp`. */
import { SkepError } from '../../../base/core/errors.ts';

export interface Remote {
  /** `web`, `web/0`, `web/0:proxy` or `task:night`. */
  readonly name: string;
  readonly path: string;
}

/**
 * Returns undefined for a local path. A sidecar name must be followed by an absolute path, because paths may contain
 * colons.
 */
export function parseRemote(text: string): Remote | undefined {
  const [, name, path] = /^(task:[\w-]+(?=:)|[\w-]+(?:\/\d+)?(?::[\w.-]+(?=:\/))?):(.*)$/s.exec(text) ?? [];
  return name === undefined || path === undefined ? undefined : { name, path };
}

/** Splits a path into segments, dropping `.` and empty ones. */
export const partsOf = (path: string): string[] =>
  path.split('/').filter((part) => part !== '' && part !== '.');

/** `dir/.` means the directory's contents. So do `.`, `..` and `/`, which have no name to use for the copy. */
export const meansContents = (typed: string): boolean => /(^|\/)\.\.?\/*$|^\/+$/.test(typed);

/** Such a path must be a directory, and is followed if it is a symlink. */
export const meansDirectory = (typed: string): boolean => typed.endsWith('/') || meansContents(typed);

export interface Side {
  readonly typed: string;
  /** The absolute path, after resolving any followed symlink. */
  readonly path: string;
  readonly kind: 'directory' | 'file' | 'missing';
}

export interface Placement {
  /** Must already exist. */
  readonly directory: string;
  /** The copy's name in `directory`. If empty, the source's contents go directly into the directory. */
  readonly name: string;
}

/** Throws `InvalidRequest` if the source and target are incompatible. */
export function placeCopy(source: Side, target: Side): Placement {
  const refuse = (message: string, hint?: string): never => {
    throw new SkepError('InvalidRequest', message, { hint });
  };
  if (source.kind === 'file' && meansDirectory(source.typed)) refuse(`${source.typed} is not a directory`);
  if (target.kind === 'directory') {
    const name = meansContents(source.typed) ? '' : (partsOf(source.typed).at(-1) ?? '');
    return { directory: target.path, name };
  }
  if (target.kind === 'file' && source.kind === 'directory')
    refuse(
      `cannot copy a directory to the file ${target.typed}`,
      'specify a directory, or a path that does not exist yet',
    );
  if (source.kind === 'file' && meansDirectory(target.typed))
    refuse(
      `directory ${target.typed} does not exist`,
      'create the directory first, or remove the trailing slash to copy to a file',
    );
  const parts = partsOf(target.path);
  return { directory: `/${parts.slice(0, -1).join('/')}`, name: parts.at(-1) ?? '' };
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** `999:999`, or `999` for both. Undefined for any other text. */
export function parseOwner(text: string): Owner | undefined {
  const [, uid, gid = uid] = /^(\d{1,9})(?::(\d{1,9}))?$/.exec(text) ?? [];
  return uid === undefined ? undefined : { uid: Number(uid), gid: Number(gid) };
}
