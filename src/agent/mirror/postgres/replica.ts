/** Runs PostgreSQL's tools on a copy of a volume, in a container that has the user's image and no network. */

import type { WalPosition } from '../../../api/mirror/protocol.ts';
import { withDeadline } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { spanOf } from '../../../base/core/words.ts';
import type { Mirror, MirroredDatabase } from '../../../model/volume-mirror.ts';
import type { Container, ContainerIdentity, ContainerSpec } from '../../core/container.ts';
import type { MirrorHost } from '../ports.ts';
import {
  cloneScript,
  copyConfigScript,
  failureIn,
  followerOptions,
  followScript,
  forkIn,
  percentIn,
  promoteScript,
  shutdownIn,
  shutdownScript,
} from './core/scripts.ts';

type Host = Pick<MirrorHost, 'runtime' | 'clock' | 'signal' | 'owner'>;

export interface ReplicaSetup extends NonNullable<Mirror['container']> {
  readonly database: MirroredDatabase;
  /** The copy's directory on this host. */
  readonly root: string;
  /** The directory on this host whose socket leads to the primary. */
  readonly source?: string | undefined;
}

const toolTimeoutMs = 60_000;
const sealTimeoutMs = 30 * 60_000;
const pollMs = 100;

/** These containers belong to no instance or task, so a separate owner keeps them out of the cell's own list. */
export function replicaOwner(host: Pick<Host, 'owner'>) {
  const { clusterId, cellId } = host.owner();
  return { clusterId, cellId: `${cellId}/mirror` };
}

export class PostgresReplica {
  readonly #host: Host;
  readonly #id: string;

  constructor(host: Host, id: string) {
    this.#host = host;
    this.#id = id;
  }

  /** Starts a clone unless one exists, and returns its progress. Throws if it failed, and starts over next time. */
  async clone(setup: ReplicaSetup, prepareDirectory: () => Promise<void>): Promise<number | 'done'> {
    const container = await this.#find();
    if (container?.identity.definition !== 'clone' || container.state === 'created') {
      await this.remove();
      await prepareDirectory();
      await this.#start(setup, 'clone', [cloneScript]);
      return 0;
    }

    if (container.state === 'running') return percentIn(await this.#lastLines(container.id));
    return container.exitCode === 0 ? 'done' : await this.#removeFailed(container);
  }

  /** Keeps the copy replaying the primary's log. Returns the error that it has just logged, if any. */
  async follow(setup: ReplicaSetup): Promise<string | undefined> {
    const job = JSON.stringify([setup.image, setup.memoryMb, setup.database]);
    const container = await this.#find();
    if (container?.identity.definition !== job || container.state === 'created') {
      await this.#start(setup, job, [followScript, 'sh', ...followerOptions(setup.database, this.#id)]);
      return undefined;
    }

    if (container.state === 'exited') return await this.#removeFailed(container);
    return failureIn(await this.#lastLines(container.id, this.#host.clock.now() - 10_000));
  }

  async copyConfig(): Promise<void> {
    const container = await this.#find();
    if (container === undefined) throw new SkepError('NotRunning', 'the mirror is not running');
    await this.#exec(container.id, copyConfigScript, toolTimeoutMs);
  }

  /** Promotes the copy and shuts it down, so that it confirms nothing more. It can be repeated after a crash. */
  async seal(setup: ReplicaSetup): Promise<WalPosition> {
    const { runtime, signal } = this.#host;
    const found = await this.#find();
    const offline = [followScript, 'sh', ...followerOptions(setup.database, undefined)];
    const id =
      found?.state === 'running'
        ? found.id
        : await this.#start({ ...setup, source: undefined }, 'seal', offline);

    const history = await this.#exec(id, promoteScript, sealTimeoutMs);
    await runtime.stop(id, { graceMs: sealTimeoutMs, signal });
    await this.#awaitSuccess(id);
    return forkIn(history);
  }

  /** The last checkpoint, if a primary was shut down cleanly on this copy. */
  async readShutdown(setup: ReplicaSetup): Promise<WalPosition> {
    try {
      const id = await this.#start(setup, 'check', [shutdownScript]);
      await this.#awaitSuccess(id);
      return shutdownIn((await this.#lastLines(id)).join('\n'));
    } finally {
      await this.remove();
    }
  }

  async remove(): Promise<void> {
    const container = await this.#find();
    if (container !== undefined) await this.#host.runtime.remove(container.id, this.#host);
  }

  async #find(): Promise<Container | undefined> {
    const { runtime, signal } = this.#host;
    const only = ({ instanceGuid }: ContainerIdentity) => instanceGuid === this.#id;
    return (await runtime.list({ ...replicaOwner(this.#host), signal, only }))[0];
  }

  async #start(setup: ReplicaSetup, job: string, args: readonly string[]): Promise<string> {
    const { runtime, signal } = this.#host;
    await this.remove();

    const names = {
      kind: 'task',
      guid: 'mirror',
      index: 0,
      instanceGuid: this.#id,
      definition: job,
    } as const;
    const id = await runtime.create(containerSpec(setup, { ...replicaOwner(this.#host), ...names }, args), {
      signal,
    });
    await runtime.start(id, { signal });
    return id;
  }

  #exec(id: string, script: string, timeoutMs: number): Promise<string> {
    return this.#withTimeout(timeoutMs, async (signal) => {
      const command = { args: ['sh', '-ec', script], tty: false, stdin: false, signal };
      const { output, exitCode } = await this.#host.runtime.exec(id, command);

      const printed = { stdout: '', stderr: '' };
      for await (const { stream, data } of output)
        printed[stream] = (printed[stream] + Buffer.from(data).toString()).slice(-1_000);
      if ((await exitCode) === 0) return printed.stdout;

      const reason = printed.stderr.split('\n')[0] || failureIn(await this.#lastLines(id));
      throw new SkepError('Unavailable', reason ?? 'its container stopped');
    });
  }

  #awaitSuccess(id: string): Promise<void> {
    const { runtime, clock } = this.#host;
    return this.#withTimeout(toolTimeoutMs, async (signal) => {
      for (; ; await clock.sleep(pollMs, signal)) {
        const container = await runtime.inspect(id, { signal });
        if (container === undefined) throw new SkepError('NotRunning', 'its container was removed');
        if (container.exitCode === 0) return;
        if (container.state === 'exited') await this.#removeFailed(container);
      }
    });
  }

  async #removeFailed({ id, exitCode, oomKilled }: Container): Promise<never> {
    const lines = await this.#lastLines(id);
    await this.remove();

    const reason =
      failureIn(lines) ?? `its container exited with status ${exitCode}: ${lines.at(-1) ?? 'no output'}`;
    throw new SkepError('Unavailable', oomKilled ? 'its container ran out of memory' : reason);
  }

  /** A power cut can leave the engine's log unreadable, which must not block the mirror. */
  #lastLines(id: string, since?: number): Promise<string[]> {
    return this.#withTimeout(toolTimeoutMs, async (signal) => {
      const lines: string[] = [];
      for await (const { text } of this.#host.runtime.logs(id, { follow: false, tail: 80, since, signal }))
        lines.push(text);
      return lines;
    }).catch(() => []);
  }

  #withTimeout<T>(ms: number, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const late = () => new SkepError('Timeout', `timed out after ${spanOf(ms)}`);
    return withDeadline(this.#host.clock, ms, this.#host.signal, late, work);
  }
}

function containerSpec(
  setup: ReplicaSetup,
  identity: ContainerIdentity,
  args: readonly string[],
): ContainerSpec {
  const { image, memoryMb, database, root, source } = setup;
  const env = {
    PGDATA: `/skep-data/${database.subpath}`,
    PGHOST: '/skep-primary',
    PGPORT: '5432',
    PGUSER: database.superuser,
    PGCONNECT_TIMEOUT: '10',
  };

  return {
    identity,
    image,
    entrypoint: ['sh', '-ec'],
    args,
    env: Object.entries(env).map(([name, value]) => ({ name, value })),
    mounts: [
      { kind: 'folder', source: root, target: '/skep-data', isReadOnly: false },
      ...(source === undefined
        ? []
        : [{ kind: 'folder', source, target: env.PGHOST, isReadOnly: true } as const]),
    ],
    dir: '/',
    user: `${database.uid}:${database.gid}`,
    // Replay needs memory for its buffers, however small the service's own limit is.
    memoryMb: memoryMb && Math.max(memoryMb, 128),
    diskMb: 0,
    cpuWeight: 100,
    cpuMilli: 0,
    maxPids: 128,
    privileged: false,
    options: { networkMode: 'none', stopSignal: 'SIGINT', capDrop: ['ALL'], readOnly: true },
    ports: [],
    hostAddress: '',
  };
}
