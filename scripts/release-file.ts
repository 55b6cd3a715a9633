/**
 * A release file, written: install.sh, the lines that say what the file is, and the archive. Used by release.ts, and
 * by the tests for files that are wrong on purpose. packaging/install/release.sh reads what this writes.
 */
import { execFileSync } from 'node:child_process';
import { type KeyObject, sign } from 'node:crypto';
import { chmodSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { type About, releaseFileBytes, sha256Of } from '../src/cli/upgrade/release-bytes.ts';
import { wholeInstallScript } from './install-script.ts';

/** SHA256SUMS in the folder, of every file there; the sum of that list. */
export function writeSums(folder: string): string {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .sort();
  const text = files.map((file) => `${sha256Of(readFileSync(join(folder, file)))}  ${file}\n`).join('');
  writeFileSync(join(folder, 'SHA256SUMS'), text);
  return sha256Of(text);
}

/** The same bytes for the same files. @param level gzip's, 1 to 9 */
export function archive(folder: string, file: string, level: number): Buffer {
  const tar =
    'tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 --mode=u+rw,go+rX,go-w -cf - -C "$1"';
  // Names without a leading "./": install.sh unpacks `packaging` by its name.
  const names = `${tar} $(ls -A "$1")`;
  execFileSync('sh', ['-c', `${names} | gzip -n -${level} >"$2"`, 'sh', folder, file]);
  return readFileSync(file);
}

/** The whole file. @param sums what writeSums returned; @param key undefined: unsigned */
export function releaseBytes(
  root: string,
  about: About,
  payload: Buffer,
  sums: string,
  key: KeyObject | undefined,
  pinnedKey = key,
): Buffer {
  return releaseFileBytes(wholeInstallScript(root, pinnedKey), about, payload, sums, key);
}

/** Writes it, with its .sha256 and, when there is a key, its .sig beside it. */
export function writeRelease(file: string, bytes: Buffer, key: KeyObject | undefined): void {
  writeFileSync(file, bytes);
  chmodSync(file, 0o755);
  writeFileSync(`${file}.sha256`, `${sha256Of(bytes)}  ${basename(file)}\n`);
  rmSync(`${file}.sig`, { force: true });
  if (key !== undefined) writeFileSync(`${file}.sig`, sign(null, bytes, key));
}
