/** The package that `npm pack` makes, installed outside of the checkout: `skep dev` from it, driven by its own command. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ensureTestImage } from '../../kit/cells/docker.ts';
import { run, testImage } from '../../kit/e2e-cluster.ts';
import { checkout, otherCheckout } from '../../kit/install/install.ts';
import { portsInARow } from '../../kit/ports.ts';

const folder = mkdtempSync(join(tmpdir(), 'skep-npm-'));
const installed = join(folder, 'node_modules/skep');
/** With the host's own Node, as whoever installs a package has it. */
const path = (process.env['PATH'] ?? '').split(':').filter((entry) => !entry.includes('node_modules'));
const env = { ...process.env, PATH: path.join(':'), NO_COLOR: '1' };
let dev: ChildProcess | undefined;

function npm(cwd: string, ...args: string[]): void {
  execFileSync('npm', [...args, '--offline', '--no-audit', '--no-fund'], { cwd, env, stdio: 'pipe' });
}

beforeAll(async () => {
  await ensureTestImage();
  const copy = otherCheckout();
  npm(copy, 'pack', '--pack-destination', folder);
  rmSync(copy, { recursive: true });
  const [archive = ''] = readdirSync(folder);
  // What the package depends on is taken from the checkout: npm refuses other versions than the package names.
  const modules = join(checkout, 'node_modules');
  const own = [`node-linux-${process.arch}`, `@lydell/node-pty-linux-${process.arch}`];
  npm(folder, 'install', `./${archive}`, ...own.map((name) => join(modules, name)));
}, 300_000);

afterAll(async () => {
  if (dev?.exitCode === null) {
    dev.kill('SIGTERM');
    await once(dev, 'exit');
  }
  rmSync(folder, { recursive: true, force: true });
});

it('has the program and its texts, and neither sources nor tests', () => {
  expect(readdirSync(installed).sort()).toEqual(['LICENSE', 'README.md', 'bin', 'dist', 'package.json']);
  expect(existsSync(join(installed, 'dist/install.sh'))).toBe(false);
});

it('runs a cluster with containers, whatever Node the host has', async () => {
  const skep = join(folder, 'node_modules/.bin/skep');
  const port = await portsInARow();
  dev = spawn(skep, ['dev', '--cells', '1', '--port', String(port)], { env, cwd: '/', stdio: 'pipe' });
  let said = '';
  dev.stderr?.on('data', (data: Buffer) => {
    said += data.toString();
  });
  await expect.poll(() => said, { timeout: 90_000 }).toContain('Ready');
  const call = async (...args: string[]): Promise<string> => {
    const options = { env: { ...env, SKEP_SERVER: `127.0.0.1:${port}` }, deadlineMs: 90_000 };
    const { code, stdout, stderr } = await run(skep, args, options);
    expect(code, stderr).toBe(0);
    return stdout;
  };
  await call('run', 'web', testImage, '-m', '32', '--', 'sleep', '100000');
  expect(await call('ps')).toMatch(/^web +1\/1 +running/m);
  expect(await call('exec', 'web/0', '--', 'echo', 'from inside')).toBe('from inside\n');
  dev.kill('SIGINT');
  expect(await once(dev, 'exit')).toEqual([0, null]);
});
