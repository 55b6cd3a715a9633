/**
 * Writes a release file: install.sh, a metadata header and the archive. Used by release.ts, and by tests to build
 * deliberately invalid files. packaging/install/release.sh reads this format.
 */
import { execFileSync } from 'node:child_process';
import { type KeyObject, sign } from 'node:crypto';
import { chmodSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { type ReleaseMetadata, releaseFileBytes, sha256Of } from '../src/cli/hosts/release-bytes.ts';
import { wholeInstallScript } from './install-script.ts';

/** Writes SHA256SUMS for every file in the directory, and returns the hash of that list. */
export function writeSums(folder: string): string {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .sort();
  const text = files.map((file) => `${sha256Of(readFileSync(join(folder, file)))}  ${file}\n`).join('');
  writeFileSync(join(folder, 'SHA256SUMS'), text);
  return sha256Of(text);
}

/**
 * Creates a reproducible archive.
 * @param level the gzip level, 1 to 9
 */
export function archive(folder: string, file: string, level: number): Buffer {
  const tar =
    'tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 --mode=u+rw,go+rX,go-w -cf - -C "$1"';
  // Names without a leading "./": install.sh unpacks `packaging` by its name.
  const names = `${tar} $(ls -A "$1")`;
  execFileSync('sh', ['-c', `${names} | gzip -n -${level} >"$2"`, 'sh', folder, file]);
  return readFileSync(file);
}

/**
 * Returns the complete release file.
 * @param sums the result of `writeSums`
 * @param key the signing key, or undefined for an unsigned file
 */
export function releaseBytes(
  root: string,
  about: ReleaseMetadata,
  payload: Buffer,
  sums: string,
  key: KeyObject | undefined,
  pinnedKey = key,
): Buffer {
  return releaseFileBytes(wholeInstallScript(root, pinnedKey), about, payload, sums, key);
}

/** Writes the release file, its .sha256 and, if there is a key, its .sig. */
export function writeRelease(file: string, bytes: Buffer, key: KeyObject | undefined): void {
  writeFileSync(file, bytes);
  chmodSync(file, 0o755);
  writeFileSync(`${file}.sha256`, `${sha256Of(bytes)}  ${basename(file)}\n`);
  rmSync(`${file}.sig`, { force: true });
  if (key !== undefined) writeFileSync(`${file}.sig`, sign(null, bytes, key));
}
