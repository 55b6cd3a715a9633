/**
 * Allocates service addresses. The search starts at a hash of the name, so a recreated LRP usually gets its old
 * address.
 */

import { shareOf } from '../../base/core/share.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { defaultBrainSettings } from '../../model/cell-spec.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { instanceName, type ProcessGuid } from '../../model/ids.ts';
import {
  addressAt,
  firstServicePlace,
  namedCount,
  needsAddress,
  placeOf,
  type Service,
  servicePlaces,
} from '../../model/service.ts';
import { encode } from '../../store/core/codec.ts';
import { desiredKey, serviceKey, settingsKey } from '../../store/core/keys.ts';
import type { Comparison, Mutation } from '../../store/core/records.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ActualSlots, Versioned } from '../../store/core/versioned.ts';
import { type Scope, wholeLrp } from './scope.ts';

export interface AddressChange {
  readonly guid: ProcessGuid;
  readonly before: Versioned<Service> | undefined;
  /** Undefined if the LRP is gone and its addresses are freed. */
  readonly after: Service | undefined;
}

export interface Addresses {
  readonly changes: readonly AddressChange[];
  /** LRPs that lack an address, because none is left. */
  readonly short: readonly ProcessGuid[];
}

type Looked = Pick<Scope, 'all' | 'lrps'>;

const lrpsPerStep = 5_000;

/**
 * Computes address changes, yielding periodically.
 * @param scope the LRPs to check
 */
export function* addressSteps(state: ClusterState, scope: Looked): Generator<void, Addresses> {
  const changes: AddressChange[] = [];
  const short: ProcessGuid[] = [];
  if (state.corrupt.has(settingsKey)) return { changes, short };

  const { serviceRange } = state.settings?.value ?? defaultBrainSettings;
  let pool: Pool | undefined;
  let count = 0;
  for (const [guid, indexes] of lrpsToLookAt(state, scope)) {
    count += 1;
    if (count % lrpsPerStep === 0) yield;
    const before = state.services.get(guid);
    if (state.corrupt.size > 0 && [desiredKey(guid), serviceKey(guid)].some((key) => state.corrupt.has(key)))
      continue;

    const lrp = state.desired.get(guid)?.value;
    if (lrp === undefined) {
      if (before !== undefined && !state.actual.has(guid)) changes.push({ guid, before, after: undefined });
      continue;
    }
    if (lrp.removedAt !== undefined || !isService(state, lrp, before, indexes)) continue;
    // Duplicate addresses only come from external edits, so checking for them in full passes is enough.
    if (!scope.all && before !== undefined && hasAll(lrp, before.value)) continue;

    pool ??= new Pool(state.services, serviceRange);
    const after = pool.complete(lrp, before?.value);
    if (after === undefined || !hasAll(lrp, after)) short.push(guid);
    if (after !== undefined && JSON.stringify(after) !== JSON.stringify(before?.value))
      changes.push({ guid, before, after });
  }
  return { changes, short };
}

const whole: ReadonlySet<number> = new Set([wholeLrp]);

function* lrpsToLookAt(
  { desired, services }: ClusterState,
  { all, lrps }: Looked,
): Generator<readonly [ProcessGuid, ReadonlySet<number>]> {
  if (!all) return yield* lrps;
  for (const guid of desired.keys()) yield [guid, whole];
  for (const guid of services.keys()) if (!desired.has(guid)) yield [guid, whole];
}

/**
 * An LRP with an address keeps it.
 * @param indexes the instances that have changed
 */
function isService(
  { actual }: ClusterState,
  lrp: DesiredLrp,
  before: Versioned<Service> | undefined,
  indexes: ReadonlySet<number>,
): boolean {
  if (before !== undefined || needsAddress(lrp)) return true;
  const instances = actual.get(lrp.guid);
  if (instances === undefined) return false;
  for (const index of indexes.has(wholeLrp) ? instances.keys() : indexes) {
    if (isExposed(instances.get(index))) return true;
  }
  return false;
}

/** Whether the instance's image exposes ports. */
function isExposed({ ordinary, suspect, evacuating }: ActualSlots = {}): boolean {
  const exposes = (record: Versioned<ActualLrp> | undefined): boolean =>
    (record?.value.netInfo?.exposed?.length ?? 0) > 0;
  return exposes(ordinary) || exposes(suspect) || exposes(evacuating);
}

/** Instance addresses survive scaling down, and are freed when `nameInstances` is disabled. */
function hasAll(lrp: DesiredLrp, { instances }: Service): boolean {
  if (lrp.service?.nameInstances !== true) return instances === undefined;
  return (instances?.length ?? 0) >= namedCount(lrp);
}

class Pool {
  readonly #range: string;
  /** Indexed by offset in the range. */
  readonly #owners: (ProcessGuid | undefined)[] = [];
  #isFull = false;

  constructor(services: ClusterState['services'], range: string) {
    this.#range = range;
    for (const [guid, { value }] of services) {
      for (const address of [value.address, ...(value.instances ?? [])]) {
        const place = placeOf(range, address);
        if (place !== undefined) this.#owners[place] ??= guid;
      }
    }
  }

  /** Returns undefined if no address is left. If there are too few, the last instances get none. */
  complete(lrp: DesiredLrp, before: Service | undefined): Service | undefined {
    const { guid } = lrp;
    const address = this.#keep(guid, before?.address) ?? this.#take(guid, guid);
    if (address === undefined) return undefined;
    if (lrp.service?.nameInstances !== true) return { v: 1, guid, address };

    const instances: string[] = [];
    const count = Math.max(namedCount(lrp), before?.instances?.length ?? 0);
    for (let index = 0; index < count; index++) {
      const kept = this.#keep(guid, before?.instances?.[index]);
      const own = kept ?? this.#take(guid, instanceName(guid, index));
      if (own === undefined) break;
      instances.push(own);
    }
    return { v: 1, guid, address, instances };
  }

  #keep(guid: ProcessGuid, address: string | undefined): string | undefined {
    const place = address === undefined ? undefined : placeOf(this.#range, address);
    return place !== undefined && this.#owners[place] === guid ? address : undefined;
  }

  #take(guid: ProcessGuid, name: string): string | undefined {
    if (this.#isFull) return undefined;
    const start = Math.floor(shareOf(name) * servicePlaces);
    for (let step = 0; step < servicePlaces; step++) {
      const place = firstServicePlace + ((start + step) % servicePlaces);
      if (this.#owners[place] !== undefined) continue;
      this.#owners[place] = guid;
      return addressAt(this.#range, place);
    }
    this.#isFull = true;
    return undefined;
  }
}

/** The LRP may have been recreated since, so its addresses are only freed if it still does not exist. */
export function addressMutation({ guid, before, after }: AddressChange): Mutation {
  const key = serviceKey(guid);
  const compare: Comparison[] = [{ key, revision: before?.revision ?? 0 }];
  if (after !== undefined) return { compare, puts: [{ key, value: encode('service', after) }] };
  return { compare: [...compare, { key: desiredKey(guid), revision: 0 }], puts: [], deletes: [key] };
}
