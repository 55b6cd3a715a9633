/** Reads a release file and its checksum, and upgrades this host with the install.sh that was installed here. */

import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { UpgradeAction } from '../../api/auth/server-shapes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { parseReleaseHeader, type ReleaseHeader } from '../core/bundle.ts';
import type { Cli } from '../session/cli.ts';

export type HostAction = Exclude<UpgradeAction, 'last'>;

/**
 * Returns the exit status of install.sh.
 * @throws SkepError InvalidStateTransition when install.sh did not install this program
 */
export async function upgradeHere(
  { io, flags }: Cli,
  action: HostAction,
  file: string,
  isForced: boolean,
): Promise<number> {
  const script = join(dirname(process.argv[1] ?? '/'), 'install.sh');
  // The npm package also has an install.sh, but no bundled Node.
  if (
    !io.exists(script) ||
    !io.exists(join(dirname(script), 'node')) ||
    process.argv[1]?.endsWith('skep.mjs') !== true
  ) {
    throw new SkepError('InvalidStateTransition', 'this copy of skep was not installed by install.sh', {
      hint: `install the release file on this host: sudo sh ${file}`,
    });
  }
  const words = {
    install: ['--from-file', file],
    check: ['--check', '--from-file', file],
    rollback: ['--rollback', ...(isForced ? ['--force'] : [])],
  };
  const yes = flags.yes === true ? ['--yes'] : [];
  const child = spawn('sh', [script, ...words[action], ...yes], { stdio: 'inherit' });
  return await new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code) => resolve(code ?? 1));
  });
}

const headerBytes = 2_048;
/** The size of one frame to a host. */
const chunkBytes = 256 * 1_024;

export interface ReleaseFile extends ReleaseHeader {
  readonly path: string;
  readonly bytes: number;
  readonly sha256: string;
}

/** Throws `InvalidRequest` if the file is unreadable or not a release. */
export async function openReleaseFile(path: string): Promise<ReleaseFile> {
  try {
    const header = parseReleaseHeader(await beginning(path));
    if (header === undefined) throw new Error('this is not a release file');
    const hash = createHash('sha256');
    let bytes = 0;
    for await (const chunk of chunksOf(path)) {
      hash.update(chunk);
      bytes += chunk.length;
    }
    return { ...header, path, bytes, sha256: hash.digest('hex') };
  } catch (error) {
    throw new SkepError('InvalidRequest', `${path}: ${messageOf(error)}`, {
      field: 'FILE',
      hint: "specify a skep-VERSION-linux-ARCH.run file, as built by 'npm run release'",
      cause: error,
    });
  }
}

export function chunksOf(path: string): AsyncIterable<Uint8Array> {
  return createReadStream(path, { highWaterMark: chunkBytes });
}

async function beginning(path: string): Promise<string> {
  const file = await open(path);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(headerBytes), 0, headerBytes, 0);
    return buffer.toString('latin1', 0, bytesRead);
  } finally {
    await file.close();
  }
}
