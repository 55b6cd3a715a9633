/**
 * Step execution on a simulated host. Processes and step markers last as long as their container, and the progress
 * journal as long as the disk. The step `run NAME MS STATUS` exits with STATUS after MS milliseconds.
 */
import { treeCode } from '../../src/agent/steps/cell-steps.ts';
import { StepError } from '../../src/agent/steps/core/step-error.ts';
import type { InContainer, StepHost, StepPlace, StepTools } from '../../src/agent/steps/ports.ts';
import type { Clock } from '../../src/base/clock.ts';
import { SkepError } from '../../src/base/core/errors.ts';
import type { RunStep } from '../../src/model/step-tree.ts';
import type { FakeRuntime } from '../kit/cells/fake-runtime.ts';
import { asker, type EngineGateOptions } from './engine-gate.ts';

await treeCode();

const unused = (): never => {
  throw new Error('the simulation sends no requests');
};

export class SimSteps {
  /** The actions performed, in order. */
  readonly done: { readonly guid: string; readonly containerId: string; readonly what: string }[] = [];
  readonly #engine: FakeRuntime;
  readonly #clock: Clock;
  readonly #journal = new Map<string, string>();
  /** The exit status by container and step, or undefined while the step is running. */
  readonly #marks = new Map<string, number | undefined>();
  readonly #ended = new Set<string>();

  constructor(engine: FakeRuntime, clock: Clock) {
    this.#engine = engine;
    this.#clock = clock;
  }

  /** The agent may die after any change, before it receives the result. */
  hostFor(gate: EngineGateOptions): StepHost {
    const ask = asker(gate);
    const never = gate.process.death;
    const change = <T>(signal: AbortSignal, work: () => T): Promise<T> =>
      ask(signal, () => new Promise<T>((resolve) => resolve(work())).finally(gate.done));
    const tools: StepTools = {
      progress: {
        read: (id) => ask(never, async () => this.#journal.get(id)),
        write: (id, text) => change(never, () => void this.#journal.set(id, text)),
        containers: async () => [...this.#journal.keys()],
        remove: async (id) => void this.#journal.delete(id),
      },
      withRunner: async (spec) => spec,
      asSleeper: unused,
      emptyImage: unused,
      http: unused,
      run: async (place, step) => {
        await change(place.signal, () => this.#start(place, step));
        for (; ; await gate.process.clock.sleep(50, place.signal)) {
          const status = this.#marks.get(this.#keyOf(place));
          if (status !== undefined) return status;
        }
      },
      signal: (place) => change(place.signal, () => this.#exit(this.#keyOf(place), 143)),
      download: async (place, { to }) => {
        await gate.process.clock.sleep(200, place.signal);
        return await change(place.signal, () => this.#note(place, `download ${to}`));
      },
      upload: async (place, { from }) => {
        await change(place.signal, () => {
          if (this.#marks.has(this.#keyOf(place)))
            throw new StepError('the file may not have been delivered');
          this.#marks.set(this.#keyOf(place), 0);
        });
        return await change(place.signal, () => this.#note(place, `upload ${from}`));
      },
      say: (place, { text }) => change(place.signal, () => void this.#note(place, `say ${text}`)),
      end: (place, how) => change(place.signal, () => this.#end(place, how)),
    };
    return { isUsable: () => true, tools: async () => tools };
  }

  #guidOf(containerId: string): string {
    const container = this.#engine.containers.get(containerId);
    if (container?.state !== 'running') throw new SkepError('NotRunning', 'the container does not run');
    return container.spec.identity.guid;
  }

  #keyOf({ containerId, number }: StepPlace): string {
    return `${this.#guidOf(containerId)} ${containerId} ${number}`;
  }

  #note({ containerId }: InContainer, what: string): number {
    return this.done.push({ guid: this.#guidOf(containerId), containerId, what });
  }

  #start(place: StepPlace, { path, args: [ms, status] = [] }: RunStep): void {
    const key = this.#keyOf(place);
    if (this.#marks.has(key)) return;
    this.#marks.set(key, undefined);
    this.#note(place, `run ${path}`);
    this.#clock.after(Number(ms), () => this.#exit(key, Number(status)));
  }

  #exit(key: string, status: number): void {
    this.#marks.set(key, this.#marks.get(key) ?? status);
  }

  #end(place: InContainer, how: 'command' | number): void {
    if (this.#ended.has(place.containerId)) return;
    this.#note(place, `end ${how}`);
    this.#ended.add(place.containerId);
    if (how !== 'command') this.#engine.exit(place.containerId, how);
  }
}
