/**
 * Checks which modules the bundle loads. The run time of `skep ps` is mostly module loading (DESIGN.md section 5), and
 * checking imports catches regressions without machine-dependent timing.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { copyProgram } from '../kit/program.ts';
import { sources } from './sources.ts';

let folder: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'skep-bundle-test-'));
  copyProgram(folder);
}, 300_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const parts = (): string[] => readdirSync(folder).filter((file) => file.endsWith('.mjs'));

/** Returns the single chunk that contains this source file. */
function partOf(source: string): string {
  const holders = parts().filter((part) => sourcesOf(part).some((each) => each.endsWith(source)));
  expect(holders, source).toHaveLength(1);
  return holders[0] ?? '';
}

const sourcesOf = (part: string): string[] =>
  (JSON.parse(readFileSync(join(folder, `${part}.map`), 'utf8')) as { sources: string[] }).sources;

/** Returns the source files that these chunks load statically. */
function loadedWith(first: readonly string[]): string[] {
  const loaded = new Set(first);
  for (const part of loaded) {
    const text = readFileSync(join(folder, part), 'utf8');
    for (const [, file = ''] of text.matchAll(/(?:from|import) ?"\.\/([^"/]+\.mjs)"/g)) loaded.add(file);
  }
  return [...loaded].flatMap(sourcesOf);
}

test('everything that `skep ps` needs is in one chunk', () => {
  const needed = [
    'src/cli/workloads/ps.ts',
    'src/client/client.ts',
    'src/cli/command-list/access-verbs.ts',
    'src/cli/command-list/verbs.ts',
    'src/base/core/errors.ts',
  ];
  expect(new Set(needed.map(partOf)).size).toBe(1);
});

test('a command on the local socket loads no schema, TLS, WebSocket or agent code', () => {
  const loaded = loadedWith(['skep.mjs', partOf('src/cli/workloads/ps.ts'), partOf('src/client/client.ts')]);
  expect(loaded.filter((source) => source.endsWith('src/cli/session/cli.ts'))).toHaveLength(1);
  expect(loaded.filter((source) => source.includes('node_modules/commander/')).length).toBeGreaterThan(0);
  const packages = loaded.filter((source) => source.includes('node_modules/'));
  expect(packages.filter((source) => !source.includes('node_modules/commander/'))).toEqual([]);
  const heavy = /tls-peer|load-context|x509|src\/(agent|store|scheduler|tui)\//;
  expect(loaded.filter((source) => heavy.test(source))).toEqual([]);
});

test('a server loads nodemailer only to send email', () => {
  const hasMailer = (source: string): boolean =>
    loadedWith([partOf(source)]).some((each) => each.includes('node_modules/nodemailer/'));
  expect(['src/daemon/server.ts', 'node/send-mail.ts'].map(hasMailer)).toEqual([false, true]);
});

test('ships the OpenAPI document as a separate file, outside the chunks', () => {
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8');
  expect(read('reference/openapi.json')).toContain('"operationId"');
  expect(parts().filter((part) => read(part).includes('operationId'))).toEqual([]);
});

test('the build includes the Prometheus rules that the manual links to', () => {
  expect(readFileSync(join(folder, 'packaging/prometheus/skep-alerts.yml'), 'utf8')).toContain('alert:');
});

test('a cell loads the log shipping code only when it has a sink', () => {
  const ofSinks = (source: string): string[] =>
    loadedWith([partOf(source)]).flatMap((each) => /src\/agent\/log-sinks\/(.*)/.exec(each)?.[1] ?? []);
  expect(ofSinks('src/daemon/cell.ts')).toEqual(['follow.ts']);
  expect(ofSinks('src/agent/log-sinks/run.ts')).toContain('syslog.ts');
});

test('`skep ps` loads none of the heavy built-in modules that importing node:http would', () => {
  const tell = "process.on('exit', () => console.log(process.moduleLoadList.join(';')))";
  const args = ['--import', `data:text/javascript,${tell}`, join(folder, 'skep.mjs'), 'ps'];
  const env = { ...process.env, SKEP_SERVER: join(folder, 'no.sock'), SKEP_CONTEXT: '' };
  const { stdout, stderr } = spawnSync(process.execPath, args, { env, encoding: 'utf8', timeout: 60_000 });
  // The command got as far as connecting.
  expect(stderr).toContain('there is no socket');
  const loaded = stdout.trim().split(';');
  expect(loaded).toContain('NativeModule net');
  const heavy = ['http', 'http2', 'https', 'tls', 'crypto', 'zlib', 'internal/deps/undici/undici'];
  expect(loaded.filter((name) => heavy.includes(name.replace('NativeModule ', '')))).toEqual([]);
});

test('no chunk imports Node built-ins as ES modules, which would evaluate all their exports', () => {
  const importing = parts().filter((part) =>
    /(?:from|import) ?["']node:/.test(readFileSync(join(folder, part), 'utf8')),
  );
  expect(importing).toEqual([]);
});

test('the bundle includes every manual page that the source cites', () => {
  const cited = sources('src').flatMap(({ text }) => text.match(/\bdocs\/[\w/-]+\.md\b/g) ?? []);

  expect(cited).toContain('docs/reference/settings.md');
  expect(cited.filter((page) => !existsSync(join(folder, page)))).toEqual([]);
});
