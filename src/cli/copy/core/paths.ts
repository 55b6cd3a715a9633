/** Reads the arguments of `skep cp`, and decides where a copy goes. The rules are those of `docker cp`. */
import { SkepError } from '../../../base/core/errors.ts';

export interface Remote {
  /** `web`, `web/0`, `web/0:proxy` or `task:night`. */
  readonly name: string;
  readonly path: string;
}

/** Undefined: it is a path of this machine. A sidecar needs an absolute path behind it, because a path may have a colon. */
export function parseRemote(text: string): Remote | undefined {
  const [, name, path] = /^(task:[\w-]+(?=:)|[\w-]+(?:\/\d+)?(?::[\w.-]+(?=:\/))?):(.*)$/s.exec(text) ?? [];
  return name === undefined || path === undefined ? undefined : { name, path };
}

/** The parts of a path, without `.` and empty ones. */
export const partsOf = (path: string): string[] =>
  path.split('/').filter((part) => part !== '' && part !== '.');

/** `dir/.` means what is in the directory. So do `.`, `..` and `/`, which have no name to give to a copy. */
export const meansContents = (typed: string): boolean => /(^|\/)\.\.?\/*$|^\/+$/.test(typed);

/** A path that ends so must be a directory, and a link there is followed. */
export const meansDirectory = (typed: string): boolean => typed.endsWith('/') || meansContents(typed);

export interface Side {
  readonly typed: string;
  /** Absolute, and after the link that was followed. */
  readonly path: string;
  readonly kind: 'directory' | 'file' | 'missing';
}

export interface Placement {
  /** It exists, or the copy fails. */
  readonly directory: string;
  /** The name of the copy in it. '': the contents of the source go into the directory itself. */
  readonly name: string;
}

/** Throws `InvalidRequest` when the two do not fit together. */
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
