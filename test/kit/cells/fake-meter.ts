/**
 * A meter whose counters grow with the clock: each container uses half a core, 1 MB of memory and a thousand bytes a
 * second.
 */
import type { Meter } from '../../../src/agent/host.ts';
import type { Clock } from '../../../src/base/clock.ts';

export interface FakeMeter extends Meter {
  /** The number of container reads for live metrics. */
  readonly reads: number;
}

export function fakeMeter(clock: Clock): FakeMeter {
  const state = { reads: 0 };
  const bytes = (): number => clock.now() % 1e9;
  return {
    get reads() {
      return state.reads;
    },
    async host() {
      const at = clock.now();
      return {
        at,
        cpu: {
          busy: bytes() / 4,
          total: bytes(),
          cores: 2,
        },
        load: [1, 2, 3],
        problem: '',
        memoryBytes: 1e9,
        memoryUsedBytes: 5e8,
        swapUsedBytes: 0,
        diskBytes: 1e10,
        diskUsedBytes: 1e9,
        rxBytes: bytes(),
        txBytes: 0,
        readBytes: 0,
        writtenBytes: 0,
      };
    },
    async usage(running) {
      const reading = {
        at: clock.monotonic(),
        cpuMs: clock.monotonic() / 2,
        memoryBytes: 2 ** 20,
        memoryLimitBytes: 2 ** 26,
      };
      return new Map(running.map(({ id }) => [id, reading]));
    },
    async containers(running) {
      state.reads += 1;
      const reading = {
        at: clock.now(),
        cpuMs: bytes() / 2,
        memoryBytes: 1e6,
        memoryLimitBytes: undefined,
        pids: 3,
        rxBytes: bytes(),
        txBytes: bytes(),
        readBytes: bytes(),
        writtenBytes: bytes(),
        problem: '',
      };
      return new Map(running.map(({ id }) => [id, reading]));
    },
  };
}
