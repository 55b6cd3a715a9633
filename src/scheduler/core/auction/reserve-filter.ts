/** Keeps workloads that could run elsewhere out of the capacity that a host reserves for failover. */
import type { Work } from '../../../model/auction.ts';
import { type Resources, resourceNames } from '../../../model/resources.ts';
import type { Filter } from './filter.ts';
import { freeOn } from './pool.ts';

const isTiedToHost = (work: Work): boolean =>
  work.storage?.home !== undefined ||
  (work.kind === 'lrp' && (work.home !== undefined || work.ownsRoom === true));

/** Whether the reserved capacity is still free after placing `need`. */
export const leavesFree = (reserved: Resources | undefined, need: Resources, free: Resources): boolean =>
  reserved === undefined ||
  resourceNames.every((name) => need[name] === 0 || need[name] + reserved[name] <= free[name]);

export const failoverCapacity: Filter = {
  name: 'failover reserve',
  applies: (work) => !isTiedToHost(work),
  passes(seat, { resources }) {
    const { reserved } = seat.cell;
    if (reserved === undefined) return true;

    // A workload that does not fit at all is reported as a plain shortage.
    const free = seat.free?.() ?? freeOn(seat.cell);
    return (
      resourceNames.some((name) => resources[name] > free[name]) || leavesFree(reserved, resources, free)
    );
  },
  cause: () => ({ code: 'no-room', lacking: [] }),
  lack: () => ({
    lacks: 'free capacity beyond what it reserves for automatic failover',
    change: 'add a host, or lower the resource limits of some services',
  }),
};
