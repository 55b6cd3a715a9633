/** A primary and its follower, for the contract: the fake, and real servers driven by the agent's own adapters. */
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ContainerSpec } from '../../../src/agent/core/container.ts';
import { dockerRuntime } from '../../../src/agent/docker/docker-runtime.ts';
import { databaseFiles } from '../../../src/agent/host/database-files.ts';
import type { ReplicationStream } from '../../../src/agent/mirror/core/primary-step.ts';
import {
  asPrimary,
  declaredDataDirectory,
  primaryConfig,
  socketDirectory,
  userConfigFile,
} from '../../../src/agent/mirror/postgres/core/command.ts';
import { subpathOf } from '../../../src/agent/mirror/postgres/core/qualify.ts';
import { PostgresReplica, type ReplicaSetup } from '../../../src/agent/mirror/postgres/replica.ts';
import { PostgresServer } from '../../../src/agent/mirror/postgres/server.ts';
import type { WalPosition } from '../../../src/api/mirror/protocol.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import type { CellId } from '../../../src/model/ids.ts';
import { run } from '../e2e-cluster.ts';
import { eventually, until } from '../wait.ts';
import { cloneOf, fakePostgres, newPrimary } from './fake-postgres.ts';

export interface ReplicatedPair {
  /** Configures and reloads the primary. */
  waitForFollower(isAwaited: boolean): Promise<void>;
  stallCheckpointer(isStalled: boolean): Promise<void>;
  prove(): Promise<number>;
  stream(): Promise<ReplicationStream | undefined>;
  /** Inserts a row. Returns false if the commit is left waiting for the follower. */
  commit(): Promise<boolean>;
  visibleRows(): Promise<number>;
  crashPrimary(): Promise<void>;
  follow(): Promise<void>;
  killFollower(): Promise<void>;
  seal(): Promise<unknown>;
  rowsOfSealed(): Promise<number>;
}

export function fakePair(): ReplicatedPair {
  const primary = newPrimary();
  const follower = cloneOf(primary, 'f');
  let isStalled = false;
  const after = async (change: () => unknown): Promise<void> => {
    change();
    fakePostgres.reload(primary);
    if (!isStalled) fakePostgres.runCheckpointer(primary);
    fakePostgres.replicate(primary, follower);
  };

  return {
    waitForFollower: (isAwaited) => after(() => (primary.configured = isAwaited ? follower.id : '')),
    stallCheckpointer: (next) => after(() => (isStalled = next)),
    prove: () => until(() => !isStalled).then(() => primary.written),
    stream: async () => fakePostgres.streams(primary, [follower])[0],
    commit: () => after(() => fakePostgres.commit(primary)).then(() => primary.confirmed === primary.written),
    visibleRows: async () => primary.visible,
    crashPrimary: () => after(() => fakePostgres.restart(primary)),
    follow: () => after(() => (follower.isConnected = true)),
    killFollower: () => after(() => (follower.isConnected = false)),
    seal: () => after(() => fakePostgres.seal(follower)),
    rowsOfSealed: async () => follower.received,
  };
}

export async function docker(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run('docker', args, { deadlineMs: 300_000 });
  if (code !== 0) throw new Error(`docker ${args.join(' ')}: ${stderr}`);
  return stdout.trim();
}

const sqlIn = (container: string, text: string): Promise<string> =>
  docker('exec', container, 'psql', '-XqAt', '-h', socketDirectory, '-U', 'postgres', '-c', text);

export class RealPair implements ReplicatedPair {
  readonly #id = `t${randomBytes(6).toString('hex')}`;
  readonly #folder = mkdtempSync(join(tmpdir(), 'skep-mirror-'));
  readonly #stop = new AbortController();
  readonly #host = {
    runtime: dockerRuntime({ clock: systemClock, log: silentLog }),
    clock: systemClock,
    signal: this.#stop.signal,
    owner: () => ({ clusterId: this.#id, cellId: 'a' as CellId, address: '' }),
  };
  readonly server = new PostgresServer(this.#host, this.#id);
  readonly #replica = new PostgresReplica(this.#host, this.#id);
  #paths = { volume: '', config: '' };
  #setup!: ReplicaSetup;
  #commits = 0;

  /** Starts a new database with Skep's settings, and clones it. */
  async start(image: string): Promise<void> {
    const config = JSON.parse(await docker('inspect', '-f', '{{json .Config}}', image)) as {
      Cmd: string[];
      Env: string[];
      Volumes: object;
    };
    const [root = '', copy = '', settings = '', socket = ''] = ['primary', 'copy', 'config', 'socket'].map(
      (name) => this.#createDirectory(name),
    );
    const plain = { env: [] } as unknown as ContainerSpec;
    const directory = declaredDataDirectory(plain, { args: config.Cmd, env: config.Env });
    this.#paths = {
      volume: Object.keys(config.Volumes)[0] ?? '',
      config: userConfigFile(config.Cmd, directory) ?? '',
    };
    this.#writeConfig(undefined);

    const { args, mounts = [] } = asPrimary(plain, config.Cmd, { config: settings, socket });
    const binds = mounts.flatMap((one) =>
      one.kind === 'folder' ? ['-v', `${one.source}:${one.target}`] : [],
    );
    await this.#run(this.#id, root, [...binds, image, ...args]);
    const facts = await eventually('PostgreSQL starts', () => sleep(500).then(() => this.server.check()));
    if (typeof facts === 'string') throw new Error(facts);

    const subpath = subpathOf(facts.directory, { path: this.#paths.volume }) ?? '';
    const files = await databaseFiles.describe(root, subpath);
    if (!files?.containsLog || files.otherFiles.length > 0) throw new Error(JSON.stringify(files));
    this.#setup = {
      image,
      memoryMb: 0,
      root: copy,
      source: socket,
      database: { ...facts, ...files, subpath },
    };

    await this.sql('create table rows ()');
    while (
      (await this.#replica.clone(this.#setup, () => databaseFiles.create(copy, subpath, files))) !== 'done'
    )
      await sleep(300);
  }

  async remove(): Promise<void> {
    this.#stop.abort();
    const ids = await docker('ps', '-aq', '--filter', `label=skep.cluster=${this.#id}`);
    for (const id of ids.split('\n').filter(Boolean)) await docker('rm', '-fv', id);
    rmSync(this.#folder, { recursive: true });
  }

  sql(text: string): Promise<string> {
    return sqlIn(this.#id, text);
  }

  async waitForFollower(isAwaited: boolean): Promise<void> {
    this.#writeConfig(isAwaited ? this.#id : undefined);
    await this.server.reload();
    await until(async () => ((await this.server.observe()).standbyNames !== '') === isAwaited);
  }

  async stallCheckpointer(isStalled: boolean): Promise<void> {
    const pid = await this.sql("select pid from pg_stat_activity where backend_type = 'checkpointer'");
    await docker('exec', this.#id, 'sh', '-c', `kill -${isStalled ? 'STOP' : 'CONT'} ${pid}`);
  }

  prove(): Promise<number> {
    return this.server.prove(this.#id);
  }

  async stream(): Promise<ReplicationStream | undefined> {
    return (await this.server.observe()).streams[0];
  }

  async commit(): Promise<boolean> {
    const insert = `insert into rows default values -- ${++this.#commits}`;
    if (await this.stream()) return await this.sql(insert).then(() => true);

    let isConfirmed = false;
    this.sql(insert).then(
      () => (isConfirmed = true),
      () => undefined,
    );
    await until<unknown>(
      () =>
        isConfirmed ||
        this.sql(`select 1 from pg_stat_activity where wait_event = 'SyncRep' and query = '${insert}'`),
    );
    return isConfirmed;
  }

  async visibleRows(): Promise<number> {
    return Number(await this.sql('select count(*) from rows'));
  }

  async crashPrimary(): Promise<void> {
    await docker('kill', this.#id);
    await docker('wait', this.#id);
    await docker('start', this.#id);
    await eventually('PostgreSQL recovers', () => this.server.observe());
  }

  async follow(): Promise<void> {
    do await this.#replica.follow(this.#setup);
    while ((await sleep(200).then(() => this.stream()))?.isStreaming !== true);
  }

  async killFollower(): Promise<void> {
    await this.#replica.remove();
    await until(async () => (await this.stream()) === undefined);
  }

  copyConfig(): Promise<void> {
    return this.#replica.copyConfig();
  }

  async seal(): Promise<WalPosition> {
    const fork = await this.#replica.seal(this.#setup);
    await until(async () => (await this.stream().catch(() => undefined)) === undefined);
    return fork;
  }

  async stopPrimary(): Promise<WalPosition> {
    await docker('stop', '-t', '120', this.#id);
    const setup = { ...this.#setup, root: join(this.#folder, 'primary') };
    return await new PostgresReplica(this.#host, `${this.#id}check`).readShutdown(setup);
  }

  async rowsOfSealed(): Promise<number> {
    return Number(await this.sqlWithoutSkep('copy', 'select count(*) from rows'));
  }

  /** Starts one of the two data directories under plain Docker. */
  async sqlWithoutSkep(which: 'primary' | 'copy', text: string): Promise<string> {
    const name = `${this.#id}-${which}`;
    await this.#run(name, join(this.#folder, which), [this.#setup.image]);
    await eventually('PostgreSQL starts', () => sqlIn(name, 'select 1'));
    return await sqlIn(name, text);
  }

  async #run(name: string, data: string, rest: readonly string[]): Promise<void> {
    const options = [
      '--pull=never',
      '--network=none',
      '--label',
      `skep.cluster=${this.#id}`,
      '-e',
      'POSTGRES_PASSWORD=test',
    ];
    await docker('run', '-d', '--name', name, ...options, '-v', `${data}:${this.#paths.volume}`, ...rest);
  }

  #createDirectory(name: string): string {
    mkdirSync(join(this.#folder, name));
    chmodSync(join(this.#folder, name), 0o777);
    return join(this.#folder, name);
  }

  #writeConfig(awaited: string | undefined): void {
    writeFileSync(
      join(this.#folder, 'config/postgresql.conf'),
      primaryConfig(this.#paths.config, awaited, { keepMb: 128, slotMb: 128 }),
    );
  }
}
