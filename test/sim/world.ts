/** The state shared by all parts of a simulation. */
import type { Clock } from '../../src/base/clock.ts';
import type { Rng } from '../../src/base/core/rng.ts';
import type { MemoryTarget } from '../kit/volumes/memory-target.ts';
import type { EventLog } from './event-log.ts';
import type { Images } from './images.ts';
import type { Network } from './network.ts';

export interface World {
  readonly clock: Clock;
  /** The source of all randomness, so the order of calls matters. */
  readonly rng: Rng;
  readonly log: EventLog;
  readonly network: Network;
  readonly images: Images;
  /** The backup target. */
  readonly target: MemoryTarget;
}
