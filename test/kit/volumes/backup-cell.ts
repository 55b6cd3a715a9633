/** The cell's side of backups, exports and imports, with real restic, tar and rsync. Only the engine is fake. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import type { Owner } from '../../../src/agent/core/isolation.ts';
import { imageFiles } from '../../../src/agent/host/image-files.ts';
import { resticRepositories } from '../../../src/agent/host/restic.ts';
import type { ResticOptions } from '../../../src/agent/host/restic-program.ts';
import { secretDirectory } from '../../../src/agent/host/secret-directory.ts';
import { volumeDirectories } from '../../../src/agent/host/volume-directories.ts';
import { volumeFiles } from '../../../src/agent/host/volume-files.ts';
import { sendControl } from '../../../src/agent/links/send.ts';
import type { Runtime } from '../../../src/agent/runtime.ts';
import { BackupService } from '../../../src/agent/volumes/backups/service.ts';
import { CellVolumes } from '../../../src/agent/volumes/cell-volumes.ts';
import { type BackupAsk, dataOf } from '../../../src/api/volumes/backup-asks.ts';
import { errorBodyOf } from '../../../src/base/core/errors.ts';
import { incoming } from '../../../src/base/incoming.ts';
import { silentLog as log } from '../../../src/base/log.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { systemRng as rng } from '../../../src/base/node/system-rng.ts';
import { socketPair } from '../socket-pair.ts';
import { cheapPassword, cheapRepository } from './restic.ts';

export const signal: AbortSignal = new AbortController().signal;
const names = { domain: 'default', name: 'data', epoch: 1 };
export const volume = { id: 'v', data: 'now', ...names };
export const set = { id: 'next', volumeId: 'v', ...names };
export const files = volumeFiles(clock);

/** Reset before each test. */
export const cell = {
  root: '',
  data: '',
  /** A hook that runs just before the container is paused. */
  lastWrite: (): void => undefined,
  commands: [] as string[],
  commandOutput: '',
  isPaused: false,
  canSnapshot: false,
  freeBytes: 0,
  remappedTo: undefined as Owner | undefined,
};

export const directories = () => volumeDirectories({ dataDir: cell.root, clock });
export const write = (name: string, text: string): void => fs.writeFileSync(join(cell.data, name), text);
export const inNext = (name: string): string => join(directories().pathOf(set.id), name);
export const sets = async () => (await directories().list()).map(({ id }) => id).sort();

/** Sets up a fresh cell and returns its cleanup function, for use in `beforeEach`. */
export const beginCell = () => beginCellOn(tmpdir());

export async function beginCellOn(disk: string): Promise<() => void> {
  cell.root = fs.mkdtempSync(join(disk, 'skep-backups-'));
  await directories().begin({ ...set, id: volume.data });
  await directories().stamp(volume.data, { isComplete: true } as never);
  cell.data = directories().pathOf(volume.data);
  cell.freeBytes = 2 ** 40;
  cell.remappedTo = undefined;
  cell.commandOutput = 'it said so';
  write('ledger', 'first');
  Object.assign(cell, { lastWrite: () => undefined, commands: [], isPaused: false, canSnapshot: false });
  return () => fs.rmSync(cell.root, { recursive: true, force: true });
}

const container = () => ({
  id: 'c',
  state: 'running',
  isPaused: cell.isPaused,
  identity: { instanceGuid: 'i', volumes: [{ volumeId: 'v' }] },
});
const runtime = {
  list: async ({ only = () => true }: { only?: (identity: object) => boolean }) =>
    [container()].filter(({ identity }) => only(identity)),
  inspect: async () => container(),
  async pause() {
    cell.lastWrite();
    cell.isPaused = true;
  },
  async unpause() {
    cell.isPaused = false;
  },
  async exec(_id: string, { args }: { args: string[] }) {
    cell.commands.push(args[2] ?? '');
    return {
      output: [{ data: Buffer.from(cell.commandOutput) }],
      exitCode: Promise.resolve(args.some((arg) => /^false\b/.test(arg)) ? 1 : 0),
    };
  },
} as unknown as Runtime;

function createService(options: Partial<ResticOptions>): BackupService {
  const disk = directories();
  const copyInPasses = disk.copyInPasses.bind(disk);
  disk.disk = async () => ({
    totalBytes: 2 ** 40,
    freeBytes: cell.freeBytes,
    freeInodes: 1e6,
    canSnapshot: cell.canSnapshot,
  });
  disk.copyInPasses = async (from, to, isSnapshot) => {
    if (isSnapshot && (await disk.read(from))?.docker?.isApart)
      throw new Error('failed to clone: Invalid cross-device link');
    return await copyInPasses(from, to, false);
  };
  const volumes = new CellVolumes({
    volumeDirectories: disk,
    runtime,
    clock,
    log,
    signal,
    owner: () => ({}) as never,
  });
  const keyDirectory = secretDirectory({ socket: join(cell.root, 'socket'), dataDir: cell.root });
  const repositories = resticRepositories({
    backupFolders: [join(cell.root, 'backups')],
    cacheFolder: join(cell.root, 'cache'),
    keyDirectory,
    clock,
    rng,
    ...options,
  });
  const secrets = { hider: () => (text: string) => text, argsOf: async () => [] };
  return new BackupService(
    { volumes, runtime, config: {}, engine: { status: cell }, secrets, clock, rng, log, signal },
    { repositories, files },
    imageFiles(cell.root, clock, log),
  );
}

/** @param input the frames that the client sends before it disconnects or waits for the response */
export async function serve(
  ask: BackupAsk,
  options: Partial<ResticOptions> = {},
  input: Uint8Array[] = [],
): Promise<Buffer> {
  const service = createService(options);
  const { left, right } = socketPair();
  for (const frame of input) void left.send(frame).catch(() => undefined);
  if (input.length === 1) left.close();
  const answer = buffer(dataOf(incoming(left, 'the cell', clock, 180_000)));
  answer.catch(() => undefined);
  await service.serve(right, ask, signal).finally(() => right.close());
  return await answer;
}

/** Streams the response as a client receives it, including an error partway through. */
export function serveFrames(ask: BackupAsk, options: Partial<ResticOptions>): AsyncGenerator<Uint8Array> {
  const { left, right } = socketPair();
  void createService(options)
    .serve(right, ask, signal)
    .catch((error: unknown) => sendControl(right, { kind: 'error', ...errorBodyOf(error) }));
  return dataOf(incoming(left, 'the cell', clock, 180_000));
}

/** Backs up the volume to a local repository. */
export async function backUpData(exclude?: string[]) {
  const repository = {
    target: cheapRepository(join(cell.root, 'backups/data')),
    keys: { password: cheapPassword },
  };
  const made = await serve({
    action: 'backUp',
    volume,
    repository,
    exclude,
    mayCreate: false,
    pauseLimitMs: 170_000,
    writers: [],
  });
  return { repository, backupId: JSON.parse(`${made}`).backup.id as string };
}

/** Moves the data to an adopted Docker volume on another disk. */
export async function adoptData(): Promise<void> {
  const disk = fs.mkdtempSync('/dev/shm/skep-docker-');
  onTestFinished(() => fs.rmSync(disk, { recursive: true }));
  const path = join(disk, '_data');
  fs.cpSync(cell.data, path, { recursive: true });
  await directories().remove(volume.data, { signal });
  await directories().adopt({ ...set, id: volume.data }, { name: 'shop_data', path });
  cell.data = path;
}

export const shell = (script: string, cwd = cell.data): string =>
  execFileSync('sh', ['-ec', script], { cwd, encoding: 'latin1' });

/** Creates two directories whose files differ only in content, as if unpacked from archives with fixed timestamps. */
export const twoReleases =
  'mkdir current next; echo price=10 >current/conf; echo price=99 >next/conf; touch -d 2020-01-01 */conf';
export const nextRelease = 'rm -r current; mv next current; touch current/ready';
