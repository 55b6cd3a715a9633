/**
 * Reaches ports that the host cannot, such as those on a container's loopback address. The agent is not allowed to
 * enter namespaces, so it uses a relay: an empty container with the host's busybox that joins the target's network.
 */
import type { Timer } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { type Pipe, wasReset } from '../../base/tcp-pipe.ts';
import type { CellContext } from '../cell-context.ts';
import type { Container } from '../core/container.ts';
import type { ProcessStream } from '../runtime.ts';
import { toolsPath } from '../steps/core/runner-script.ts';
import { standInOwner } from '../steps/ports.ts';

/** Linger for the next connection, but briefly: Podman cannot remove a container while a relay uses its network. */
export const lingerMs = 5_000;
/** If the agent is killed, the next one removes the relay. */
const lifeSeconds = 365 * 86_400;

interface Relay {
  readonly id: Promise<string>;
  users: number;
  timer?: Timer;
}

export class Relays {
  readonly #cell: CellContext;
  /** Keyed by the ID of the container that owns the network. */
  readonly #relays = new Map<string, Relay>();

  constructor(cell: CellContext) {
    this.#cell = cell;
  }

  /** The caller must abort the signal to release the connection. */
  async connect(container: Container, host: string, port: number, signal: AbortSignal): Promise<Pipe> {
    signal.throwIfAborted();
    const relay = this.#relays.get(container.id) ?? { id: this.#start(container), users: 0 };
    this.#relays.set(container.id, relay);
    relay.users += 1;
    relay.timer?.cancel();
    signal.addEventListener('abort', () => this.#leave(container.id, relay), { once: true });
    try {
      const args = [`${toolsPath}/busybox`, 'nc', host, `${port}`];
      const options = { args, tty: false, stdin: true, signal };
      return pipeOf(await this.#cell.runtime.exec(await relay.id, options), port);
    } catch (error) {
      // The next connection gets a new relay.
      if (!signal.aborted) this.#forget(container.id, relay);
      throw error;
    }
  }

  #forget(key: string, relay: Relay): void {
    if (this.#relays.get(key) === relay) this.#relays.delete(key);
  }

  #leave(key: string, relay: Relay): void {
    if (--relay.users > 0) return;
    const { runtime, clock, log, signal } = this.#cell;
    const remove = (): void => {
      this.#forget(key, relay);
      relay.id
        .then((id) => runtime.remove(id, { signal: new AbortController().signal }))
        .catch((error: unknown) => log.debug('forward.relay_left', { reason: messageOf(error) }));
    };
    if (signal.aborted) remove();
    else relay.timer = clock.after(lingerMs, remove);
  }

  async #start({ id: networkId, identity }: Container): Promise<string> {
    const cell = this.#cell;
    const { runtime, signal } = cell;
    const tools = await cell.steps.standInTools();
    const { kind, guid, index } = identity;
    const spec = tools.asSleeper(
      {
        identity: { ...standInOwner(cell.owner()), kind, guid, index, instanceGuid: randomName(cell.rng) },
        image: await tools.emptyImage(signal),
        args: [],
        env: [],
        dir: '/',
        user: '65534:65534',
        privileged: false,
        // A cell without root may be unable to set limits. The number of connections is limited anyway.
        memoryMb: 0,
        diskMb: 0,
        cpuWeight: 100,
        cpuMilli: 0,
        maxPids: 0,
        ports: [],
        hostAddress: cell.config.address,
        networkOf: { id: networkId, isBound: false },
        options: { capDrop: ['ALL'], readOnly: true },
      },
      lifeSeconds,
    );
    const id = await runtime.create(spec, { signal });
    try {
      await runtime.start(id, { signal });
      return id;
    } catch (error) {
      await runtime.remove(id, { signal: new AbortController().signal });
      throw error;
    }
  }
}

function pipeOf(process: ProcessStream, port: number): Pipe {
  async function* output(): AsyncGenerator<Uint8Array> {
    let said = '';
    for await (const { stream, data } of process.output) {
      if (stream === 'stdout') yield data;
      else said = (said + Buffer.from(data).toString()).slice(0, 200);
    }
    if ((await process.exitCode) === 0) return;
    if (!said.includes('connect to')) throw wasReset();
    throw new SkepError('ResourceNotFound', `connection refused on port ${port}`);
  }
  return {
    output: output(),
    // If nc has exited, the output stream reports why.
    write: (data) => process.write(data).catch(() => undefined),
    end: () => process.endInput(),
    // Aborting the signal kills the process.
    reset: () => undefined,
  };
}
