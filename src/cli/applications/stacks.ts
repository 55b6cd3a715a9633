/** Generates Compose files from the local engine, and adds the networks and secrets they reference to the cluster. */

import { existsSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { writeDurablySync } from '../../base/durable.ts';
import { importProject } from '../../compose/import/docker.ts';
import { type ImportedFile, refuseTwins } from '../../compose/import/draft.ts';
import {
  type ContainerConfig,
  type EngineVolume,
  type Network,
  projectOf,
  type SwarmConfig,
  stackOf,
} from '../../compose/import/engine.ts';
import { importStack, type SwarmSecret, secretsOf } from '../../compose/import/swarm.ts';
import type { CellId } from '../../model/ids.ts';
import { escapeData } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import {
  type EngineInfo,
  type LocalEngine,
  notSwarmManagerError,
  readContainers,
  readSwarm,
} from '../session/local-engine.ts';
import { confirm } from '../session/prompt.ts';
import { declareNetworks } from './networks.ts';

export interface ImportFlags {
  readonly to: string;
}

const askDeadlineMs = 30_000;

async function surroundings({ client, signal, warn }: Cli, engine: LocalEngine) {
  const [{ cells, silent }, networks, listed] = await Promise.all([
    client.call('surveyEngines', { body: { volumes: [] } }, { signal, deadlineMs: askDeadlineMs }),
    engine.get<Network[]>('/networks'),
    engine.get<{ Volumes?: EngineVolume[] | null }>('/volumes'),
  ]);
  for (const { cellId, why } of silent) warn(`Host ${cellId} is not responding: ${why}`);
  return { cells, networks, volumes: listed.Volumes ?? [] };
}

export async function importSwarm(cli: Cli, names: readonly string[], { to }: ImportFlags): Promise<number> {
  const engine = await cli.io.localEngine(cli.signal);
  const info = await engine.get<EngineInfo>('/info');
  if (info.Swarm?.ControlAvailable !== true) throw notSwarmManagerError(info);
  const swarm = await readSwarm(engine);
  const stacks = chosen(
    swarm.services.map(({ Spec }) => stackOf(Spec)),
    names,
    'stack',
  );
  const around = await surroundings(cli, engine);
  // The list shows the host network under a different ID than Swarm services use.
  const host = await engine.get<Network>('/networks/host?scope=swarm').catch(() => []);
  const configs = await engine.get<SwarmConfig[]>('/configs');
  const facts = { ...swarm, ...around, networks: around.networks.concat(host), configs };
  for (const { ID, Description } of swarm.nodes)
    if (!facts.cells.some(({ nodeId }) => nodeId === ID))
      cli.warn(
        `Node ${Description?.Hostname ?? ID} is not in the Skep cluster, so Skep cannot access its volumes or secrets.`,
      );
  const files = stacks.map((stack) => importStack(facts, stack));
  return await finish(cli, files, to, secretsOf(facts, stacks));
}

export async function importDocker(cli: Cli, names: readonly string[], { to }: ImportFlags): Promise<number> {
  const engine = await cli.io.localEngine(cli.signal);
  const { Name } = await engine.get<EngineInfo>('/info');
  const containers = await readContainers(engine);
  const running = containers.filter(({ State }) => State.Running);
  const projects = chosen(running.map(projectOf), names, 'project or container');
  const { cells, ...around } = await surroundings(cli, engine);
  const images = new Map<string, ContainerConfig>();
  for (const id of new Set(running.map(({ Image }) => Image)))
    images.set(id, (await engine.get<{ Config?: ContainerConfig }>(`/images/${id}/json`)).Config ?? {});
  const cellId = cells.find(({ hostname }) => hostname === Name)?.cellId;
  if (cellId === undefined)
    cli.warn('This host is not in the Skep cluster, so Skep cannot access its volumes.');
  const facts = { ...around, containers, images, cellId };
  return await finish(
    cli,
    projects.map((project) => importProject(facts, project)),
    to,
    [],
  );
}

function chosen(found: readonly string[], names: readonly string[], what: string): string[] {
  const all = [...new Set(found)].sort();
  const unknown = names.find((name) => !all.includes(name));
  if (unknown !== undefined || all.length === 0)
    throw new SkepError(
      'ResourceNotFound',
      `no running ${what}${unknown === undefined ? '' : ` ${unknown}`} found in Docker on this host`,
      {
        hint:
          all.length === 0
            ? 'run the command on the host where the containers are running'
            : `available: ${all.join(', ')}`,
      },
    );
  const meant = names.length === 0 ? all : [...new Set(names)];
  const twins = refuseTwins(meant);
  if (twins !== undefined)
    throw new SkepError('InvalidRequest', twins, { hint: 'import them one at a time' });
  return meant;
}

async function finish(
  cli: Cli,
  files: readonly ImportedFile[],
  folder: string,
  secrets: readonly SwarmSecret[],
): Promise<number> {
  const results = files.map((file) => ({
    application: file.application,
    ...write(cli, file, folder),
    notes: file.notes,
  }));
  if (isMachineOutput(cli)) await printData(cli, results);
  else for (const { path } of results.filter(({ isWritten }) => isWritten)) cli.print(path);
  const names = [...new Set(files.flatMap(({ externalNetworks }) => externalNetworks))];
  const networks = await declareNetworks(cli, names).then(
    () => true,
    (error: unknown) => {
      cli.signal.throwIfAborted();
      cli.warn(`Could not declare networks ${names.join(', ')}: ${messageOf(error)}`);
      return false;
    },
  );
  const hasSecrets = await takeSecrets(cli, secrets);
  cli.note(
    `Review each generated Compose file, then migrate the applications one at a time: skep up -f ${results[0]?.path} --take-over`,
  );
  return networks && hasSecrets && results.every(({ isWritten }) => isWritten)
    ? exitCodes.done
    : exitCodes.partial;
}

/** Writes the Compose file last, so that it never references a missing file. */
function write(cli: Cli, { application, text, others, notes }: ImportedFile, folder: string) {
  const path = join(folder, `${application}.yml`);
  const all = [
    ...others.map((other) => ({ path: join(folder, other.path), data: Buffer.from(other.base64, 'base64') })),
    { path, data: Buffer.from(escapeData(text)) },
  ];
  const taken = all.findLast((one) => existsSync(one.path));
  if (taken !== undefined) {
    cli.warn(`${taken.path} already exists, so ${application} was skipped. Move the file, or use --to DIR.`);
    return { path, isWritten: false };
  }
  for (const one of all) {
    try {
      mkdirSync(dirname(one.path), { recursive: true, mode: 0o700 });
      writeDurablySync(one.path, one.data, { isNew: true });
    } catch (error) {
      throw new SkepError('InvalidRequest', `cannot write ${one.path}: ${messageOf(error)}`, {
        hint: 'add --to DIR',
      });
    }
  }
  for (const note of notes) cli.warn(`${path}: ${note}`);
  return { path, isWritten: true };
}

/** Returns whether the cluster now has all the secrets. */
async function takeSecrets(cli: Cli, secrets: readonly SwarmSecret[]): Promise<boolean> {
  if (secrets.length === 0) return true;
  const { rows } = await cli.client.call(
    'listSecrets',
    { query: { kind: 'secret' } },
    { signal: cli.signal },
  );
  const fresh = secrets.filter(({ name }) => !rows.some((row) => row.name === name));
  for (const { name } of secrets.filter((one) => !fresh.includes(one)))
    cli.note(`Secret ${name} already exists in Skep; keeping its value.`);
  const readable = fresh.flatMap(({ name, holders }) => (holders.length > 0 ? name : []));
  const question = `Read the values of ${readable.join(', ')} from running containers and store them as Skep secrets?`;
  const refusal =
    readable.length === 0
      ? undefined
      : await confirm(cli, question).then(
          () => undefined,
          (error: SkepError) =>
            error.code === 'Cancelled' ? 'you declined' : 'confirmation is required; add --yes',
        );
  cli.signal.throwIfAborted();
  let hasAll = true;
  for (const secret of fresh) {
    const why = (secret.holders.length > 0 ? refusal : undefined) ?? (await take(cli, secret));
    if (why === undefined) continue;
    hasAll = false;
    cli.warn(
      `Secret ${secret.name} was not imported: ${why}. To set it manually: skep secret set ${secret.name} < FILE`,
    );
  }
  return hasAll;
}

/** Imports one secret. Returns the reason if it fails. */
async function take(
  { client, signal, note }: Cli,
  { name, holders }: SwarmSecret,
): Promise<string | undefined> {
  let why = 'no running container on a Skep host uses the secret';
  for (const holder of holders.slice(0, 3)) {
    try {
      const body = { ...holder, cellId: holder.cellId as CellId };
      await client.call('importSecret', { params: { name }, body }, { signal, deadlineMs: askDeadlineMs });
      note(`Imported secret ${name} from ${holder.cellId}.`);
      return undefined;
    } catch (error) {
      signal.throwIfAborted();
      why = [messageOf(error), ...(error instanceof SkepError && error.hint ? [error.hint] : [])].join('; ');
    }
  }
  return why;
}
