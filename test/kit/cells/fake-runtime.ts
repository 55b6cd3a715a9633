/**
 * An in-memory container engine, complete enough to run a cell and to inject the faults a cell must survive. Container
 * behaviour is scripted by image name. Like a real engine, it outlives the agent. It also provides a Prober, because it
 * knows which container listens on which port.
 */

import { containerKey } from '../../../src/agent/core/container.ts';
import type {
  ContainerSpec,
  ListOptions,
  LogLine,
  LogOptions,
  ProcessStream,
  Runtime,
  RuntimeEvent,
} from '../../../src/agent/runtime.ts';
import type { ProbeResult, Prober } from '../../../src/agent/workloads/prober.ts';
import { type Clock, pause, withDeadline } from '../../../src/base/clock.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import { FakeImages } from '../images/fake-images.ts';
import {
  atAddress,
  type FakeContainer,
  type ImageScript,
  isTaken,
  newContainer,
  probed,
  refuseLostNetwork,
  refuseSharedNetwork,
  runFrom,
  viewOf,
} from './fake-container.ts';
import { type FakeProcess, type FakeProcessOptions, fakeProcess } from './fake-process.ts';
import { type FakeRuntimeControls, type FakeRuntimeOptions } from './fake-runtime-controls.ts';

export type FakeRuntime = Runtime & FakeRuntimeControls;

/** The container storage path that this engine reports. */
export const fakeContainersPath = '/fake/containers';

const hungMs = 10_000;

export function fakeRuntime(options: FakeRuntimeOptions): FakeRuntime {
  return new MemoryRuntime(options);
}

class MemoryRuntime implements FakeRuntime {
  readonly containers = new Map<string, FakeContainer>();
  readonly calls: string[] = [];
  readonly processes: FakeProcess[] = [];
  readonly prober: Prober;
  readonly #clock: Clock;
  readonly #options: FakeRuntimeOptions;
  readonly #images: FakeImages;
  readonly #occupied = new Set<number>();
  readonly #failures = new Map<string, SkepError[]>();
  readonly #listeners = new Set<{ onEvent: (event: RuntimeEvent) => void; end: (error: Error) => void }>();
  #mode: 'none' | 'down' | 'hung' = 'none';
  #lastId = 0;

  constructor(options: FakeRuntimeOptions) {
    this.#options = options;
    this.#clock = options.clock;
    this.#images = new FakeImages(options.clock, (image) => this.#script(image));
    this.prober = { probe: async (check, address) => this.#probe(check, address) };
  }

  get pulls(): readonly string[] {
    return this.#images.pulls;
  }

  async info({ signal }: { readonly signal: AbortSignal }) {
    await this.#reach('info', signal);
    return {
      name: 'fake 1.0',
      memoryMb: 16_384,
      containersPath: fakeContainersPath,
      diskMb: 100_000,
      canLimitDisk: true,
      runtimes: ['runc'],
      volumeDrivers: ['local'],
    };
  }

  async list(owner: ListOptions) {
    await this.#reach('list', owner.signal);
    const mine = ({ spec: { identity } }: FakeContainer): boolean =>
      identity.clusterId === owner.clusterId &&
      identity.cellId === owner.cellId &&
      (owner.only?.(identity) ?? true);
    return [...this.containers.values()].filter(mine).map(viewOf);
  }

  async inspect(id: string, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('inspect', signal);
    const container = this.containers.get(id);
    return container === undefined ? undefined : viewOf(container);
  }

  async ensureImage(image: string, options: Parameters<Runtime['ensureImage']>[1]) {
    await this.#reach('ensureImage', options.signal);
    return await this.#images.ensure(image, options);
  }

  async exposedPorts(image: string, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('exposedPorts', signal);
    return this.#script(image)?.exposes ?? [];
  }

  async imageHealthcheck(_id: string, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('inspect', signal);
    return {};
  }

  async heldImage(image: string, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('heldImage', signal);
    return this.#images.held(image);
  }

  testSource: Runtime['testSource'] = (_source, { signal }) => this.#reach('testSource', signal);

  async registryImage(image: string, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('registryImage', signal);
    return await this.#images.inRegistry(image, signal);
  }

  imageNews: Runtime['imageNews'] = async ({ image }, { signal }) => {
    await this.#reach('imageNews', signal);
    const { digest, later } = this.#script(image) ?? {};
    return digest === undefined ? { failure: 'manifest unknown' } : { digest, later };
  };

  async images({ signal }: { readonly signal: AbortSignal }) {
    await this.#reach('images', signal);
    return this.#images.list(this.#usedImages());
  }

  async removeImage(id: string, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('removeImage', signal);
    return this.#images.remove(id, this.#usedImages());
  }

  async create(spec: ContainerSpec, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('create', signal);
    const script = this.#script(spec.image);
    if (script === undefined) throw new SkepError('ResourceNotFound', `no such image: ${spec.image}`);
    if (script.createMs !== undefined) await this.#clock.sleep(script.createMs, signal);
    if (script.createError !== undefined) throw script.createError;
    const key = containerKey(spec.identity);
    if ([...this.containers.values()].some((other) => containerKey(other.spec.identity) === key))
      throw new SkepError('ResourceExists', `a container of ${key} exists`);
    const id = `c${++this.#lastId}`;
    this.calls.push(`create ${id}`);
    this.containers.set(id, newContainer(id, spec));
    return id;
  }

  async start(id: string, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('start', signal);
    const container = this.#get(id);
    if (container.state === 'running') return;
    const script = this.#script(container.spec.image);
    if (script?.startMs !== undefined) await this.#clock.sleep(script.startMs, signal);
    if (script?.startError !== undefined) throw script.startError;
    refuseLostNetwork(container, this.containers);
    const taken = container.spec.ports.find(
      ({ hostPort }) => this.#occupied.has(hostPort) || isTaken(container, hostPort, this.running()),
    );
    if (taken !== undefined) {
      throw new SkepError('ResourceConflict', `port ${taken.hostPort} is already allocated`);
    }
    this.calls.push(`start ${id}`);
    runFrom(container, this.#clock.now(), script?.writes ?? []);
    this.#emit('started', container);
    this.#scheduleExit(container, script);
  }

  async stop(id: string, { graceMs, signal }: { readonly graceMs: number; readonly signal: AbortSignal }) {
    await this.#reach('stop', signal);
    const container = this.containers.get(id);
    if (container?.state !== 'running') return;
    this.calls.push(`stop ${id}`);
    const script = this.#script(container.spec.image);
    if (script?.ignoresSigterm === true) {
      await this.#clock.sleep(graceMs, signal);
      if (container.state === 'running') this.exit(id, 137);
    } else {
      this.exit(id, script?.exitCodeOnSigterm ?? 0);
    }
  }

  async kill(id: string, name: string, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('kill', signal);
    this.calls.push(`kill ${id} ${name}`);
    if (name === 'SIGKILL' && this.containers.get(id)?.state === 'running') this.exit(id, 137);
  }

  async remove(id: string, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('remove', signal);
    refuseSharedNetwork(id, this.containers);
    if (this.containers.has(id)) this.calls.push(`remove ${id}`);
    const { removeMs } = this.#script(this.containers.get(id)?.spec.image ?? '') ?? {};
    if (removeMs !== undefined) await this.#clock.sleep(removeMs, signal);
    this.vanish(id);
  }

  async events(
    owner: { readonly clusterId: string; readonly cellId: string; readonly signal: AbortSignal },
    onEvent: (event: RuntimeEvent) => void,
  ) {
    await this.#reach('events', owner.signal);
    await new Promise<void>((resolve, reject) => {
      const listener = {
        end: reject,
        onEvent(event: RuntimeEvent) {
          const { clusterId, cellId } = event.identity;
          if (clusterId === owner.clusterId && cellId === owner.cellId) onEvent(event);
        },
      };
      this.#listeners.add(listener);
      owner.signal.addEventListener('abort', () => {
        this.#listeners.delete(listener);
        resolve();
      });
    });
  }

  async *logs(id: string, { tail, since = 0, follow, signal }: LogOptions): AsyncGenerator<LogLine> {
    await this.#reach('logs', signal);
    const container = this.#get(id);
    const first = container.log.filter((line) => line.at >= since);
    let next = container.log.length;
    yield* tail === undefined ? first : first.slice(first.length - Math.min(tail, first.length));
    while (follow && !signal.aborted && container.state === 'running') {
      for (; next < container.log.length; next++) yield container.log[next] as LogLine;
      await pause(this.#clock, 50, signal);
    }
    if (follow) yield* container.log.slice(next);
  }

  async logPlace(id: string, how: { readonly signal: AbortSignal }): ReturnType<Runtime['logPlace']> {
    const found = await this.inspect(id, how);
    return found && { hasLog: true, isRunning: found.state === 'running', createdAt: found.startedAt ?? 0 };
  }

  async exec(
    id: string,
    { args, tty, stdin, signal }: Parameters<Runtime['exec']>[1],
  ): Promise<ProcessStream> {
    await this.#reach('exec', signal);
    const container = this.#get(id);
    if (container.state !== 'running') throw new SkepError('NotRunning', `container ${id} does not run`);
    const script = this.#script(container.spec.image);
    const sinceStartMs = this.#clock.now() - (container.startedAt ?? 0);
    const outcome = script?.execs?.(args, sinceStartMs);
    this.calls.push(`exec ${id} ${args.join(' ')}`);
    return this.#process({ outcome, echoes: stdin, tty, signal });
  }

  unsureLooks = 0;

  async endExecs(id: string, { signal }: Parameters<Runtime['endExecs']>[1]) {
    await this.#reach('endExecs', signal);
    this.calls.push(`endExecs ${id}`);
    return { ended: 0, unknown: this.unsureLooks-- > 0 ? 1 : 0 };
  }

  async attach(id: string, { stdin, beforeStart, signal }: Parameters<Runtime['attach']>[1]) {
    await this.#reach('attach', signal);
    if (this.#get(id).state !== (beforeStart ? 'created' : 'running'))
      throw new SkepError('NotRunning', `container ${id} does not run`);
    return this.#process({ outcome: undefined, echoes: stdin, tty: false, signal });
  }

  async readFile(
    id: string,
    path: string,
    { maxBytes, signal }: { readonly maxBytes: number; readonly signal: AbortSignal },
  ) {
    await this.#reach('readFile', signal);
    const content = this.#script(this.#get(id).spec.image)?.files?.[path];
    if (content === undefined)
      throw new SkepError('ResourceNotFound', `${path} does not exist in the container`);
    const bytes = new TextEncoder().encode(content);
    if (bytes.length > maxBytes) throw new SkepError('TooLarge', `${path} has more than ${maxBytes} bytes`);
    return bytes;
  }

  fault(mode: 'none' | 'down' | 'hung'): void {
    this.#mode = mode;
    if (mode !== 'none') this.dropEvents();
  }

  failNext(method: string, error: SkepError): void {
    this.#failures.set(method, [...(this.#failures.get(method) ?? []), error]);
  }

  occupyPorts(ports: Iterable<number>): void {
    for (const port of ports) this.#occupied.add(port);
  }

  exit(id: string, code: number, { oom = false }: { readonly oom?: boolean } = {}): void {
    const container = this.#get(id);
    if (container.state !== 'running') return;
    Object.assign(container, { state: 'exited', exitCode: code, finishedAt: this.#clock.now(), pid: 0 });
    container.oomKilled = oom;
    delete container.isPaused;
    if (oom) this.#emit('oom', container);
    this.#emit('died', container);
  }

  vanish(id: string): void {
    const container = this.containers.get(id);
    if (container === undefined) return;
    this.containers.delete(id);
    this.#emit('gone', container);
  }

  async pause(id: string, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('pause', signal);
    if (this.#get(id).state !== 'running') throw new SkepError('NotRunning', `container ${id} does not run`);
    this.setPaused(id, true);
  }

  async unpause(id: string, { signal }: { readonly signal: AbortSignal }) {
    await this.#reach('unpause', signal);
    if (this.containers.get(id)?.isPaused === true) this.setPaused(id, false);
  }

  setPaused(id: string, isPaused: boolean): void {
    const container = this.#get(id);
    container.isPaused = isPaused;
    this.#emit(isPaused ? 'paused' : 'resumed', container);
  }

  dropEvents(): void {
    for (const listener of this.#listeners)
      listener.end(new SkepError('Unavailable', 'the event stream ended'));
    this.#listeners.clear();
  }

  running(): FakeContainer[] {
    return [...this.containers.values()].filter(({ state }) => state === 'running');
  }

  /** Applies injected faults to every call: an engine outage or a one-off error. */
  async #reach(method: string, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.#mode === 'hung') {
      const late = (): SkepError => new SkepError('Unavailable', 'the engine does not answer');
      const never = (): Promise<void> => new Promise(() => undefined);
      await withDeadline(this.#clock, hungMs, signal, late, never);
    }
    if (this.#mode === 'down') throw new SkepError('Unavailable', 'cannot connect to the Docker daemon');
    const failure = this.#failures.get(method)?.shift();
    if (failure !== undefined) throw failure;
  }

  #process(options: FakeProcessOptions): FakeProcess {
    const process = fakeProcess(options);
    this.processes.push(process);
    return process;
  }

  #script(image: string): ImageScript | undefined {
    const { images, onlyKnownImages } = this.#options;
    const named = images?.[image] ?? images?.[image.replace(/@.*/, '')];
    return named ?? (onlyKnownImages === true ? undefined : {});
  }

  #usedImages(): ReadonlySet<string> {
    return new Set([...this.containers.values()].map(({ spec }) => spec.image));
  }

  #get(id: string): FakeContainer {
    const container = this.containers.get(id);
    if (container === undefined) throw new SkepError('ResourceNotFound', `no such container: ${id}`);
    return container;
  }

  #scheduleExit(container: FakeContainer, script: ImageScript | undefined): void {
    const exits = script?.exits;
    if (exits === undefined) return;
    const run = container.starts;
    this.#clock.after(exits.afterMs, () => {
      const isSameRun = this.containers.get(container.id) === container && container.starts === run;
      if (isSameRun) this.exit(container.id, exits.code, { oom: exits.oom ?? false });
    });
  }

  #emit(kind: RuntimeEvent['kind'], { id, spec: { identity } }: FakeContainer): void {
    if (this.#mode !== 'none') return;
    for (const listener of this.#listeners) listener.onEvent({ kind, id, identity });
  }

  #probe(check: Parameters<Prober['probe']>[0], address: string): ProbeResult {
    const status = atAddress(address, this.running())
      .map(({ spec, startedAt = 0 }) =>
        this.#script(spec.image)?.answers?.(check.port, this.#clock.now() - startedAt),
      )
      .find(Boolean);
    return probed(check, address, status);
  }
}
