/** Licence notices for Node and the bundled npm packages. A missing or unknown licence fails the build. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Metafile } from 'esbuild';
import { substituteLicence } from './substitutes.ts';

export const noticesFile = 'THIRD-PARTY-NOTICES.txt';

/** Permissive licences whose conditions a notice satisfies. Review a licence before you add it. */
const allowed = new Set(['0BSD', 'Apache-2.0', 'BSD-2-Clause', 'BSD-3-Clause', 'ISC', 'MIT', 'MIT-0']);

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
  readonly licenses?: readonly { readonly type: string }[];
}

export const formatNotice = (title: string, text: string): string =>
  `\n${'='.repeat(80)}\n${title}\n\n${text.trim()}\n`;

export function bundleNotices(root: string, { outputs }: Metafile): string {
  const files = Object.values(outputs).flatMap(({ inputs }) => Object.keys(inputs));
  const directories = new Set(
    files.flatMap((file) => /^[^:]*node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []),
  );

  // Add node-pty explicitly, because its native module is copied rather than bundled.
  directories.add('node_modules/@lydell/node-pty');

  const notices = new Set([...directories].map((directory) => packageNotice(resolve(root, directory))));
  return `Skep includes the following third-party software.\n${[...notices].sort().join('')}`;
}

export function nodeNotice(root: string, version: string): string {
  const path = join(root, `node_modules/node-linux-${process.arch}/LICENSE`);
  return formatNotice(`Node.js ${version}`, readFileSync(path, 'utf8'));
}

export function packageNotice(directory: string): string {
  const read = (file: string): string => readFileSync(join(directory, file), 'utf8');
  const { name, version, license, licenses } = JSON.parse(read('package.json')) as Manifest;

  const declared = license ?? licenses?.map(({ type }) => type).join(' AND ') ?? 'none';
  // With `OR`, Skep can choose the permissive licence.
  const terms = declared.replace(/[()]/g, '').split(' AND ');
  if (!terms.every((term) => term.split(' OR ').some((id) => allowed.has(id))))
    throw new Error(
      `${name} ${version} has an unknown licence (${declared}). Review it, then update scripts/notices/npm.ts`,
    );

  const files = readdirSync(directory).sort();
  const texts = files.filter((file) => /^(licen[cs]e|copying)/i.test(file)).map(read);
  if (texts.length === 0) texts.push(substituteLicence(`${name}@${version}`, read));
  if (texts.join('').trim() === '')
    throw new Error(
      `${name} ${version} has no licence text. Review it, then update scripts/notices/substitutes.ts`,
    );

  const attributions = files.filter((file) => /notice/i.test(file)).map(read);
  return formatNotice(`${name} ${version} (${declared})`, [...texts, ...attributions].join('\n'));
}
