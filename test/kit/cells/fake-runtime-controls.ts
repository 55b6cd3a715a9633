/** Lets tests inspect and control the in-memory engine (fake-runtime.ts). */
import type { Prober } from '../../../src/agent/workloads/prober.ts';
import { type Clock } from '../../../src/base/clock.ts';
import type { SkepError } from '../../../src/base/core/errors.ts';
import { type FakeContainer, type ImageScript } from './fake-container.ts';
import type { FakeProcess } from './fake-process.ts';

export interface FakeRuntimeControls {
  /** The number of upcoming `endExecs` calls that fail to read a process. */
  unsureLooks: number;
  readonly containers: ReadonlyMap<string, FakeContainer>;
  readonly prober: Prober;
  /** Every mutating call, such as `start web-1`. */
  readonly calls: readonly string[];
  /** Images that were pulled, in order. */
  readonly pulls: readonly string[];
  /** Every process returned by exec and attach. */
  readonly processes: readonly FakeProcess[];
  /** With `down`, every call fails immediately. With `hung`, every call times out, as in the real adapter. */
  fault(mode: 'none' | 'down' | 'hung'): void;
  /** Queues an error for a method. Each queued error fails one call. */
  failNext(
    method: 'create' | 'start' | 'stop' | 'list' | 'remove' | 'unpause' | 'readFile',
    error: SkepError,
  ): void;
  /** Simulates another process on the host using these ports. */
  occupyPorts(ports: Iterable<number>): void;
  /** Simulates the container exiting on its own. */
  exit(id: string, code: number, options?: { readonly oom?: boolean }): void;
  /** Removes the container behind the agent's back. */
  vanish(id: string): void;
  /** Simulates an operator running `docker pause` or `docker unpause`. */
  setPaused(id: string, isPaused: boolean): void;
  /** Ends every event stream, as a restart of the engine does. */
  dropEvents(): void;
  /** Returns the running containers. */
  running(): FakeContainer[];
}

export interface FakeRuntimeOptions {
  readonly clock: Clock;
  readonly images?: Readonly<Record<string, ImageScript>>;
  /** If true, only the images listed in `images` exist. */
  readonly onlyKnownImages?: boolean;
}
