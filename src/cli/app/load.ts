/** Finds and loads Compose files, and turns them into an application. */
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, extname, join, resolve } from 'node:path';
import type { Command } from 'commander';
import { type Finding, isRefused } from '../../app/core/read/finding.ts';
import { readProject } from '../../app/core/read/read-project.ts';
import { maxFileBytes, type Reading } from '../../app/core/read/reading.ts';
import type { Stored } from '../../app/core/traefik/definitions.ts';
import { sortFiles } from '../../app/core/traefik/own-files.ts';
import { hasTraefikLabels, routingOf } from '../../app/core/traefik/traefik.ts';
import { type Translation, translate, withoutStored } from '../../app/core/translate/translate.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { SkepError } from '../../base/core/errors.ts';
import { decodeText, readText } from '../../base/read-text.ts';
import type { Cli } from '../cli.ts';
import { collect } from '../spec-flags.ts';
import { loadDisk } from './disk.ts';

export interface FileOptions {
  readonly file?: readonly string[] | undefined;
  readonly envFile?: readonly string[] | undefined;
  readonly profile?: readonly string[] | undefined;
  readonly name?: string | undefined;
  /** The text of the file `-`. Absent: it comes from standard input. */
  readonly input?: string | undefined;
  /** `true`: no cluster is asked. */
  readonly check?: boolean | undefined;
}

export interface Loaded extends Translation {
  /** Absent: the files cannot be read. */
  readonly reading?: Reading;
  /** The folders of this machine from which new volumes are filled. */
  readonly fills: readonly { readonly volume: string; readonly path: string }[];
}

type Surroundings = Pick<Cli, 'signal'> &
  Partial<Pick<Cli, 'client'>> & { readonly io: Pick<Cli['io'], 'env' | 'stdin'> };

export const withFileOptions = (command: Command): Command =>
  command
    .option(
      '-f, --file <file>',
      "a Compose file, or one of Traefik's own; - is the input; a later one overrides an earlier one",
      collect,
    )
    .option('--env-file <file>', 'take variables from this file instead of .env; may be repeated', collect)
    .option('--profile <name>', 'also run the services of this profile; may be repeated', collect);

export async function loadApplication(cli: Surroundings, options: FileOptions): Promise<Loaded> {
  refuseOddName(options.name);
  const { env } = cli.io;
  const files = options.file ?? (env['COMPOSE_FILE'] ? env['COMPOSE_FILE'].split(':') : defaultFiles());
  const input = files.includes('-') ? (options.input ?? (await readInput(cli))) : undefined;
  // A pipe can be read only once.
  const texts = new Map<string, string | undefined>([['-', input]]);
  const textOf = (path: string) => (texts.has(path) ? texts : texts.set(path, textAt(path))).get(path);
  const sorted = sortFiles(files, textOf);
  if (isRefused(sorted.findings)) return { findings: sorted.findings, builds: [], fills: [] };
  const read = readProject({
    files: sorted.compose,
    read: textOf,
    shell: env,
    envFiles: options.envFile,
    profiles: options.profile,
    name: options.name,
    folderName: basename(resolve(dirname(sorted.compose[0] ?? ''))),
  });
  const { reading } = read;
  if (reading === undefined) return { findings: read.findings, builds: [], fills: [] };
  const applications = options.check ? new Map() : await othersOf(cli, reading);
  const routing = routingOf(reading, { files: sorted.settings, applications });
  const {
    spec,
    findings: more,
    ...rest
  } = translate(routing.reading, await loadDisk(routing.reading, cli.signal));
  const findings = inOrder([
    ...withoutStored(read.findings, reading),
    ...routing.findings,
    ...more,
    ...sorted.findings,
  ]);
  const fills = (spec?.volumes ?? []).flatMap(({ name, fill }) =>
    fill === undefined ? [] : { volume: name, path: resolve(reading.folder, fill.folder) },
  );
  return { ...rest, reading, findings, fills, ...(spec && !isRefused(findings) && { spec }) };
}

/** The name of a folder is made to fit. A name that somebody has typed may be a mistake, such as a file without -f. */
function refuseOddName(name: string | undefined): void {
  if (name === undefined || /^[a-z\d][\w-]*$/i.test(name)) return;
  throw new SkepError('InvalidRequest', `${JSON.stringify(name)} cannot be the name of an application`, {
    hint: /\.(ya?ml|json)$/i.test(name)
      ? `to name a file: skep up -f ${name}`
      : 'use letters, digits, "_" and "-", and begin with a letter or digit',
  });
}

/** The middlewares and entry points of the other applications. */
async function othersOf(
  { client, signal }: Surroundings,
  { project }: Reading,
): Promise<Map<string, Stored>> {
  const others = new Map<string, Stored>();
  if (client === undefined || !hasTraefikLabels(project)) return others;
  const { rows } = await client.call('listApplications', {}, { signal });
  for (const { name, middlewares } of rows) {
    if (name === project.name || middlewares.length === 0) continue;
    const { spec } = await client.call('getApplicationSpec', { params: { name }, query: {} }, { signal });
    others.set(name, spec.middlewares);
  }
  return others;
}

function inOrder(findings: readonly Finding[]): Finding[] {
  const files = [...new Set(findings.map(({ file }) => file))];
  return findings.toSorted((a, b) => files.indexOf(a.file) - files.indexOf(b.file) || a.line - b.line);
}

const defaultNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];

/** As Compose does: in this folder or one above it, and with the override file beside it. */
function defaultFiles(): string[] {
  for (let folder = '.'; ; folder = join(folder, '..')) {
    const file = defaultNames.map((name) => join(folder, name)).find((path) => existsSync(path));
    if (file !== undefined) {
      const stem = file.slice(0, -extname(file).length);
      const override = [`${stem}.override.yml`, `${stem}.override.yaml`].find((path) => existsSync(path));
      return override === undefined ? [file] : [file, override];
    }
    if (resolve(folder) === resolve(folder, '..'))
      throw new SkepError(
        'InvalidRequest',
        'there is no compose.yaml or docker-compose.yml in this folder or above it',
        {
          hint: 'name the file: -f docker-stack.yml',
        },
      );
  }
}

const tooLarge = `it is larger than ${maxFileBytes / 2 ** 20} MiB`;

function textAt(path: string): string | undefined {
  try {
    const found = statSync(path);
    // People keep Python's packages in a folder of this name.
    if (found.isDirectory() && basename(path) === '.env') return undefined;
    if (found.isDirectory()) throw new Error('it is a folder');
    if (found.size > maxFileBytes) throw new Error(tooLarge);
    // A device may have no end. A pipe is how a shell passes `<(sops -d .env)`.
    if (!found.isFile() && !found.isFIFO() && path !== '/dev/null') throw new Error('it is no ordinary file');
    return readText(path);
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

async function readInput({ io: { stdin }, signal }: Surroundings): Promise<string> {
  if (stdin.isTTY === true)
    throw new SkepError('InvalidRequest', 'the input is a terminal', {
      hint: 'name a file, or type: skep up -f - < FILE',
    });
  const { promise, resolve: end } = Promise.withResolvers<void>();
  const chunks: Buffer[] = [];
  let bytes = 0;
  const take = (data: Uint8Array | string): void => {
    chunks.push(Buffer.from(data));
    bytes += Buffer.byteLength(data);
    if (bytes > maxFileBytes) end();
  };
  stdin.on('data', take);
  stdin.on('end', end);
  signal.addEventListener('abort', () => end(), { once: true });
  stdin.resume();
  await promise;
  stdin.off('data', take);
  stdin.off('end', end);
  stdin.pause();
  signal.throwIfAborted();
  if (bytes > maxFileBytes) throw new SkepError('TooLarge', `Skep cannot read the input: ${tooLarge}`);
  return decodeText(Buffer.concat(chunks), 'the input');
}
