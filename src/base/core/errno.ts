/** Identifies failed system calls, including those caused by temporary resource shortages. */

/** `ENOSPC` and the like, from the error or its causes; undefined when no system call failed. */
export function errnoOf(error: unknown): string | undefined {
  for (let one = error, depth = 0; one instanceof Error && depth < 5; one = one.cause, depth++) {
    const { code } = one as { readonly code?: unknown };
    if (typeof code === 'string' && /^E[A-Z0-9]+$/.test(code)) return code;
  }
  return undefined;
}

/** Returns a `catch` handler that turns these system errors into undefined, and rethrows any other. */
export const ignoreErrno =
  (...codes: readonly string[]) =>
  (error: unknown): undefined => {
    if (!codes.includes(errnoOf(error) ?? '')) throw error;
  };

export const ignoreMissing = ignoreErrno('ENOENT');

/** Also ignores a path through a file or a symbolic link that must not be followed. */
export const ignoreBadPath = ignoreErrno('ENOENT', 'ENOTDIR', 'ELOOP');

/**
 * Errors of full, read-only or broken disks, and of missing descriptors, memory or processes. The same call may work
 * later.
 */
const shortages: ReadonlySet<string> = new Set([
  'ENOSPC',
  'EDQUOT',
  'EROFS',
  'EIO',
  'EMFILE',
  'ENFILE',
  'ENOMEM',
  'ENOBUFS',
  'EAGAIN',
]);

/** Whether the error is a resource shortage on the host, and so worth retrying later. */
export function isShortage(error: unknown): boolean {
  return shortages.has(errnoOf(error) ?? '');
}
