/**
 * A real primary and follower under the agent's own supervision, on one Docker host. The store is a variable, the
 * tunnel is a local proxy, and the gate is a flag.
 */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Container, ContainerSpec } from '../../../src/agent/core/container.ts';
import { dockerRuntime } from '../../../src/agent/docker/docker-runtime.ts';
import { databaseFiles } from '../../../src/agent/host/database-files.ts';
import { volumeDirectories } from '../../../src/agent/host/volume-directories.ts';
import { mirrorAnswers } from '../../../src/agent/mirror/answers.ts';
import { CellMirrors, type MirrorOptions } from '../../../src/agent/mirror/cell-mirrors.ts';
import type { MirrorTunnel, TunnelRoutes } from '../../../src/agent/mirror/ports.ts';
import { socketDirectory } from '../../../src/agent/mirror/postgres/core/command.ts';
import { admitWriter } from '../../../src/agent/mirror/writers.ts';
import {
  followerStatusSchema,
  type MirrorRequest,
  primaryStatusSchema,
} from '../../../src/api/mirror/protocol.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { PrimaryDirectories } from '../../../src/daemon/mirror.ts';
import type { CellId } from '../../../src/model/ids.ts';
import { type Mirror, newMirror } from '../../../src/model/volume-mirror.ts';
import { mirrorAfterRequest } from '../../../src/rules/mirror.ts';
import { eventually } from '../wait.ts';
import { docker } from './pairs.ts';

const randomId = (): string => randomBytes(8).toString('hex');
const dataPath = '/var/lib/postgresql/data';
const cellId = 'a' as CellId;

/** Like `eventually`, for checks that start a process. */
export const poll = <T>(check: () => T | Promise<T>): Promise<T> => eventually(() => sleep(300).then(check));

export class SupervisedPair {
  mirror: Mirror = newMirror;
  isGateClosed = false;
  /** Slows replication down to about 3 MB per second. */
  isLinkSlow = false;
  /** The ID of the volume and its active copy, and the name of the primary's container. */
  readonly id = randomId();
  /** The ID of the newest follower. */
  follower = '';
  readonly #image: string;
  readonly #folder = mkdtempSync(join(tmpdir(), 'skep-'));
  readonly #life = new AbortController();
  readonly #folders = volumeDirectories({ dataDir: this.#folder, clock });
  readonly #names = { volumeId: this.id, domain: 'shop', name: 'data', epoch: 1 };
  readonly #proxies = new Map<string, Server>();
  readonly #mirrors = new CellMirrors(this.#host());
  readonly #answer = mirrorAnswers(this.#mirrors);
  #routes: TunnelRoutes['incoming'] = [];
  #running: Container[] = [];
  #socket = '';

  constructor(image: string) {
    this.#image = image;
  }

  async createDatabase(options: readonly string[] = []): Promise<void> {
    await this.#folders.begin({ ...this.#names, id: this.id });
    await this.startPrimary(options);
    await poll(() => this.sql('create table rows (text text)'));
  }

  async startPrimary(options: readonly string[] = []): Promise<void> {
    const volumes = [{ volumeId: this.id, setId: this.id, epoch: 1, isReadOnly: false }];
    const identity = { kind: 'lrp', guid: 'db', instanceGuid: 'i', volumes };
    const asked = { identity, image: this.#image, args: ['postgres', ...options], env: [] };
    const spec = await admitWriter(this.#mirrors, asked as unknown as ContainerSpec, this.#life.signal);

    const binds = (spec.mounts ?? []).flatMap((one) => (one.kind === 'folder' ? one : []));
    this.#socket = binds.find(({ target }) => target === socketDirectory)?.source ?? '';
    const flags = binds.map(({ source, target }) => `--volume=${source}:${target}`);
    const id = await docker('create', ...this.#flags(this.id), ...flags, this.#image, ...spec.args);

    const container = { id, identity: spec.identity, ipAddress: '127.0.0.2' } as Container;
    await this.#mirrors.start(container, async () => {
      await docker('start', id);
      this.#running = [container];
    });
  }

  async stopPrimary(): Promise<void> {
    await docker('stop', '-t', '120', this.id);
    this.#running = [];
    await docker('rm', '-v', this.id);
  }

  /** Replaces the followers with a new one, as the leader would, and waits until it is in sync. */
  async addFollower(): Promise<void> {
    const database = await poll(async () => {
      const { database, reason } = await this.primaryStatus();
      if (database === undefined) throw new Error(reason);
      return database;
    });

    this.follower = randomId();
    this.mirror = {
      ...this.mirror,
      database,
      container: { image: this.#image, memoryMb: 0 },
      primary: { address: '', certificate: 'pem' },
      followers: [{ id: this.follower, cellId, certificate: 'pem' }],
    };
    await this.paired();
  }

  async paired(): Promise<void> {
    await poll(async () => {
      if (this.mirror.pairedWith === this.follower && !this.isGateClosed) return;
      throw new Error(JSON.stringify([await this.followerStatus(), await this.primaryStatus(false)]));
    });
  }

  async primaryStatus(isFresh = true) {
    return primaryStatusSchema.parse(await this.#answer({ action: 'primary', volumeId: this.id, isFresh }));
  }

  async followerStatus(configHash?: string) {
    const ask = { action: 'follower', volumeId: this.id, follower: this.follower, configHash } as const;
    return followerStatusSchema.parse(await this.#answer(ask));
  }

  seal(): Promise<unknown> {
    return this.#answer({ action: 'seal', volumeId: this.id, follower: this.follower });
  }

  async controlFollower(verb: 'pause' | 'unpause'): Promise<void> {
    const filters = [`skep.cluster=${this.id}`, 'skep.guid=mirror'].map((label) => `--filter=label=${label}`);
    await docker(verb, await docker('ps', '-q', ...filters));
  }

  sql(text: string, { database = 'postgres', container = this.id } = {}): Promise<string> {
    const psql = ['psql', '-XqAt', '-h', 'localhost', '-U', 'postgres', '-d', database, '-c', text];
    return docker('exec', '-e', 'PGPASSWORD=test', container, ...psql);
  }

  /** Starts the sealed follower under plain Docker. */
  async sqlOnFollower(text: string): Promise<string> {
    await docker('run', '-d', ...this.#flags(this.follower), this.#image);
    return await poll(() => this.sql(text, { container: this.follower }));
  }

  /** Runs a script as root on the host, in the directory of a copy. */
  shell(copy: string, script: string): string {
    return execFileSync('sh', ['-ec', script], { cwd: this.#folders.pathOf(copy), encoding: 'utf8' }).trim();
  }

  /** Runs one of PostgreSQL's tools on the stopped primary's directory. */
  async runTool(...args: string[]): Promise<void> {
    await docker('run', '--rm', '--user=postgres', ...this.#flags(this.id), this.#image, ...args);
  }

  async remove(): Promise<void> {
    this.#life.abort();
    for (const proxy of this.#proxies.values()) proxy.close();

    const ids = await docker('ps', '-aq', '--filter', `label=skep.cluster=${this.id}`);
    for (const id of ids.split('\n').filter(Boolean)) await poll(() => docker('rm', '-fv', id));
    rmSync(this.#folder, { recursive: true });
  }

  #flags(copy: string): string[] {
    return [
      `--name=${copy}`,
      '--pull=never',
      '--network=none',
      `--label=skep.cluster=${this.id}`,
      '--env=POSTGRES_PASSWORD=test',
      `--env=PGDATA=${dataPath}`,
      `--volume=${this.#folders.pathOf(copy)}:${dataPath}`,
    ];
  }

  #host(): MirrorOptions {
    const folder = this.#folder;
    const runLast = (...args: unknown[]) => (args.at(-1) as () => unknown)();
    const desired = { image: 'db', action: { args: [] }, mounts: [{ kind: 'volume', path: dataPath }] };
    const record = {
      ...this.#names,
      data: this.id,
      home: cellId,
      sets: [],
      failover: { allowsMirror: true },
    };

    return {
      clock,
      log: silentLog,
      signal: this.#life.signal,
      runtime: dockerRuntime({ clock, log: silentLog }),
      owner: () => ({ clusterId: this.id, cellId }),
      running: () => this.#running,
      assigned: () => ({
        revision: 1,
        lrps: new Map([['i', { desired }]]),
        volumes: { records: [{ ...record, mirror: this.mirror, spares: [this.follower] }], discards: [] },
      }),
      engine: { status: {} },
      images: { ensure: async () => undefined },
      network: { canFence: () => true },
      secrets: { hider: () => String },
      volumes: {
        folders: this.#folders,
        activePath: async () => this.#folders.pathOf(this.id),
        mounting: async () => [],
        isUsed: (id: string) => id === this.follower,
        using: runLast,
        inTurn: runLast,
      },
      links: {
        request: async (_method: string, { request }: { request: MirrorRequest }) => {
          const next = mirrorAfterRequest(this.mirror, request, clock.now());
          if (next === undefined) throw new Error('refused');
          this.mirror = next;
          return next;
        },
      },
      ports: {
        databaseFiles,
        primaryFiles: new PrimaryDirectories({
          lasting: folder,
          volatile: folder,
          sockets: join(folder, 's'),
        }),
        tunnel: this.#tunnel(),
        gate: async (addresses: string[]) => (this.isGateClosed = addresses.length > 0),
        imageDefaults: async () => ({ args: ['postgres'], env: [`PGDATA=${dataPath}`] }),
      },
    } as unknown as MirrorOptions;
  }

  #tunnel(): MirrorTunnel {
    return {
      certificate: async () => 'pem',
      socketDirectory: (follower) => join(this.#folder, follower),
      probe: async (follower) => this.#proxies.has(follower),
      apply: async ({ incoming }) => {
        this.#routes = incoming;
        for (const { follower } of incoming) if (!this.#proxies.has(follower)) this.#startProxy(follower);
      },
    };
  }

  #startProxy(id: string): void {
    const delay = () => this.isLinkSlow && sleep(20);
    async function* throttle(chunks: AsyncIterable<Buffer>) {
      for await (const chunk of chunks) {
        await delay();
        yield chunk;
      }
    }

    const proxy = createServer((client) => {
      if (!this.#routes.some(({ follower }) => follower === id)) return void client.destroy();

      const server = connect(join(this.#socket, '.s.PGSQL.5432'));
      pipeline(client, server, () => undefined);
      pipeline(server, throttle, client, () => undefined);
    });

    const path = join(this.#folder, id, '.s.PGSQL.5432');
    mkdirSync(join(this.#folder, id));
    this.#proxies.set(
      id,
      proxy.listen(path, () => chmodSync(path, 0o666)),
    );
  }
}
