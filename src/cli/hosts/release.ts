/**
 * Builds the release file for hosts in memory, from this CLI's own files or a cluster host's. Node comes from npm and
 * etcd from find-etcd.ts, so this machine need not run Linux.
 */
import { type KeyObject, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { z } from 'zod';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { runShortProgram } from '../../base/short-program.ts';
import { upgradePermitFile } from '../../model/etcd-version.ts';
import type { Cli } from '../session/cli.ts';
import type { Remote } from '../ssh/ssh.ts';
import { downloadFiles, type Files, packFiles, unpackFiles } from './archives.ts';
import type { EtcdFacts } from './core/etcd-choice.ts';
import type { Arch } from './core/facts.ts';
import { programScript } from './core/scripts.ts';
import { pinOf, releaseFileBytes, sha256Of, withPinnedKey } from './release-bytes.ts';

const toolDeadlineMs = 20 * 60_000;
/** A build is a single directory. In a checkout, this file is three levels below the root. */
const isBuilt = !import.meta.filename.endsWith('.ts');
const top = join(import.meta.dirname, isBuilt ? '..' : '../../..');

/** The architecture-independent part of a release. */
export interface Program {
  readonly files: Files;
  readonly version: string;
  /** The versions of Node and node-pty to bundle. */
  readonly node: string;
  readonly pty: string;
  /** The release name on hosts that have it installed. */
  readonly release?: string;
}

export interface Release {
  readonly bytes: Buffer;
  readonly sha256: string;
}

const manifestSchema = z.object({
  version: z.string(),
  // Defaults to the versions used by releases that predate this field.
  linux: z.object({ node: z.string(), pty: z.string() }).default({ node: '24.21.0', pty: '1.1.0' }),
});

function programOf(files: Files): Program {
  const { version, linux } = manifestSchema.parse(JSON.parse(textOf(files, 'package.json')));
  return { files, version, ...linux };
}

function textOf(files: Files, name: string): string {
  const file = files.get(name);
  if (file !== undefined) return file.bytes.toString();
  throw new SkepError('InvalidConfig', `${name} is missing from this Skep installation`, {
    hint: 'reinstall Skep',
  });
}

export const installerOf = ({ files }: Program): string => textOf(files, 'install.sh');

export const firewallScriptOf = ({ files }: Program): string => textOf(files, 'packaging/firewall.sh');

/** Returns this CLI's own files, building them first when run from a checkout. */
export async function ownProgram(cli: Cli): Promise<Program> {
  if (isBuilt) return programOf(await filesIn(import.meta.dirname));
  cli.note('Building Skep from this checkout…');
  return await runInTempDirectory(async (scratch) => {
    const out = join(scratch, 'dist');
    await runTool(cli, process.execPath, [join(top, 'scripts/build.ts'), '--out', out], top);
    const files = await filesIn(out);
    // Source maps contain the temporary path, which would make every build differ. Hosts do not use them.
    for (const name of files.keys()) if (name.endsWith('.map')) files.delete(name);
    return programOf(files);
  });
}

export async function programOfHost(remote: Remote, release: string): Promise<Program> {
  return { ...programOf(await downloadFiles(remote, programScript)), release };
}

export interface Etcd extends EtcdFacts {
  readonly bytes: Buffer;
  readonly arch: Arch;
  /** The binary's source, shown in the plan. */
  readonly from: string;
}

export interface ReleaseOptions {
  /** Also determines the release's architecture. */
  readonly etcd: Etcd;
  /** The key that the release pins and is signed with. Undefined for an unsigned release. */
  readonly key: KeyObject | undefined;
  /** The public key that an unsigned release pins. Default: the one that the program pins. */
  readonly pinned?: string;
  /** Lets servers move to the next minor version of etcd. */
  readonly permitsEtcdUpgrade?: boolean;
}

export async function makeRelease(
  cli: Cli,
  program: Program,
  { etcd, key, pinned, permitsEtcdUpgrade = false }: ReleaseOptions,
): Promise<Release> {
  const { arch } = etcd;
  const pty = `pty-linux-${arch}.node`;
  const files: Files = new Map([...program.files].filter(([name]) => !name.endsWith('.node')));
  // A program copied from a host may carry the permit of an earlier upgrade.
  files.delete(upgradePermitFile);
  if (permitsEtcdUpgrade)
    files.set(upgradePermitFile, { bytes: Buffer.from(randomUUID()), isProgram: false });

  const isOwnNode =
    process.platform === 'linux' && process.arch === arch && process.versions.node === program.node;
  const [node, terminals] = await Promise.all([
    isOwnNode ? readFile(process.execPath) : fromNpm(cli, `node-linux-${arch}`, program.node, 'bin/node'),
    program.files.get(pty)?.bytes ?? fromNpm(cli, `@lydell/node-pty-linux-${arch}`, program.pty, 'pty.node'),
  ]);
  const pin = key === undefined ? pinned : pinOf(key);
  const script = pin === undefined ? installerOf(program) : withPinnedKey(installerOf(program), pin);
  const programs = { node, [pty]: terminals, etcd: etcd.bytes, 'install.sh': Buffer.from(script) };
  for (const [name, bytes] of Object.entries(programs)) files.set(name, { bytes, isProgram: true });
  const sums = [...files.keys()]
    .sort()
    .map((name) => `${sha256Of(files.get(name)?.bytes ?? '')}  ${name}\n`)
    .join('');
  files.set('SHA256SUMS', { bytes: Buffer.from(sums), isProgram: false });
  const about = {
    version: program.version,
    release: program.release,
    arch,
    node: program.node,
    etcd: etcd.version,
  };
  const bytes = releaseFileBytes(script, about, await packFiles(files), sha256Of(sums), key);
  return { bytes, sha256: sha256Of(bytes) };
}

/** Reads a file from an npm package installed with Skep, or else downloads it from the user's registry. */
async function fromNpm(cli: Cli, name: string, version: string, file: string): Promise<Buffer> {
  for (const folder of [join(top, 'node_modules', name), join(top, '..', name)]) {
    const manifest = await readFile(join(folder, 'package.json'), 'utf8').catch(() => '');
    if (manifest.includes(`"${version}"`) && existsSync(join(folder, file)))
      return await readFile(join(folder, file));
  }
  return await runInTempDirectory(async (scratch) => {
    await runTool(
      cli,
      'npm',
      ['pack', '--prefer-offline', '--loglevel=error', `${name}@${version}`],
      scratch,
    );
    const [archive = ''] = await readdir(scratch);
    const found = (await unpackFiles(await readFile(join(scratch, archive)))).get(`package/${file}`);
    if (found === undefined) throw new SkepError('Internal', `npm package ${name} does not contain ${file}`);
    return found.bytes;
  });
}

async function runTool(
  { io, signal }: Cli,
  command: string,
  words: readonly string[],
  cwd: string,
): Promise<void> {
  const env = { ...io.env, SKEP_RELEASE_KEY: '' };
  await runShortProgram(command, words, { cwd, env, signal, deadlineMs: toolDeadlineMs }).catch(
    (error: unknown) => {
      throw new SkepError(
        'Internal',
        `failed to build the release for the hosts: ${messageOf(error).trim()}`,
        {
          hint:
            command === 'npm'
              ? "Node.js is downloaded from npm: check that 'npm ping' works on this machine"
              : "run 'npm ci' in the checkout",
        },
      );
    },
  );
}

/** Reads the program's files, excluding an installed release's cache, Node, etcd and checksums. */
async function filesIn(folder: string): Promise<Files> {
  const files: Files = new Map();
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    const name = relative(folder, path);
    if (!entry.isFile() || /^(cache\/|(node|etcd|SHA256SUMS)$)/.test(name)) continue;
    files.set(name, { bytes: await readFile(path), isProgram: ((await stat(path)).mode & 0o100) !== 0 });
  }
  return files;
}

export async function runInTempDirectory<T>(work: (folder: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'skep-'));
  try {
    return await work(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
