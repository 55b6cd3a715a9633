/**
 * Release files for tests: full releases of one build under different versions, and tiny files that are rejected before
 * unpacking. Used by test/e2e/install/release.test.ts and upgrade.test.ts.
 */
import { execFileSync } from 'node:child_process';
import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { copyInstaller, wholeInstallScript } from '../../../scripts/install-script.ts';
import { archive, releaseBytes, writeSums } from '../../../scripts/release-file.ts';
import { madeOnce, sharedDirectory } from '../made-once.ts';
import { copyProgram } from '../program.ts';
import { checkout } from './install.ts';

export interface ReleaseFactory {
  readonly folder: string;
  /** The directory of the built program. */
  readonly program: string;
  /** Returns the path of a full, signed release with this version. */
  whole(version: string): string;
  /** Returns the path of a signed file with a dummy payload. */
  tiny(name: string, options?: TinyOptions): string;
  /** A signed release whose Node only prints the version. For the `cli` role. */
  small(version: string): string;
  remove(): void;
}

export interface TinyOptions {
  readonly arch?: string;
  /** A different signing key, or null to leave the file unsigned. */
  readonly key?: KeyObject | null;
  /** Corrupts the file after signing. */
  readonly damage?: (bytes: Buffer) => Buffer;
}

/** Reuses whatever other test files in this run have built. `remove` deletes this factory's own files. */
export function releaseFactory(): ReleaseFactory {
  const folder = mkdtempSync(join(tmpdir(), 'skep-releases-'));
  const made = sharedDirectory() ?? join(folder, 'made');
  mkdirSync(made, { recursive: true });
  const keyFile = join(madeOnce(made, 'key', writeKey), 'key.pem');
  const privateKey = createPrivateKey(readFileSync(keyFile));
  const env = { ...process.env, SKEP_RELEASE_KEY: keyFile };
  const script = (name: string, ...args: string[]): void => {
    execFileSync(process.execPath, [join(checkout, 'scripts', name), ...args], { env, stdio: 'pipe' });
  };
  const program = madeOnce(made, 'program', (to) => {
    copyProgram(to);
    writeFileSync(join(to, 'install.sh'), wholeInstallScript(checkout, privateKey));
  });
  return {
    folder,
    program,
    whole(version) {
      const release = madeOnce(made, `release-${version}`, (to) => {
        const copy = join(to, 'program');
        cpSync(program, copy, { recursive: true });
        const manifest = readFileSync(join(copy, 'package.json'), 'utf8');
        const changed = manifest.replace(/"version": ".*"/, `"version": "${version}"`);
        writeFileSync(join(copy, 'package.json'), changed);
        script('release.ts', '--fast', '--program', copy, '--out', to);
        rmSync(copy, { recursive: true });
      });
      cpSync(release, folder, { recursive: true });
      return join(folder, `skep-${version}-linux-${process.arch}.run`);
    },
    tiny(name, { arch = process.arch, key = privateKey, damage = (bytes: Buffer) => bytes } = {}) {
      const file = join(folder, name);
      const about = { version: '0.6.9', arch, node: '24.0.0', etcd: 'none' };
      const bytes = releaseBytes(
        checkout,
        about,
        Buffer.from('no archive at all'),
        'none',
        key ?? undefined,
        privateKey,
      );
      writeFileSync(file, damage(bytes));
      return file;
    },
    small(version) {
      const copy = join(folder, `small-${version}`);
      rmSync(copy, { recursive: true, force: true });
      mkdirSync(copy);
      copyInstaller(checkout, copy);
      writeFileSync(join(copy, 'package.json'), `{\n  "name": "skep",\n  "version": "${version}"\n}\n`);
      writeFileSync(join(copy, 'skep.mjs'), '// Its node answers by itself.\n');
      writeFileSync(join(copy, 'node'), `#!/bin/sh\necho ${version}\n`, { mode: 0o755 });
      const sums = writeSums(copy);
      const payload = archive(copy, join(folder, 'small.tgz'), 1);
      const about = { version, arch: process.arch, node: '24.0.0', etcd: 'none' };
      const file = join(folder, `small-${version}.run`);
      writeFileSync(file, releaseBytes(checkout, about, payload, sums, privateKey));
      return file;
    },
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}

function writeKey(folder: string): void {
  const { privateKey } = generateKeyPairSync('ed25519');
  writeFileSync(join(folder, 'key.pem'), privateKey.export({ type: 'pkcs8', format: 'pem' }), {
    mode: 0o600,
  });
}
