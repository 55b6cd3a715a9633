/** The interface to the paths of a host that containers mount. */

import type { Clock } from '../../base/clock.ts';
import type { HostMounts } from '../../model/host-mounts.ts';
import type { Owner } from '../core/isolation.ts';

export interface ResolvedPath {
  /** Without links. Of a path that is missing, the part that exists is resolved. */
  readonly path: string;
  /** Tells one file from every other. Undefined: it is missing. */
  readonly inode: string | undefined;
}

export interface HostPaths {
  /** What the settings allow, each path as it is written and without links. */
  allowed(): Promise<HostMounts>;
  resolve(path: string): Promise<ResolvedPath>;
  /** Makes the directory and those above it. */
  makeFolder(path: string, owner?: Owner): Promise<void>;
  ownerOf(path: string): Promise<Owner>;
  give(path: string, owner: Owner): Promise<void>;
  /** A hash of the names, sizes and times of everything in a directory. It reads no file contents. */
  fingerprint(path: string, call: { readonly clock: Clock; readonly signal: AbortSignal }): Promise<string>;
  isEmptyFolder(path: string): Promise<boolean>;
}
