/**
 * Builds everything that a release publishes: the npm package, a `.run` file for each CPU, and SHA256SUMS.
 *
 *     SKEP_RELEASE_KEY=release-key.pem npm run dist -- [--out DIR]
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { sha256Of } from '../src/cli/hosts/release-bytes.ts';

const root = join(import.meta.dirname, '..');
const arches = ['x64', 'arm64'];

const { values } = parseArgs({ options: { out: { type: 'string', default: join(root, 'dist-release') } } });
const out = resolve(values.out);
const run = (command: string, ...args: string[]) =>
  execFileSync(command, args, { cwd: root, stdio: 'inherit' });

// Packing builds dist/, so all files contain the same program.
mkdirSync(out, { recursive: true });
run('npm', 'pack', '--loglevel=warn', '--pack-destination', out);
run(
  process.execPath,
  'scripts/release.ts',
  '--public',
  '--program=dist',
  `--out=${out}`,
  ...arches.map((arch) => `--arch=${arch}`),
);

const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
const files = [`skep-${version}.tgz`, ...arches.map((arch) => `skep-${version}-linux-${arch}.run`)];
const sums = files.map((file) => `${sha256Of(readFileSync(join(out, file)))}  ${file}\n`);
writeFileSync(join(out, 'SHA256SUMS'), sums.join(''));
console.log(`${join(out, 'SHA256SUMS')}: ${files.length} files`);
