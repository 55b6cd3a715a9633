/** Tests that the bundle from scripts/build.ts works without node_modules and from any directory. */
import { execFile } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../kit/api-server.ts';
import { releaseFactory } from '../../kit/install/release.ts';

const run = promisify(execFile);
const releases = releaseFactory();
const folder = releases.program;
const verbs = [
  'run',
  'ps',
  'scale',
  'stop',
  'rm',
  'why',
  'task',
  'logs',
  'exec',
  'attach',
  'status',
  'cells',
];
let api: ApiServer;

/** Runs the built program from an unrelated directory. */
const skep = async (args: readonly string[]): Promise<string> => {
  const env = { ...process.env, SKEP_SERVER: api.socketPath };
  return (await run(process.execPath, [join(folder, 'skep.mjs'), ...args], { cwd: tmpdir(), env })).stdout;
};

beforeAll(async () => {
  api = await startApiServer();
});
afterAll(async () => {
  releases.remove();
  await api.close();
});

test('queries a cluster in each output format', async () => {
  expect(await skep(['run', 'web', 'busybox', '-n', '0', '-o', 'name'])).toMatch(/^web\n/);
  expect(await skep(['ps'])).toMatch(/^web +0\/0 +stopped/m);
  expect(JSON.parse(await skep(['ps', '-o', 'json']))).toHaveLength(1);
  expect(await skep(['ps', '-o', 'yaml'])).toMatch(/^- desired:\n/);
  expect(await skep(['events', 'web'])).toMatch(/lrp\.desired/);
});

test.each([...verbs, 'events', 'version', 'agent', 'dev'])('loads the chunks for %s', async (verb) => {
  expect(await skep([verb, '--help'])).toContain(`Usage: skep ${verb}`);
});

test('does not bundle the ssh2 library', () => {
  const parts = readdirSync(folder).filter((file) => file.endsWith('.mjs.map'));
  const text = parts.map((file) => readFileSync(join(folder, file), 'utf8')).join('');
  // The source maps list each chunk's sources.
  expect(text).toContain('docker-modem/lib/modem.js');
  expect(text).not.toContain('ssh2/lib');
});

test('includes the native pty module', () => {
  expect(existsSync(join(folder, `pty-linux-${process.arch}.node`))).toBe(true);
});
