/** A container that runs the scripts of an upgrade. It has one of the user's images, and no secrets or outside network. */

import { SkepError } from '../../../../base/core/errors.ts';
import { randomName } from '../../../../base/core/rng.ts';
import type { CellParts } from '../../../cell-parts.ts';
import type { ContainerMount, ContainerSpec } from '../../../core/container.ts';
import { upgradeOwner } from '../../../volumes/upgrade-containers.ts';
import { addUserScript, adviceFor, agentWatchScript, causeIn, idleScript } from './core/scripts.ts';

type Cell = Pick<CellParts, 'runtime' | 'rng' | 'owner'>;
type Variables = Readonly<Record<string, string>>;

export interface ContainerSetup {
  /** The copy that is being upgraded. */
  readonly setId: string;
  readonly image: string;
  readonly memoryMb: number;
  /** The owner of the data, as the container sees it. */
  readonly owner: { readonly uid: number; readonly gid: number };
  readonly mounts: readonly ContainerMount[];
  readonly env: Variables;
  readonly networkOf?: UpgradeContainer;
}

const outputMaxChars = 64 * 2 ** 20;
const errorsMaxChars = 64 * 2 ** 10;
/** Enough for the servers' buffers and an index build, however small the service's own limit is. */
const memoryMinMb = 512;

const asList = (env: Variables) => Object.entries(env).map(([name, value]) => ({ name, value }));

export class UpgradeContainer {
  readonly id: string;
  readonly #cell: Cell;
  readonly #user: string;
  readonly #signal: AbortSignal;

  private constructor(cell: Cell, id: string, { owner }: ContainerSetup, signal: AbortSignal) {
    this.id = id;
    this.#cell = cell;
    this.#user = `${owner.uid}:${owner.gid}`;
    this.#signal = signal;
  }

  /** The caller removes it with `removeUpgradeContainers`. */
  static async start(cell: Cell, setup: ContainerSetup, signal: AbortSignal): Promise<UpgradeContainer> {
    const { runtime } = cell;
    const id = await runtime.create(containerSpec(cell, setup), { signal });
    await runtime.start(id, { signal });

    const container = new UpgradeContainer(cell, id, setup, signal);
    await container.runAsRoot(`cannot use ${setup.image}`, addUserScript);
    const watch = await runtime.exec(id, {
      args: ['sh', '-c', agentWatchScript],
      tty: false,
      stdin: true,
      signal,
    });
    watch.exitCode.catch(() => undefined);
    return container;
  }

  /**
   * Runs a script as the owner of the data, and returns its output.
   * @param failure begins the error message
   */
  run(failure: string, script: string, env: Variables = {}): Promise<string> {
    return this.#exec(failure, script, env, this.#user);
  }

  runAsRoot(failure: string, script: string): Promise<string> {
    return this.#exec(failure, script, {}, '0:0');
  }

  async #exec(failure: string, script: string, env: Variables, user: string): Promise<string> {
    const signal = this.#signal;
    const command = { args: ['sh', '-ec', script], env: asList(env), user, tty: false, stdin: false, signal };
    const { output, exitCode } = await this.#cell.runtime.exec(this.id, command);

    const decoder = new TextDecoder();
    let [printed, errors] = ['', ''];
    for await (const { stream, data } of output) {
      if (stream === 'stdout') printed += decoder.decode(data, { stream: true });
      else errors = (errors + Buffer.from(data).toString()).slice(-errorsMaxChars);
      if (printed.length > outputMaxChars) throw new SkepError('TooLarge', `${failure}: too much output`);
    }

    const status = await exitCode;
    signal.throwIfAborted();
    if (status === 0) return printed;
    const cause = errors.trim() === '' ? `exit status ${status ?? 'unknown'}` : causeIn(errors);
    throw new SkepError('InvalidStateTransition', `${failure}: ${cause}${adviceFor(cause)}`);
  }
}

function containerSpec(cell: Cell, setup: ContainerSetup): ContainerSpec {
  const { setId, image, memoryMb, owner, mounts, networkOf } = setup;
  const names = { guid: 'postgres-upgrade', index: 0, instanceGuid: randomName(cell.rng), definition: setId };

  return {
    identity: { ...upgradeOwner(cell), kind: 'task', ...names },
    image,
    entrypoint: ['sh', '-c'],
    args: [idleScript],
    env: asList({ ...setup.env, OWNER_UID: `${owner.uid}`, OWNER_GID: `${owner.gid}`, PGPORT: '5432' }),
    mounts,
    dir: '/',
    user: '0:0',
    memoryMb: memoryMb && Math.max(memoryMb, memoryMinMb),
    diskMb: 0,
    cpuWeight: 100,
    cpuMilli: 0,
    maxPids: 128,
    privileged: false,
    options: {
      ...(networkOf === undefined && { networkMode: 'none' }),
      stopSignal: 'SIGINT',
      capDrop: ['ALL'],
      capAdd: ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'KILL'],
    },
    ...(networkOf && { networkOf: { id: networkOf.id, isBound: true } }),
    ports: [],
    hostAddress: '',
  };
}
