/** What a test can see of the engine in memory (fake-runtime.ts), and do to it. */
import type { Prober } from '../../../src/agent/workloads/prober.ts';
import { type Clock } from '../../../src/base/clock.ts';
import type { SkepError } from '../../../src/base/core/errors.ts';
import { type FakeContainer, type ImageScript } from './fake-container.ts';
import type { FakeProcess } from './fake-process.ts';

export interface FakeRuntimeControls {
  /** So many of the next calls of `endExecs` cannot read a process. */
  unsureLooks: number;
  readonly containers: ReadonlyMap<string, FakeContainer>;
  readonly prober: Prober;
  /** Every call that changes something, `start web-1`. */
  readonly calls: readonly string[];
  /** Images that were pulled, in order. */
  readonly pulls: readonly string[];
  /** Every process that exec and attach gave out. */
  readonly processes: readonly FakeProcess[];
  /** `down`: every call fails at once. `hung`: every call fails after a long wait, as the adapter's deadline does. */
  fault(mode: 'none' | 'down' | 'hung'): void;
  /** The next calls of a method fail with this, once each. */
  failNext(
    method: 'create' | 'start' | 'stop' | 'list' | 'remove' | 'unpause' | 'readFile',
    error: SkepError,
  ): void;
  /** Something else on the host holds these ports. */
  occupyPorts(ports: Iterable<number>): void;
  /** The container ends by itself. */
  exit(id: string, code: number, options?: { readonly oom?: boolean }): void;
  /** Somebody removes it behind the agent's back. */
  vanish(id: string): void;
  /** As an operator does with the engine's own command. */
  setPaused(id: string, isPaused: boolean): void;
  /** Ends every event stream, as a restart of the engine does. */
  dropEvents(): void;
  /** Containers that run now. */
  running(): FakeContainer[];
}

export interface FakeRuntimeOptions {
  readonly clock: Clock;
  readonly images?: Readonly<Record<string, ImageScript>>;
  /** Images that are not in `images` exist too, unless this is true. */
  readonly onlyKnownImages?: boolean;
}
