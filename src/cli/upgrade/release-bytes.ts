/** The format of a release file: install.sh, signed lines that say what the file is, and an archive. */
import { createHash, createPublicKey, type KeyObject, sign } from 'node:crypto';

export interface About {
  readonly version: string;
  readonly arch: string;
  readonly node: string;
  /** `none`: hosts need one of their own. */
  readonly etcd: string;
  /** Its name on hosts. Default: the version and the start of the archive's checksum. */
  readonly release?: string | undefined;
}

export const sha256Of = (data: string | Uint8Array): string =>
  createHash('sha256').update(data).digest('hex');

/** The public half, as install.sh pins it. */
export const pinOf = (key: KeyObject): string =>
  createPublicKey(key).export({ type: 'spki', format: 'der' }).toString('base64');

/** install.sh, changed so that it takes only releases signed for this public key; '' pins none. */
export const pinning = (script: string, pin: string): string =>
  script.replace(/^PINNED_KEY='.*'$/m, () => `PINNED_KEY='${pin}'`);

/**
 * packaging/install/release.sh reads what this returns.
 * @param sums the checksum of the archive's SHA256SUMS
 * @param key undefined: unsigned
 */
export function releaseFileBytes(
  script: string,
  about: About,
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
