/** Tests how an operator's directory is reproduced for a container to mount. */
import { chmodSync, chownSync, lstatSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { because } from '../../../test/kit/skips.ts';
import { packDirectory, unpackDirectory } from '../../base/directory-archive.ts';
import { secretDirectory } from './secret-directory.ts';

const noRoot = process.getuid?.() === 0 ? undefined : 'only root gives files away';

test.skipIf(because(noRoot))(
  "preserves a directory's modes and owners, unless the service sets an owner",
  async () => {
    const top = mkdtempSync(join(tmpdir(), 'skep-owners-'));
    const folder = secretDirectory({ socket: join(top, 'socket'), dataDir: top });
    onTestFinished(() => {
      folder.remove('one');
      rmSync(top, { recursive: true });
    });
    const wanted = [
      ['', 0o750, 0, 70],
      ['tls', 0o500, 999, 0],
      ['tls/key', 0o600, 1_234_567, 999],
      ['plain', 0o644, 0, 0],
    ] as const;
    mkdirSync(join(top, 'tls'));
    for (const [path, mode, uid, gid] of wanted) {
      if (mode < 0o700 && path !== 'tls') writeFileSync(join(top, path), 'x');
      chownSync(join(top, path), uid, gid);
      chmodSync(join(top, path), mode);
    }
    const entries = await unpackDirectory(await packDirectory(top));
    const seen = (access: { uid?: number }) => {
      folder.writeFolder('one', 'd', entries, access);
      return wanted.map(([path]) => {
        const { mode, uid, gid } = lstatSync(join(folder.pathOf('one', 'd'), path));
        return [path, mode & 0o777, uid, gid];
      });
    };
    expect(seen({})).toEqual(wanted);
    expect(seen({ uid: 5 })).toEqual(wanted.map(([path, mode, , gid]) => [path, mode, 5, gid]));
  },
);

test.skipIf(because(noRoot))('with userns-remap, a secret is owned by the remapped user', () => {
  const top = mkdtempSync(join(tmpdir(), 'skep-owners-'));
  const folder = secretDirectory({ socket: join(top, 'socket'), dataDir: top }, () => ({
    uid: 300_000,
    gid: 400_000,
  }));
  onTestFinished(() => {
    folder.remove('one');
    rmSync(top, { recursive: true });
  });
  folder.write('one', 'key', Buffer.from('x'), { uid: 70, mode: 0o400 });
  expect(lstatSync(folder.pathOf('one', 'key'))).toMatchObject({ uid: 300_070, gid: 400_000 });
});
