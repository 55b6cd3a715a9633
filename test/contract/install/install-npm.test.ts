/** Tests how install.sh gets npm, which it needs to build a fresh checkout. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';

const parts = fileURLToPath(new URL('../../../packaging/install', import.meta.url));

/** Runs `install_npm`. `download` is a shell command that decides whether `apt-get download` succeeds. */
function installNpm(download: string): { status: number | null; output: string } {
  const work = mkdtempSync(join(tmpdir(), 'skep-install-npm-'));
  onTestFinished(() => rmSync(work, { recursive: true }));
  const script = `
    . '${parts}/packages.sh'
    . '${parts}/program.sh'
    have() { true; }
    fail() { echo "failed: $1"; exit 1; }
    apt_install() { echo "installed: $2"; }
    apt_get() { if [ "$1" = update ]; then touch "$WORK/updated"; else ${download}; fi; }
    install_npm`;

  const env = { PATH: process.env['PATH'], WORK: work };
  const { status, stdout } = spawnSync('sh', ['-euc', script], { env, encoding: 'utf8' });
  return { status, output: stdout };
}

it.each([
  ['current', 'true'],
  ['outdated', '[ -e "$WORK/updated" ]'],
])('installs npm when the package lists are %s', (_lists, download) => {
  const { status, output } = installNpm(download);

  expect(status).toBe(0);
  expect(output).toContain('installed: npm');
});

it('fails without requesting all dependencies when the archive is unreachable', () => {
  const { status, output } = installNpm('false');

  expect(status).toBe(1);
  expect(output).toContain('failed: apt-get could not install npm');
  expect(output).not.toContain('installed:');
});
