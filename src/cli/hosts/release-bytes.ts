/** The release file format: install.sh with a signed metadata header, followed by an archive. */
import { createHash, createPublicKey, type KeyObject, sign } from 'node:crypto';

export interface ReleaseMetadata {
  readonly version: string;
  readonly arch: string;
  readonly node: string;
  /** The etcd version, or `none` if hosts must provide their own. */
  readonly etcd: string;
  /** The release name on hosts. Defaults to the version plus a prefix of the archive's checksum. */
  readonly release?: string | undefined;
}

export const sha256Of = (data: string | Uint8Array): string =>
  createHash('sha256').update(data).digest('hex');

/** The public key in the format that install.sh pins. */
export const pinOf = (key: KeyObject): string =>
  createPublicKey(key).export({ type: 'spki', format: 'der' }).toString('base64');

/** Patches install.sh to accept only releases signed with this key. An empty `pin` pins no key. */
export const withPinnedKey = (script: string, pin: string): string =>
  script.replace(/^PINNED_KEY='.*'$/m, () => `PINNED_KEY='${pin}'`);

/**
 * Builds the file that packaging/install/release.sh reads.
 * @param sums the checksum of the archive's SHA256SUMS
 * @param key undefined for an unsigned release
 */
export function releaseFileBytes(
  script: string,
  about: ReleaseMetadata,
  payload: Buffer,
  sums: string,
  key: KeyObject | undefined,
): Buffer {
  const sum = sha256Of(payload);
  const signed = [
    '#skep-release 1',
    `#version ${about.version}`,
    `#release ${about.release ?? `${about.version}-${sum.slice(0, 12)}`}`,
    `#arch ${about.arch}`,
    `#node ${about.node}`,
    `#etcd ${about.etcd}`,
    `#payload-bytes ${payload.length}`,
    `#payload-sha256 ${sum}`,
    `#sums-sha256 ${sums}`,
    '',
  ].join('\n');
  const signature = key === undefined ? 'none' : sign(null, Buffer.from(signed), key).toString('base64');
  const header = `#!/bin/sh\n${signed}#signature ${signature}\n`;
  return Buffer.concat([Buffer.from(script.replace('#!/bin/sh\n', () => header)), payload]);
}
