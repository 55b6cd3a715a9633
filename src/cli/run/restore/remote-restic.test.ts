import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { HostShell } from '../../hosts/restore/ports.ts';
import { withRemoteRestic } from './remote-restic.ts';

/** Lists the snapshots on a host whose restic has this version and an empty repository. */
function listWith(version: string): Promise<string> {
  const bin = mkdtempSync(join(tmpdir(), 'skep-restic-'));
  onTestFinished(() => rmSync(bin, { recursive: true }));
  const script = `#!/bin/sh\nif [ "$1" = version ]; then echo 'restic ${version} compiled with go'; else echo '[]'; fi\n`;
  writeFileSync(join(bin, 'restic'), script, { mode: 0o755 });

  const env = { PATH: `${bin}:${process.env['PATH']}` };
  const host = {
    destination: 'root@old',
    async run(command: string, { input = '' } = {}) {
      const { status, stdout, stderr } = spawnSync('sh', ['-c', command], { env, input, encoding: 'utf8' });
      return { code: status, stdout, stderr };
    },
  } as unknown as HostShell;
  return withRemoteRestic(host, (restic) => restic.snapshots({ target: bin, keys: { password: 'test' } }));
}

test('a restore refuses a restic that cannot open current repositories', async () => {
  await expect(listWith('0.12.1')).rejects.toMatchObject({
    message: 'root@old has restic 0.12.1, but reading the backup requires 0.14 or later',
    hint: expect.stringContaining('/usr/local/bin/restic'),
  });
  expect(await listWith('0.14.0')).toBe('[]');
});
