/**
 * An empty restic repository whose key is cheap to derive. With a key from `restic init`, each call takes nearly a
 * second of CPU time.
 */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const cheapPassword = 'test';

const key = JSON.stringify({
  kdf: 'scrypt',
  N: 2,
  r: 1,
  p: 1,
  salt: 'ssVzbkKCKdXwAz78rEpodtWHkg/8BTIVj18BarG04uPeUm3Bs75SWWT4cCagyenS1EYSVOOXJ9FKtfoFypHY1w==',
  data: 'sxDbp8FuHrZ0DbNEVOrENQV8Kn04OLFBUR4tPOUusQLGBol4UcnhsdxnNqT5Chk79sCL4kzFMFh8hcagjykF9UCQHgPXAreiR+xxXHRVdG9TzJWGP9bh+lP1oZ7bW+yjBJ2fc6/FKrBePPvPIUCNotj7hWa8TnazzdLIFctm4EwsOFAS1FJNMNZCfXUIdnxqzx6x8Ol+hWd5Aig96OHkWw==',
});
const config =
  'DOYW4Zep/zgickKygpfg3sZ87Y0VhZajCoCVp1Gk++r4GVPhGW6xZACHFO6xudZra4kVx8gdZ/W3L4tlLHNDDAEiIaMTVGzYH69egf4WXwCZbJjjm3kbwQV2wOpTrfG1R/WVun7Tem47rzK1KCRWkclAGTWwpEd9YpCScK/6E8xHVbgG93feLMpdhVEqWQDM/c5Dy3CPPt2EE7Q=';

export function cheapRepository(folder: string): string {
  for (const name of ['keys', 'data', 'index', 'locks', 'snapshots'])
    mkdirSync(join(folder, name), { recursive: true });
  writeFileSync(join(folder, 'keys', hash('sha256', key)), key);
  writeFileSync(join(folder, 'config'), Buffer.from(config, 'base64'));
  return folder;
}

/** Flips one bit in the blob that stores a directory or a small file of the latest snapshot. */
export function damageBlob(repository: string, path: string): void {
  const env = { ...process.env, RESTIC_REPOSITORY: repository, RESTIC_PASSWORD: cheapPassword };
  const query = (...args: string[]) =>
    JSON.parse(`${execFileSync('restic', ['--no-cache', '--no-lock', '--json', ...args], { env })}`);

  let id: string = query('snapshots').at(-1).tree;
  for (const part of path.split('/')) {
    const node = query('cat', 'blob', id).nodes.find(({ name }: { name: string }) => name === part);
    id = node.subtree ?? node.content[0];
  }

  const packs: { id: string; blobs: { id: string; offset: number }[] }[] = readdirSync(
    join(repository, 'index'),
  ).flatMap((index) => query('cat', 'index', index).packs);
  for (const pack of packs)
    for (const { offset } of pack.blobs.filter((blob) => blob.id === id)) {
      const file = join(repository, 'data', pack.id.slice(0, 2), pack.id);
      const bytes = readFileSync(file);
      bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
      writeFileSync(file, bytes);
    }
}
