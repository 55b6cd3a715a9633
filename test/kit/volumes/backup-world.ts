/** A leader that runs the backup loops on a virtual clock, with an in-memory target and fake cells. */

import { onTestFinished } from 'vitest';
import { sendControl, sendData } from '../../../src/agent/links/send.ts';
import { checkRepository, tidyRepository } from '../../../src/agent/volumes/backups/tidy.ts';
import { backupsAmong, latestSettings } from '../../../src/agent/volumes/core/restic-text.ts';
import { parseManifest } from '../../../src/api/backups/parse-manifest.ts';
import type { StreamRequest } from '../../../src/api/cells/cell-protocol.ts';
import { type RouteInput, type RouteName, type RouteOutput, routes } from '../../../src/api/endpoints.ts';
import type { BackupAsk, BackupPart, DirectoryFacts } from '../../../src/api/volumes/backup-asks.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import { readText } from '../../../src/base/file-repository.ts';
import {
  backupsIn,
  imageTag,
  type Manifest,
  manifestFile,
  nextOrder,
  repositoryAt,
  storePath,
} from '../../../src/model/backup-manifest.ts';
import type { CellId } from '../../../src/model/ids.ts';
import type { Volume } from '../../../src/model/volume.ts';
import { volumeIdOf, volumeText } from '../../../src/model/volume-use.ts';
import { clusterBackupProblems } from '../../../src/server/backups/core/problems.ts';
import { clusterBackups } from '../../../src/server/backups/loop.ts';
import { backupJob } from '../../../src/server/backups/volumes/backup-job.ts';
import { restoreJob } from '../../../src/server/backups/volumes/restore-job.ts';
import type { ApiContext, Call } from '../../../src/server/context.ts';
import { operations } from '../../../src/server/http/operations.ts';
import { volumeJobs } from '../../../src/server/volumes/jobs.ts';
import { put } from '../../../src/server/write.ts';
import { keyringKey, leaderKey, presenceKey, volumeKey } from '../../../src/store/core/keys.ts';
import { volumeOf } from '../../../src/store/core/volumes.ts';
import { knowingCell } from '../applications/application-world.ts';
import { CellRequests } from '../cells/cell-requests.ts';
import { testContext, testDispatcher } from '../server-context.ts';
import { socketPair } from '../socket-pair.ts';
import { MemoryTarget } from './memory-target.ts';
import { buildVolume } from './volume-play.ts';

export const target = 's3:backups.test/all';
export const login = { s3: { keyId: 'the-key-id', secret: 'the-secret' } };
export const passphrase = 'five or more random words';

export const fakeLock = (text: string) => ({
  publicKey: text.replaceAll(' ', '-').padEnd(43, '_'),
  salt: 's'.repeat(22),
});

export class BackupWorld {
  readonly server = new CellRequests();
  readonly clock = this.server.clock;
  readonly target: MemoryTarget;
  readonly context: ApiContext;
  /** The backup requests sent to cells. */
  readonly asks: (BackupAsk & { readonly cellId: string })[] = [];
  /** The engines' images, keyed by `CELL IMAGE`. */
  readonly images = new Map<string, { id: string; isFromRegistry: boolean; repoDigest?: string }>();
  /** The images in registries, as `NAME@DIGEST`. */
  readonly registry = new Set<string>();
  /** Dump errors, by volume name. */
  readonly dumpFailures = new Map<string, string>();
  /** Targets that are on the volume's own host. */
  readonly localTargets = new Set<string>();
  /** The host directories that exist, keyed by `CELL PATH`. */
  readonly directories = new Map<string, DirectoryFacts['kind']>();
  /** Called before a cell answers. It may throw. */
  beforeAsk: (ask: BackupAsk, cellId: string) => Promise<void> | void = () => undefined;

  constructor(shared?: MemoryTarget, clusterId = 'one') {
    const { bbs, replica, life } = this.server;
    this.target = shared ?? new MemoryTarget(this.clock);
    const openStream = async (cellId: CellId, request: StreamRequest) => this.#serve(cellId, request);
    const tools = { clock: this.clock, rng: seededRng(clusterId.length) };
    const parts = {
      bbs,
      replica,
      dispatcher: testDispatcher({ openStream, isConnected: () => true }),
      ...this.target.serverParts(),
      backupLock: {
        lockFor: async (text: string) => fakeLock(text),
        setPassphrase: async (lock: unknown) => {
          const value = JSON.stringify({ v: 1, keys: [], passphrase: lock });
          bbs.store.commit([{ compare: [], puts: [{ key: keyringKey, value }], deletes: [] }], undefined);
        },
      },
    };
    this.context = testContext({ ...tools, ...parts, server: 'a', clusterId, version: '9.9.9' });
    onTestFinished(() => life.abort());
  }

  async begin(cells = ['a', 'b']): Promise<this> {
    await this.server.begin();
    for (const name of cells) await this.put(presenceKey(name as CellId), knowingCell(name));
    await this.elect();
    for (const loop of [clusterBackups, volumeJobs({ backup: backupJob, restore: restoreJob })])
      void loop.run(this.context, this.server.life.signal);
    return this;
  }

  get state() {
    return this.server.replica.state;
  }

  get record() {
    return this.state.clusterBackup?.value;
  }

  /** Starts a new leader term, whose loops have no state but the stored records. */
  elect(): Promise<void> {
    return this.put(leaderKey, { v: 1, server: 'a', raftTerm: this.state.revision, since: 0 });
  }

  async put(...[key, value]: Parameters<typeof put>): Promise<void> {
    await this.server.put(key, put(key, value).value);
  }

  async lose(cellId: string): Promise<void> {
    this.server.bbs.store.commit(
      [{ compare: [], puts: [], deletes: [presenceKey(cellId as CellId)] }],
      undefined,
    );
    await this.clock.settle();
  }

  addVolume(text: string, home: string | undefined, change: Partial<Volume> = {}): Promise<void> {
    const volume = buildVolume(text, home, change);
    return this.put(volumeKey(volume), volume);
  }

  volume = (text: string) => volumeOf(this.state, volumeIdOf(text));
  problems = () => clusterBackupProblems(this.state, this.clock.now());

  async call<N extends RouteName>(
    name: N,
    input: RouteInput<N>,
    caller?: Call['caller'],
  ): Promise<RouteOutput<N>> {
    const route = routes[name] as { body?: { parse(value: unknown): unknown } };
    const given = input as { body?: unknown };
    const checked = { ...given, body: route.body?.parse(given.body) };
    const call = { actor: 'ann', caller, signal: this.server.life.signal };
    let isOver = false;
    const answer = (
      operations[name](this.context, checked as never, call) as Promise<RouteOutput<N>>
    ).finally(() => {
      isOver = true;
    });
    answer.catch(() => undefined);
    await this.clock.advanceUntil(() => isOver, 120_000);
    return await answer;
  }

  backUpTo(more: Partial<RouteInput<'setClusterBackup'>['body']> = {}) {
    return this.call('setClusterBackup', { body: { target, ...login, passphrase, ...more } });
  }

  /** Runs a backup and returns its failure reason, if any. */
  async backUpNow(check = false): Promise<string | undefined> {
    await this.clock.advance(1_000);
    const { runId } = await this.call('startClusterBackup', { body: { check } });
    await this.clock.advanceUntil(() => this.record?.ended?.id === runId, 2 * 3_600_000);
    return this.record?.ended?.failure;
  }

  /** Reads the manifests with only the passphrase, as a restore does. Newest first. */
  async manifests(): Promise<Manifest[]> {
    const store = this.target.open(repositoryAt(target, storePath, login, passphrase));
    const all = backupsIn(await store.snapshots());
    return await Promise.all(
      all.map(async ({ id }) => parseManifest(await readText(store, id, manifestFile))),
    );
  }

  #serve(cellId: CellId, request: StreamRequest) {
    const { left, right } = socketPair();
    void this.#answer(cellId, request)
      .then(
        async (answer) => {
          await sendData(right, answer);
          await sendControl(right, { kind: 'exit' });
        },
        ({ code = 'Unavailable', message, field }: Error & Partial<Pick<SkepError, 'code' | 'field'>>) =>
          sendControl(right, { kind: 'error', code, message, field }),
      )
      .catch(() => undefined);
    return left;
  }

  async #answer(cellId: string, request: StreamRequest): Promise<unknown> {
    const held = (image: string) => this.images.get(`${cellId} ${image}`);
    if (request.kind === 'prepare') return {};
    if (request.kind === 'imageCopy')
      return {
        store: cellId,
        copies: request.images.flatMap((image) => (held(image) ? { image, layers: [] } : [])),
      };
    if (request.kind === 'image' && request.inRegistry === true) {
      if (!this.registry.has(request.image)) throw new SkepError('ResourceNotFound', 'manifest unknown');
      return { digest: request.image.split('@')[1], platforms: [] };
    }
    if (request.kind === 'image')
      return {
        held: { ...held(request.image), platform: { os: 'linux', arch: 'x64' }, volumes: [], entrypoint: [] },
      };
    if (request.kind !== 'volume' || request.ask.action !== 'backup')
      throw new Error(`no answer to ${request.kind}`);
    const ask = request.ask.backup;
    this.asks.push({ ...ask, cellId });
    await this.beforeAsk(ask, cellId);
    if (ask.action !== 'inspectDirectories') return (await this.#work(ask)) ?? {};
    return ask.paths.map((realPath) => ({
      kind: this.directories.get(`${cellId} ${realPath}`) ?? 'missing',
      realPath,
      hasFiles: this.directories.get(`${cellId} ${realPath}`) === 'directory',
    }));
  }

  async #work(ask: BackupAsk): Promise<unknown> {
    if (ask.action === 'backUp') return await this.#backUp(ask);
    if (ask.action === 'backUpTogether')
      return await Promise.all(ask.parts.map((part) => this.#backUp(part)));
    if (ask.action === 'backUpDirectories')
      return await Promise.all(
        ask.directories.map(({ id, repository }) => {
          const volume = { id, data: id, domain: 'default', name: id, epoch: 0 };
          return this.#backUp({ volume, repository, writers: [], mayCreate: false });
        }),
      );
    if (ask.action === 'backUpImage')
      return void (await this.target
        .open(ask.repository)
        .write({}, [imageTag, `image=${ask.id}`, 'platform=linux/x64', 'bytes=5']));
    if (ask.action === 'checkBackups') return await checkRepository(this.target.openVolume(ask.repository));
    if (ask.action === 'tidyBackups')
      return await tidyRepository({ report: () => undefined }, this.target.openVolume(ask.repository), ask);
    if (['fetchBackup', 'completeSet'].includes(ask.action)) return {};
    if (ask.action === 'listFiles') return { rows: [], isTruncated: false };
    if (ask.action !== 'listBackups') throw new SkepError('InvalidRequest', `no answer to ${ask.action}`);
    const exists = this.target.all.has(ask.repository.target);
    const snapshots = exists ? await this.target.openVolume(ask.repository).snapshots() : [];
    return { exists, isLocal: false, backups: backupsAmong(snapshots), settings: latestSettings(snapshots) };
  }

  async #backUp({ repository, volume, writers, mayCreate, group, exclude, hostnames, settings }: BackupPart) {
    const open = this.target.openVolume(repository);
    if (mayCreate && !this.target.all.has(repository.target)) await open.create();
    const order = nextOrder(this.clock.now(), (await open.snapshots())[0]?.order);
    const notes = {
      volume: volumeText(volume),
      writers,
      source: '',
      syncedAt: 0,
      order,
      group,
      exclude,
      hostnames,
      settings,
      isPartial: this.dumpFailures.has(volume.name),
    };
    const { signal } = this.server.life;
    await open.finish(
      await open.pass('', { notes, parent: undefined, of: 'paused', onProgress: () => undefined, signal }),
    );
    return {
      backup: { ...backupsAmong(await open.snapshots())[0], addedBytes: 1, pauseMs: 1 },
      dumpFailure: this.dumpFailures.get(volume.name),
      isLocal: this.localTargets.has(repository.target),
    };
  }
}
