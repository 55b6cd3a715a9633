/** Reads from /proc/self/mountinfo whether a directory is read-only; see proc_pid_mountinfo(5). */

export interface MountState {
  /** Whether this process's mount is read-only. */
  readonly isReadOnly: boolean;
  /** Whether the file system itself is read-only. */
  readonly isDiskReadOnly: boolean;
}

/**
 * Returns undefined if the text is not valid mountinfo.
 * @param path must have its symlinks resolved
 */
export function mountOf(mountinfo: string, path: string): MountState | undefined {
  let found: { readonly place: string; readonly state: MountState } | undefined;
  for (const line of mountinfo.split('\n')) {
    const [own = '', disk = ''] = line.split(' - ');
    const [, , , , escaped, options = ''] = own.split(' ');
    if (escaped === undefined) continue;
    const place = escaped.replace(/\\(\d{3})/g, (_, code: string) =>
      String.fromCharCode(Number.parseInt(code, 8)),
    );
    const isAbove = path === place || path.startsWith(place === '/' ? '/' : `${place}/`);
    // The last of several mounts on one directory hides the others.
    if (!isAbove || place.length < (found?.place.length ?? 0)) continue;
    const isReadOnly = options.split(',').includes('ro');
    const isDiskReadOnly = (disk.split(' ')[2] ?? '').split(',').includes('ro');
    found = { place, state: { isReadOnly, isDiskReadOnly } };
  }
  return found?.state;
}
