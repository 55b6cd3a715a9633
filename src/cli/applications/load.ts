/** Finds and loads Compose files, and turns them into an application. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { SkepError } from '../../base/core/errors.ts';
import { decodeText } from '../../base/read-text.ts';
import { type Choice, type Choosing, choiceText } from '../../compose/read/choose-files.ts';
import { type Finding, isRefused } from '../../compose/read/finding.ts';
import { readProject } from '../../compose/read/read-project.ts';
import { maxFileBytes, type Reading } from '../../compose/read/reading.ts';
import type { Stored } from '../../compose/traefik/definitions.ts';
import { sortFiles } from '../../compose/traefik/own-files.ts';
import { hasTraefikLabels, routingOf } from '../../compose/traefik/traefik.ts';
import type { Earlier } from '../../compose/translate/directory-names.ts';
import type { Disk } from '../../compose/translate/disk.ts';
import { type Translation, translate, withoutStored } from '../../compose/translate/translate.ts';
import type { ApplicationService } from '../../model/application.ts';
import { unlessNotFound } from '../names/find-application.ts';
import type { Command } from '../parsing/command.ts';
import { collect } from '../parsing/flags.ts';
import type { Cli } from '../session/cli.ts';
import { loadDisk } from './disk.ts';
import { chosenServices, type Meant, meantBy, refuseOddName } from './names.ts';
import { directoryNameOf, filesHere, textAt, tooLarge } from './project-files.ts';

export interface FileOptions {
  readonly file?: readonly string[] | undefined;
  readonly envFile?: readonly string[] | undefined;
  readonly profile?: readonly string[] | undefined;
  /** An application name, or a service in the running application. */
  readonly name?: string | undefined;
  /** The application name. If set, `name` is a service. An empty string uses the name from the files. */
  readonly projectName?: string | undefined;
  /** Deploy only these services and their dependencies. */
  readonly services?: readonly string[];
  /** `false` leaves the dependencies of the selected services unchanged. */
  readonly deps?: boolean | undefined;
  readonly projectDirectory?: string | undefined;
  /** The contents of the file `-`. Defaults to standard input. */
  readonly input?: string | undefined;
  /** Validate without contacting a cluster. */
  readonly check?: boolean | undefined;
}

export interface Loaded extends Translation {
  /** Absent if the files cannot be read. */
  readonly reading?: Reading;
  /** The services to deploy. Defaults to all. */
  readonly only?: readonly ApplicationService[];
  /** Explains how an ambiguous name was interpreted. */
  readonly remark?: string | undefined;
  /** The local directories that new volumes are populated from. */
  readonly fills: readonly { readonly volume: string; readonly path: string }[];
}

interface Surroundings extends Pick<Cli, 'signal'>, Partial<Pick<Cli, 'note'>> {
  readonly client?: Cli['client'] | undefined;
  readonly io: Pick<Cli['io'], 'env' | 'stdin'>;
}

export const withFileOptions = (command: Command): Command =>
  command
    .option(
      '-f, --file <file>',
      'Compose or Traefik configuration file, or - for standard input; later files override earlier ones',
      collect,
    )
    .option('--env-file <file>', 'read variables from this file instead of .env (repeatable)', collect)
    .option('--profile <name>', 'enable a Compose profile (repeatable)', collect)
    .option(
      '--project-directory <path>',
      "base directory for relative paths and .env (default: the first file's directory)",
    );

/** Merges in the Compose-style flags given before the command. With these, all arguments are service names. */
export function withProjectFlags<T extends FileOptions>({ project }: Pick<Cli, 'project'>, flags: T): T {
  if (project === undefined) return flags;
  const all = (first: readonly string[], later: readonly string[] = []) =>
    first.length + later.length === 0 ? undefined : [...first, ...later];
  return {
    ...flags,
    file: all(project.files, flags.file),
    envFile: all(project.envFiles, flags.envFile),
    profile: all(project.profiles, flags.profile),
    projectDirectory: flags.projectDirectory ?? project.directory,
    projectName: flags.projectName || project.name || '',
  };
}

export async function loadApplication(cli: Surroundings, options: FileOptions): Promise<Loaded> {
  const { signal, io } = cli;
  if (options.projectDirectory !== undefined && !existsSync(`${options.projectDirectory}/.`))
    throw new SkepError(
      'InvalidRequest',
      `--project-directory: ${options.projectDirectory} is not a directory`,
    );

  // Cache file contents, because a pipe can be read only once.
  const texts = new Map<string, string | undefined>();
  const textOf = (path: string) => (texts.has(path) ? texts : texts.set(path, textAt(path))).get(path);
  const given = { read: textOf, shell: io.env, envFiles: options.envFile };
  const choice = options.file === undefined ? chosen(given, options) : undefined;
  if (choice?.refusals.length) return { findings: choice.refusals, builds: [], fills: [] };
  if (choice !== undefined) cli.note?.(choiceText(choice));
  const files = options.file ?? choice?.files ?? [];
  if (files.includes('-')) texts.set('-', options.input ?? (await readInput(cli)));
  const sorted = sortFiles(files, textOf);
  if (isRefused(sorted.findings)) return { findings: sorted.findings, builds: [], fills: [] };
  const readAs = (meant: Meant) =>
    readProject({
      ...given,
      ...meant,
      files: sorted.compose,
      isChosen: choice !== undefined,
      profiles: options.profile,
      noDeps: options.deps === false,
      directory: options.projectDirectory,
      folderName: directoryNameOf(sorted.compose, options.projectDirectory),
    });
  const { name, services = [], projectName } = options;
  const client = options.check ? undefined : cli.client;
  let meant: Meant = { name, services };
  if (projectName !== undefined) {
    meant = { name: projectName || undefined, services: name === undefined ? [] : [name, ...services] };
  } else if (client && choice && name !== undefined) {
    // The second attempt finds a service whose profile contains an error. If both fail, the files may need the
    // application name.
    const reading = readAs({ services: [name, ...services] }).reading ?? readAs({ services: [] }).reading;
    if (reading !== undefined) meant = await meantBy({ client, signal }, reading, name, services);
  }
  refuseOddName(meant.name);
  const read = readAs(meant);
  if (read.reading === undefined) return { findings: read.findings, builds: [], fills: [] };
  const loaded = await translated({ client, signal, io }, read.reading, read.findings, sorted);
  const only =
    loaded.spec && meant.services.length > 0 && chosenServices(loaded.spec, meant.services, options.deps);
  return { ...loaded, remark: meant.remark, ...(only && { only }) };
}

async function translated(
  cli: Surroundings,
  reading: Reading,
  read: readonly Finding[],
  sorted: ReturnType<typeof sortFiles>,
): Promise<Loaded> {
  const routing = routingOf(reading, { files: sorted.settings, applications: await othersOf(cli, reading) });
  const disk = await loadDisk(routing.reading, cli.signal);
  const {
    spec,
    findings: more,
    ...rest
  } = translate(routing.reading, disk, {
    ...(await earlierOf(cli, reading, disk)),
    mesh: await meshOf(cli, reading),
  });
  const findings = inOrder([
    ...withoutStored(read, reading),
    ...routing.findings,
    ...more,
    ...sorted.findings,
  ]);
  const fills = (spec?.volumes ?? []).flatMap(({ name, fill }) =>
    fill === undefined ? [] : { volume: name, path: resolve(reading.folder, fill.folder) },
  );
  return { ...rest, reading, findings, fills, ...(spec && !isRefused(findings) && { spec }) };
}

/** Fetches the existing volumes, so that each directory keeps its volume. */
async function earlierOf(
  { client, signal }: Surroundings,
  { project: { name } }: Reading,
  disk: Disk,
): Promise<Earlier> {
  const hasDirectory = [...disk.values()].some(({ kind }) => kind === 'folder' || kind === 'missing');
  if (client === undefined || !hasDirectory) return { volumes: [] };
  const listed = await unlessNotFound(client.call('listVolumes', { query: { domain: name } }, { signal }));
  const stored = await unlessNotFound(
    client.call('getApplicationSpec', { params: { name }, query: {} }, { signal }),
  );
  // After a restore of the store, cells may have data without a record.
  const all = [...(listed?.rows ?? []), ...(listed?.found ?? [])].filter(({ domain }) => domain === name);
  return { volumes: all.map((one) => one.name), spec: stored?.spec };
}

/** Only hosts in a mesh have an outer address. Any user is allowed to list cells. */
async function meshOf({ client, signal }: Surroundings, { project }: Reading): Promise<boolean | 'unasked'> {
  const isNeeded = Object.values(project.networks ?? {}).some((one) => 'driver_opts' in one);
  if (client === undefined || !isNeeded) return 'unasked';
  const { rows } = await client.call('listCells', {}, { signal });
  return rows.some(({ presence }) => presence.outerAddress !== undefined);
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

function chosen(
  given: Pick<Choosing, 'read' | 'shell' | 'envFiles'>,
  { name, projectDirectory }: FileOptions,
): Choice {
  const choice = filesHere(given, projectDirectory);
  if (choice.files.length + choice.refusals.length > 0) return choice;
  refuseOddName(name);
  const message = `no compose.yaml or docker-compose.yml found in ${projectDirectory ?? 'this directory or any parent'}`;
  throw new SkepError('InvalidRequest', message, { hint: 'specify a file: -f docker-stack.yml' });
}

async function readInput({ io: { stdin }, signal }: Surroundings): Promise<string> {
  if (stdin.isTTY === true)
    throw new SkepError('InvalidRequest', 'standard input is a terminal', {
      hint: 'specify a file, or run: skep up -f - < FILE',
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
  if (bytes > maxFileBytes) throw new SkepError('TooLarge', `cannot read standard input: ${tooLarge}`);
  return decodeText(Buffer.concat(chunks), 'standard input');
}
