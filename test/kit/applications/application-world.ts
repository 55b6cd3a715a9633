/**
 * Runs the real API handlers, brain and applier in process, with a virtual clock and simulated cells. A service's
 * command controls its containers: `exit N`, `hang`, or anything else to keep serving.
 */

import { onTestFinished } from 'vitest';
import type { Caller } from '../../../src/api/access.ts';
import type { ApplicationPlan, ApplicationView } from '../../../src/api/applications/application-shapes.ts';
import type { DockerVolume } from '../../../src/api/applications/foreign-shapes.ts';
import type { StreamRequest } from '../../../src/api/cells/cell-protocol.ts';
import { packFrame } from '../../../src/api/cells/stream-frames.ts';
import { type RouteInput, type RouteName, type RouteOutput, routes } from '../../../src/api/endpoints.ts';
import type { HeldImage, ImageNews } from '../../../src/api/images/image-shapes.ts';
import type { MirrorAsk } from '../../../src/api/mirror/protocol.ts';
import type { BackupAsk } from '../../../src/api/volumes/backup-asks.ts';
import type { KeptData } from '../../../src/api/volumes/kept-data.ts';
import type { VolumeFile } from '../../../src/api/volumes/restore-points.ts';
import type { InstanceActivity } from '../../../src/api/workloads/instance-activity.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog } from '../../../src/base/log.ts';
import type { ActualLrp } from '../../../src/model/actual-lrp.ts';
import type { ApplicationInput } from '../../../src/model/application.ts';
import type { CellPresence } from '../../../src/model/cell.ts';
import type { DesiredLrp } from '../../../src/model/desired-lrp.ts';
import { featureFields } from '../../../src/model/host-features.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import type { ImageDirectories } from '../../../src/model/image-data.ts';
import { createBrain } from '../../../src/scheduler/brain.ts';
import { applier } from '../../../src/server/applications/applier.ts';
import { imageWatcher } from '../../../src/server/auto-update/loop.ts';
import type { ApiContext, Dispatcher } from '../../../src/server/context.ts';
import {
  reportCrashed,
  reportStarted,
  reportStopped,
} from '../../../src/server/dispatcher/cell-instances.ts';
import { follower } from '../../../src/server/gitops/loop.ts';
import { operations } from '../../../src/server/http/operations.ts';
import type { LeaderLoop } from '../../../src/server/leader-loop.ts';
import { rehearser } from '../../../src/server/rehearsals/loop.ts';
import { scheduleRunner } from '../../../src/server/schedules/loop.ts';
import { preparer } from '../../../src/server/updates/preparer.ts';
import { secretUpdater } from '../../../src/server/updates/secret-updater.ts';
import { encode } from '../../../src/store/core/codec.ts';
import { lrpOf } from '../../../src/store/core/definitions.ts';
import { leaderKey, presenceKey, serverKey } from '../../../src/store/core/keys.ts';
import type { ClusterState } from '../../../src/store/core/state.ts';
import { buildCell } from '../builders.ts';
import { CellRequests, netInfo } from '../cells/cell-requests.ts';
import { testContext, testDispatcher } from '../server-context.ts';
import { socketPair } from '../socket-pair.ts';
import { FakeGit } from './fake-git.ts';

type Service = ApplicationInput['services'][number];

/** Builds a service of `shop`. `needs` maps each dependency to its condition. */
export function buildService(
  name: string,
  lrp: Partial<Service['lrp']> & { readonly run?: string } = {},
  needs: Readonly<Record<string, 'started' | 'healthy' | 'completed'>> = {},
): Service {
  const { run = 'serve', ...fields } = lrp;
  const action = { kind: 'run' as const, args: run.split(' ') };
  return {
    name,
    lrp: { guid: `shop_${name}`, domain: 'shop', image: `${name}:1`, action, service: { name }, ...fields },
    update: { steadyMs: 1_000, watchMs: 1_000 },
    dependsOn: Object.entries(needs).map(([service, condition]) => ({ service, condition })),
  };
}

export const buildShop = (services: Service[], more: Partial<ApplicationInput> = {}): ApplicationInput => ({
  name: 'shop',
  services,
  ...more,
});

export const buildSecret = (name: string, value: string) =>
  ({ kind: 'secret', name, base64: Buffer.from(value).toString('base64') }) as const;

export const knowingCell = (cellId: string) =>
  buildCell(cellId, {
    ...featureFields(),
    capacity: { memoryMb: 2_048 },
    allowed: { allowPrivileged: false, allowDockerRights: true },
    bindsAddresses: true,
  });

type Wish = NonNullable<RouteInput<'planApplication'>['body']>;
const params = { name: 'shop' };
const tickMs = 250;

export class ApplicationWorld {
  readonly server = new CellRequests();
  /** `db/0 2` for each container that a cell has started: the instance and its definition. */
  readonly started: string[] = [];
  readonly stopped: string[] = [];
  /**
   * The `VOLUME`s of each image, or undefined if no cell has the image. Unlisted images are present and declare none.
   */
  readonly imageVolumes = new Map<string, string[] | undefined>();
  /** The `VOLUME` contents that each instance reports. */
  imageFolders: ImageDirectories | undefined;
  /** Data that the cells retain from exited containers. */
  readonly keptData: KeptData[] = [];
  /** The TCP ports that each image exposes. */
  readonly imagePorts = new Map<string, number[]>();
  /** Images that have a `HEALTHCHECK`. */
  readonly checkedImages = new Set<string>();
  /** The registry's response for each image. Unlisted images exist only on the hosts. */
  readonly registry = new Map<string, ImageNews>();
  /** The images that each host lists. */
  readonly storedImages: object[] = [];
  /** The image named in each check for a newer version. */
  readonly newsQuestions: string[] = [];
  /** The hosts on which every bind-mounted directory has files. If unset, the hosts do not say. */
  hostsWithFiles: string[] | undefined;
  /** Why no cell can pull an image. */
  pullFailure: string | undefined;
  /** Images whose containers exit with status 1. */
  readonly badImages = new Set<string>();
  /** The number of upcoming image queries that fail. */
  missedImageQuestions = 0;
  /** Images about which no host responds. */
  readonly silentImages = new Set<string>();
  /** The request ID for subsequent calls. */
  requestId: string | undefined;
  /** The Docker volumes that cell `a` reports. */
  readonly dockerVolumes: DockerVolume[] = [];
  /** The owner of each directory merged into a volume, by its path relative to the mount. */
  readonly joined = new Map<string, string>();
  /** The addresses that every container listens on, or undefined if the hosts cannot determine them. */
  listens: string[] | undefined;
  /** How long the hosts take to report `listens`. */
  listensDelayMs = 0;
  /** The activity that hosts report for every instance. */
  activity: Partial<InstanceActivity> = { phase: 'running' };
  /** How the hosts respond to mirror requests. */
  answerAboutMirror: (cellId: CellId, ask: MirrorAsk) => unknown = () => ({ state: 'absent' });
  /** Returns the size that hosts measure for each volume. If unset, they cannot measure volumes. */
  measureVolume: (() => number | Promise<number>) | undefined;
  /** The files that hosts report as changed in every volume. */
  changedFiles: readonly VolumeFile[] = [];
  /** What the hosts report about each image's PostgreSQL server. */
  postgresOf: (image: string) => HeldImage['postgres'] = () => undefined;
  /** How the hosts respond to backup requests. Undefined leaves the default response. */
  answerAboutBackups: (ask: BackupAsk) => unknown = () => undefined;
  /** Further loops that each new leader runs. */
  readonly loops: LeaderLoop[] = [];
  readonly git = new FakeGit();
  readonly #seen = new Set<string>();
  readonly #context: ApiContext;
  #term = new AbortController();

  constructor() {
    const { bbs, replica, clock } = this.server;
    const dispatcher = testDispatcher({
      isConnected: () => true,
      // All host ports are reported as free.
      openStream: async (cellId, request, { signal }) => {
        if (request.kind === 'listening' && this.listensDelayMs > 0)
          await clock.sleep(this.listensDelayMs, signal);
        if (request.kind === 'image' && this.missedImageQuestions-- > 0) throw new Error('the cell is busy');
        if (request.kind === 'image' && this.silentImages.has(request.image))
          throw new Error('the cell is busy');
        const { left, right } = socketPair();
        const answer =
          request.kind === 'image'
            ? { held: this.#held(request.image) }
            : request.kind === 'volume' && request.ask.action === 'joined'
              ? { owner: this.joined.get(request.ask.below) }
              : {
                  ...this.activity,
                  cellId,
                  at: 0,
                  listens: this.listens,
                  taken: [],
                  hostname: cellId,
                  volumes: cellId === 'a' ? this.dockerVolumes : [],
                  rows: this.changedFiles,
                  isTruncated: false,
                };
        const ofMirror =
          request.kind === 'volume' && request.ask.action === 'mirror'
            ? await this.answerAboutMirror(cellId, request.ask.mirror)
            : undefined;
        const sizes = await this.#measure(request);
        await right.send(
          packFrame(
            'stdout',
            Buffer.from(
              JSON.stringify(
                sizes ?? ofMirror ?? this.#fromRegistry(request) ?? this.#storedOn(cellId, request) ?? answer,
              ),
            ),
          ),
        );
        if (request.kind === 'volume' && request.ask.action === 'backup')
          await right.send(packFrame('control', Buffer.from('{"kind":"exit","code":0}')));
        return left;
      },
    });
    const names = { clusterId: 'test', server: 'host-a', version: 'test' };
    const tools = { clock, rng: seededRng(3), log: silentLog };
    const context = {
      bbs,
      replica,
      dispatcher,
      git: this.git,
      ...names,
      ...tools,
    };
    this.#context = testContext(context);
  }

  #fromRegistry(request: StreamRequest): object | undefined {
    if (request.kind === 'image' && request.inRegistry)
      return { ...this.registry.get(request.image), platforms: [] };
    if (request.kind === 'prepare') return { failure: this.pullFailure };
    if (request.kind === 'images') return this.storedImages;
    if (request.kind !== 'imageNews') return undefined;
    this.newsQuestions.push(request.image);
    return this.registry.get(request.image) ?? { failure: 'manifest unknown' };
  }

  async #measure(request: Parameters<Dispatcher['openStream']>[1]) {
    const ask = request.kind === 'volume' && request.ask.action === 'backup' ? request.ask.backup : undefined;
    if (ask?.action !== 'measure' || this.measureVolume === undefined)
      return ask && (await this.answerAboutBackups(ask));
    const bytes = await this.measureVolume();
    return { sets: ask.volumes.map(() => ({ bytes, canSnapshot: false })), freeBytes: 0, totalBytes: 0 };
  }

  #storedOn(cellId: CellId, request: StreamRequest): KeptData[] | string[] | undefined {
    const ask = request.kind === 'volume' ? request.ask : undefined;
    if (ask?.action === 'foreign' && ask.foreign.action === 'usedPaths')
      return this.hostsWithFiles && (this.hostsWithFiles.includes(cellId) ? ask.foreign.paths : []);
    return ask?.action === 'kept' ? this.keptData.filter((one) => one.cellId === cellId) : undefined;
  }

  #held(image: string): HeldImage | undefined {
    const volumes = this.imageVolumes.has(image) ? this.imageVolumes.get(image) : [];
    const platform = { os: 'linux', arch: 'x64' };
    return (
      volumes && {
        id: 'sha256:1',
        isFromRegistry: this.registry.has(image),
        entrypoint: [],
        hasPorts: this.imagePorts.has(image),
        hasHealthcheck: this.checkedImages.has(image),
        postgres: this.postgresOf(image),
        volumes,
        platform,
      }
    );
  }

  static async begin(): Promise<ApplicationWorld> {
    const world = new ApplicationWorld();
    onTestFinished(() => world.server.life.abort());
    await world.server.begin();
    for (const cellId of ['a', 'b']) await world.setCell(cellId, true);
    await world.elect();
    return world;
  }

  get context(): ApiContext {
    return this.#context;
  }

  get state(): ClusterState {
    return this.server.replica.state;
  }

  lrp(service: string): DesiredLrp | undefined {
    return this.state.desired.get(`shop_${service}` as ProcessGuid)?.value;
  }

  instance(service: string, slot: 'ordinary' | 'suspect' = 'ordinary'): ActualLrp | undefined {
    return this.state.actual.get(`shop_${service}` as ProcessGuid)?.get(0)?.[slot]?.value;
  }

  async addServers(servers = 3, version = '0.6.0'): Promise<void> {
    for (const server of ['host-a', 'host-b', 'host-c'].slice(0, servers)) {
      const record = {
        server,
        apiAddress: `${server}:7400`,
        memberId: server,
        version,
        startedAt: 0,
      };
      await this.server.put(serverKey(server), encode('server', { v: 1, ...record }));
    }
  }

  async setCell(cellId: string, isPresent: boolean, more: Partial<CellPresence> = {}): Promise<void> {
    const key = presenceKey(cellId as CellId);
    const change = isPresent
      ? { puts: [{ key, value: encode('presence', { ...knowingCell(cellId), ...more }) }] }
      : { puts: [], deletes: [key] };
    await this.server.bbs.commit([{ compare: [], ...change }], { signal: this.server.life.signal });
    await this.server.clock.settle();
  }

  /** Elects a new leader, which starts from the stored records alone. */
  async elect(): Promise<void> {
    const { bbs, replica, clock, life } = this.server;
    this.#term.abort();
    this.#term = new AbortController();
    const signal = AbortSignal.any([life.signal, this.#term.signal]);
    const raftTerm = bbs.store.revision + 1;
    await this.server.put(
      leaderKey,
      encode('leader', { v: 1, server: 'host-a', raftTerm, since: clock.now() }),
    );
    await clock.settle();
    const brain = createBrain({
      bbs,
      replica,
      clock,
      rng: seededRng(raftTerm),
      log: silentLog,
      serverName: 'host-a',
    });
    void brain.lead({
      fence: { key: leaderKey, revision: this.state.leader?.revision ?? 0 },
      signal,
      raftTerm,
    });
    void applier.run(this.#context, signal);
    void preparer.run(this.#context, signal);
    void secretUpdater.run(this.#context, signal);
    void scheduleRunner.run(this.#context, signal);
    void imageWatcher.run(this.#context, signal);
    void rehearser.run(this.#context, signal);
    void follower.run(this.#context, signal);
    for (const loop of this.loops) void loop.run(this.#context, signal);
  }

  /** Calls a handler as the HTTP server would. */
  async call<N extends RouteName>(name: N, input: RouteInput<N>, caller?: Caller): Promise<RouteOutput<N>> {
    const route = routes[name] as unknown as Record<string, { parse(value: unknown): unknown } | undefined>;
    const checked = ['params', 'query', 'body'].map((part) => [
      part,
      route[part]?.parse((input as Record<string, unknown>)[part] ?? {}),
    ]);
    const call = { actor: 'ann', caller, requestId: this.requestId, signal: this.server.life.signal };
    let isOver = false;
    const answer = operations[name](this.#context, Object.fromEntries(checked), call).finally(
      () => (isOver = true),
    );
    answer.catch(() => undefined);
    while (!isOver) await this.server.clock.advance(1);
    return await answer;
  }

  plan(request: ApplicationInput | Wish): Promise<ApplicationPlan> {
    return this.call('planApplication', { params, body: 'name' in request ? { spec: request } : request });
  }

  /** Plans and applies without waiting for the result. */
  async apply(request: ApplicationInput | Wish): Promise<string | undefined> {
    const { basis } = await this.plan(request);
    const body = { ...('name' in request ? { spec: request } : request), basis };
    return (await this.call('applyApplication', { params, body })).id;
  }

  async up(request: ApplicationInput | Wish): Promise<ApplicationView> {
    await this.apply(request);
    return await this.ended();
  }

  async ended(): Promise<ApplicationView> {
    await this.until(() => this.state.applications.get('shop')?.value.apply.endedAt !== undefined);
    return await this.call('getApplication', { params });
  }

  async until(isSo: () => boolean): Promise<void> {
    for (let ms = 0; !isSo(); ms += tickMs) {
      if (ms > 600_000)
        throw new Error(
          `it never happens: ${JSON.stringify(this.state.applications.get('shop')?.value.apply)}`,
        );
      await this.pass(tickMs);
    }
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= tickMs) {
      for (const [cellId, claims] of this.state.claimsByCell) {
        for (const { record } of this.state.cells.has(cellId) ? [...claims.values()] : [])
          this.#play(cellId, record.value);
      }
      await this.server.clock.advance(tickMs);
    }
  }

  #play(cellId: CellId, lrp: ActualLrp): void {
    const { guid, index, instanceGuid, definition = 1, retire, state } = lrp;
    if (instanceGuid === undefined) return;
    const context = this.server.contextOf(cellId);
    const ref = { guid, index, instanceGuid };
    const name = `${guid.replace('shop_', '')}/${index} ${definition}`;
    const tell = (report: Promise<void>): void => void report.catch(() => undefined);
    if (retire !== undefined) {
      if (this.#seen.delete(instanceGuid)) this.stopped.push(name);
      return tell(reportStopped(context, ref));
    }
    if (!this.#seen.has(instanceGuid)) this.started.push(name);
    this.#seen.add(instanceGuid);
    const { image = '', action } = lrpOf(this.state, lrp) ?? {};
    const [verb, status, said] = this.badImages.has(image) ? ['exit', '1'] : (action?.args ?? []);
    const crashCause = { code: 'exited', status: Number(status), ...(said && { said }) };
    const reason = `Exited with status ${status}${said ? `; last output: ${said}` : ''}`;
    const exposed = this.imagePorts.get(image)?.map((containerPort) => ({
      containerPort,
      hostPort: 30_000 + containerPort,
      protocol: 'tcp' as const,
    }));
    if (verb === 'exit') tell(reportCrashed(context, { ...ref, reason, crashCause }));
    else if (verb !== 'hang' && state === 'CLAIMED')
      tell(
        reportStarted(context, {
          ...ref,
          netInfo: { ...netInfo, exposed },
          containerId: 'c',
          imageFolders: this.imageFolders,
          routable: true,
        }),
      );
  }
}

/** Formats each step, such as `web update done`. */
export const stepsOf = ({ apply }: ApplicationView): string[] =>
  apply.steps.map(({ name, action, state }) => `${name} ${action} ${state}`);
