/** Tests the `npm pack` output, installed outside the checkout, by running `skep dev` and the CLI from it. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ensureTestImage } from '../../kit/cells/docker.ts';
import { run, testImage } from '../../kit/e2e-cluster.ts';
import { checkout, otherCheckout } from '../../kit/install/install.ts';
import { portsInARow } from '../../kit/ports.ts';
import { openTerminal } from '../../kit/tui/pty.ts';

const folder = mkdtempSync(join(tmpdir(), 'skep-npm-'));
const installed = join(folder, 'node_modules/skep');
/** Use the host's own Node, as a user installing the package would. */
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
  // Install the dependencies from the checkout. npm rejects versions that do not match the package's.
  const modules = join(checkout, 'node_modules');
  const own = [`node-linux-${process.arch}`, `@lydell/node-pty-linux-${process.arch}`];
  npm(folder, 'install', `./${archive}`, ...own.map((name) => join(modules, name)));
});

afterAll(async () => {
  if (dev?.exitCode === null) {
    dev.kill('SIGTERM');
    await once(dev, 'exit');
  }
  rmSync(folder, { recursive: true, force: true });
});

it('contains the program and its notices, but no sources or tests', () => {
  expect(readdirSync(installed).sort()).toEqual(['LICENSE', 'README.md', 'bin', 'dist', 'package.json']);
  expect(existsSync(join(installed, 'dist/install.sh'))).toBe(true);
  const notices = readFileSync(join(installed, 'dist/THIRD-PARTY-NOTICES.txt'), 'utf8');
  for (const name of ['blessed', 'dockerode', 'ws', 'zod', '@lydell/node-pty'])
    expect(notices).toContain(`\n${name} `);
});

/**
 * Simulates macOS on Linux: `uname` and Node report it, /proc and /sys are hidden, and npm has not installed Node.
 * Linux pseudo-terminals stand in for those of macOS.
 */
function macCommand(): [string, ...string[]] {
  const mac = join(folder, 'mac');
  for (const name of ['bin', 'node_modules/@lydell']) mkdirSync(join(mac, name), { recursive: true });
  cpSync(installed, join(mac, 'node_modules/skep'), { recursive: true });
  const pty = (system: string): string => `node_modules/@lydell/node-pty-${system}-${process.arch}`;
  symlinkSync(join(checkout, pty('linux')), join(mac, pty('darwin')));
  symlinkSync(process.execPath, join(mac, 'bin/node'));
  writeFileSync(join(mac, 'bin/uname'), '#!/bin/sh\necho Darwin\n', { mode: 0o755 });
  writeFileSync(join(mac, 'mac.cjs'), "Object.defineProperty(process, 'platform', { value: 'darwin' });");
  const start = `mount -t tmpfs none /proc; mount -t tmpfs none /sys; cd ${mac}
    HOME=${mac} PATH=${mac}/bin:$PATH NODE_OPTIONS='-r ${mac}/mac.cjs' exec node_modules/skep/bin/skep "$@"`;
  return ['unshare', '--mount', 'sh', '-ec', start, 'skep'];
}

async function tryAsMac(port: number): Promise<void> {
  expect(JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'))).toMatchObject({
    os: ['linux', 'darwin'],
  });
  const mac = macCommand();
  const own = { ...env, SKEP_SERVER: `127.0.0.1:${port}` };
  writeFileSync(join(folder, 'mac/compose.yaml'), `services:\n  api:\n    image: ${testImage}\n`);
  for (const [words, status, said] of [
    ['exec web/0 -- echo inside', 0, 'inside'],
    ['cp compose.yaml web/0:/tmp/', 0, ''],
    ['up --plan', 11, 'api'],
    ['host add --help', 0, 'ssh'],
  ] as const) {
    const { code, stdout, stderr } = await run(mac[0], [...mac.slice(1), ...words.split(' ')], {
      env: own,
      deadlineMs: 90_000,
    });
    expect([code, stdout], stderr).toEqual([status, expect.stringContaining(said)]);
  }
  const terminal = openTerminal(mac, { columns: 100, rows: 30, env: own });
  try {
    await terminal.untilScreen(/web/);
    terminal.type(':version\r');
    await terminal.untilScreen(/server .*API/);
  } finally {
    await terminal.close();
  }
}

it("runs a cluster regardless of the host's Node, and its client works on simulated macOS", async () => {
  const skep = join(folder, 'node_modules/.bin/skep');
  const port = await portsInARow();
  dev = spawn(skep, ['dev', '--cells', '1', '--port', String(port)], { env, cwd: '/', stdio: 'pipe' });
  let said = '';
  dev.stderr?.on('data', (data: Buffer) => {
    said += data.toString();
  });
  await expect.poll(() => said).toContain('Ready');
  const call = async (...args: string[]): Promise<string> => {
    const options = { env: { ...env, SKEP_SERVER: `127.0.0.1:${port}` }, deadlineMs: 90_000 };
    const { code, stdout, stderr } = await run(skep, args, options);
    expect(code, stderr).toBe(0);
    return stdout;
  };
  await call('run', 'web', testImage, '-m', '32', '--', 'sleep', '100000');
  expect(await call('ps')).toMatch(/^web +1\/1 +running/m);
  expect(await call('exec', 'web/0', '--', 'echo', 'from inside')).toBe('from inside\n');
  await tryAsMac(port);
  dev.kill('SIGINT');
  expect(await once(dev, 'exit')).toEqual([0, null]);
});
