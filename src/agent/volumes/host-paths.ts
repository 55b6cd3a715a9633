/** The interface to the host paths that containers mount. */

import type { MountSource } from '../../api/applications/compose-projects.ts';
import type { Clock } from '../../base/clock.ts';
import type { HostMounts } from '../../model/host-mounts.ts';
import type { Owner } from '../core/isolation.ts';

export interface ResolvedPath {
  /** The path with symlinks resolved. For a missing path, only the existing part is resolved. */
  readonly path: string;
  /** Uniquely identifies the file. Undefined if it does not exist. */
  readonly inode: string | undefined;
}

export interface HostPaths {
  /** Returns the paths that the settings allow, both as written and with symlinks resolved. */
  allowed(): Promise<HostMounts>;
  resolve(path: string): Promise<ResolvedPath>;
  /** Creates the directory and its parents. */
  makeFolder(path: string, owner?: Owner): Promise<void>;
  ownerOf(path: string): Promise<Owner>;
  give(path: string, owner: Owner): Promise<void>;
  /** A hash of the names, sizes and times of everything in a directory. It reads no file contents. */
  fingerprint(path: string, call: { readonly clock: Clock; readonly signal: AbortSignal }): Promise<string>;
  describe(path: string): Promise<MountSource>;
  isEmptyFolder(path: string): Promise<boolean>;
}
