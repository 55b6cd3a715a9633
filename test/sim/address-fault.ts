/** Address invariants: a service keeps its address while its LRP exists, and no two services share one. */
import type { Service } from '../../src/model/service.ts';

interface AddressChange {
  readonly before: Service | undefined;
  readonly after: Service | undefined;
  /** All services after the change. */
  readonly services: Iterable<Service>;
  readonly isDesired: boolean;
}

const addressesOf = ({ address, instances = [] }: Service): string[] => [address, ...instances];

/** Returns the invariant that a change violates, if any. */
export function addressFault({ before, after, services, isDesired }: AddressChange): string | undefined {
  if (after === undefined) return isDesired ? 'lost its address' : undefined;
  if (before !== undefined && before.address !== after.address)
    return `moved from ${before.address} to ${after.address}`;
  const own = new Set(addressesOf(after));
  for (const other of services) {
    const shared = other.guid === after.guid ? undefined : addressesOf(other).find((one) => own.has(one));
    if (shared !== undefined) return `has ${shared}, as ${other.guid}`;
  }
  return undefined;
}
