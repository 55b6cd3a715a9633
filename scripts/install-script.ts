/**
 * Builds install.sh as a single file, with its parts inlined and the release signing key pinned. build.ts puts it next
 * to the program, and release.ts at the start of each release file.
 */

import { createPrivateKey, type KeyObject } from 'node:crypto';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { completionScripts } from '../src/cli/completion/scripts.ts';
import { pinOf, withPinnedKey } from '../src/cli/hosts/release-bytes.ts';

const begin = '  # parts: begin';
const end = '  # parts: end';
const unpinned = "PINNED_KEY=''";

/** The files from packaging/ that ship in a release: templates, the demo, and the installer module that they source. */
const templates = [
  'agent.yaml',
  'complete.sh',
  'demo-image.sh',
  'demo-serve.sh',
  'dns-steer.sh',
  'etc-hosts.sh',
  'firewall.sh',
  'install/disk.sh',
  'mesh.sh',
  'network.sh',
  'pool.sh',
  'shutdown.sh',
  'skep-address.service',
  'skep-dns@.service',
  'skep-mesh.service',
  'skep-pool.service',
  'skep-proxy.service',
  'skep-rules.service',
  'skep-shutdown.service',
  'skep-wireguard.service',
  'skep.openrc',
  'skep.service',
];

/**
 * Loads the private key from the PEM file named by SKEP_RELEASE_KEY.
 * @throws Error if it is not an Ed25519 key
 */
export function releaseKey(): KeyObject | undefined {
  const file = process.env['SKEP_RELEASE_KEY'];
  if (file === undefined || file === '') return undefined;
  const key = createPrivateKey(readFileSync(file));
  if (key.asymmetricKeyType === 'ed25519') return key;
  throw new Error(`SKEP_RELEASE_KEY: ${file} holds a key of type ${key.asymmetricKeyType}, not ed25519`);
}

/**
 * Returns install.sh with its parts inlined.
 * @throws Error if install.sh lacks the lines that this replaces
 */
export function wholeInstallScript(root: string, key: KeyObject | undefined): string {
  const text = readFileSync(join(root, 'install.sh'), 'utf8');
  const [from, to] = [text.indexOf(begin), text.indexOf(end)];
  const names = /for part in ([a-z ]+); do/.exec(text.slice(from, to))?.[1];
  if (from < 0 || to < from || names === undefined || !text.includes(unpinned)) {
    throw new Error('install.sh no longer looks as scripts/install-script.ts expects');
  }
  const parts = names.split(' ').map((name) => partOf(root, name));
  return withPinnedKey(
    text.slice(0, from) + parts.join('\n') + text.slice(to),
    key === undefined ? '' : pinOf(key),
  );
}

function partOf(root: string, name: string): string {
  const text = readFileSync(join(root, 'packaging/install', `${name}.sh`), 'utf8');
  return text.replace(/^# shellcheck shell=.*\n/, '');
}

/** Copies the install script and its templates next to the program. */
export function copyInstaller(root: string, out: string): void {
  writeFileSync(join(out, 'install.sh'), wholeInstallScript(root, releaseKey()), { mode: 0o755 });
  for (const name of templates) {
    cpSync(join(root, 'packaging', name), join(out, 'packaging', name), { recursive: true });
  }
}

/** Writes the shell completions and man page that install.sh copies to /usr/local/share. */
export function writeShare(out: string, page: string): void {
  for (const { file, text } of [
    ...Object.values(completionScripts),
    { file: 'man/man1/skep.1', text: page },
  ]) {
    mkdirSync(dirname(join(out, 'share', file)), { recursive: true });
    writeFileSync(join(out, 'share', file), text);
  }
}
