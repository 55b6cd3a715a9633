import { describe, expect, test } from 'vitest';
import {
  enter,
  isIdle,
  isInRange,
  openRoom,
  planNetwork,
  type Resident,
  type Room,
  settle,
} from './places.ts';

const range = '198.19.0.0/16';
const shop = { name: 'skep-shop', application: 'shop', subnet: '198.19.128.0/29', bridge: 'skep-1' };
const at = (end: number): string => `198.19.128.${end}`;
const resident = (instanceGuid: string, end: number): Resident => ({
  instanceGuid,
  network: shop.name,
  address: at(end),
});

describe('application networks', () => {
  const plan = (application: string, present: Parameters<typeof planNetwork>[3] = [], containers = 250) =>
    planNetwork(application, range, containers, present);

  test('gets a name, an interface and a subnet in the upper half of the range', () => {
    expect(plan('shop')).toEqual({ ...shop, subnet: '198.19.128.0/24' });
  });

  test('avoids the names, interfaces and subnets of all existing networks', () => {
    const others = [
      { name: 'skep-shop', subnets: ['198.19.128.0/25', '10.0.0.0/8'], bridge: 'skep-1' },
      { name: 'skep-shop-2', subnets: ['198.19.129.7/32'], bridge: 'skep-3' },
      { name: 'bridge', subnets: ['172.17.0.0/16'] },
    ];
    expect(plan('shop', others)).toEqual({
      name: 'skep-shop-3',
      application: 'shop',
      subnet: '198.19.130.0/24',
      bridge: 'skep-2',
    });
  });

  test.each([
    [0, 29],
    [5, 29],
    [6, 28],
    [253, 24],
    [10_000, 24],
  ])('on a host that may run %i containers is a /%i', (containers, bits) => {
    expect(plan('shop', [], containers)?.subnet).toBe(`198.19.128.0/${bits}`);
  });

  test('cannot be planned when the range is exhausted', () => {
    expect(plan('shop', [{ name: 'x', subnets: ['198.19.0.0/16'] }])).toBeUndefined();
  });
});

describe('addresses', () => {
  /** Adds each container to the network and returns the assigned addresses. */
  function enterAll(
    room: Room | undefined,
    ...guids: readonly string[]
  ): [Room | undefined, (string | undefined)[]] {
    let now = room;
    const got = guids.map((guid) => {
      now = now && enter(now, guid, 0);
      return now?.guests.get(guid)?.address;
    });
    return [now, got];
  }

  test('begin after the gateway and end before the broadcast address', () => {
    const [full, got] = enterAll(openRoom(shop, [], 0), 'a', 'b', 'c', 'd', 'e', 'f');
    expect(got).toEqual([at(2), at(3), at(4), at(5), at(6), undefined]);
    expect(full).toBeUndefined();
  });

  test('are reused as late as possible', () => {
    const [room] = enterAll(openRoom(shop, [], 0), 'a', 'b', 'c');
    const left = settle(
      settle(room!, [resident('a', 2), resident('b', 3), resident('c', 4)], 1),
      [resident('a', 2)],
      2,
    );
    expect(enterAll(left, 'd', 'e', 'f', 'g')[1]).toEqual([at(5), at(6), at(3), at(4)]);
  });

  test('continue after the newest container following an agent restart', () => {
    const room = openRoom(shop, [resident('a', 6), resident('b', 3)], 0);
    expect(enterAll(room, 'c', 'd', 'e')[1]).toEqual([at(4), at(5), at(2)]);
  });

  test('change when a container retries after a failure', () => {
    expect(enterAll(openRoom(shop, [], 0), 'a', 'a')[1]).toEqual([at(2), at(3)]);
  });

  test('stay reserved for an unreported container until a timeout', () => {
    const [room] = enterAll(openRoom(shop, [], 0), 'a');
    expect(settle(room!, [], 179_999)).toBe(room);
    expect(settle(room!, [], 180_000).guests.size).toBe(0);
  });

  test('on other networks are ignored', () => {
    const room = openRoom(shop, [], 0);
    expect(settle(room, [{ ...resident('a', 2), network: 'bridge' }], 1)).toBe(room);
  });
});

test('a network is idle after being empty for an hour', () => {
  const hour = 3_600_000;
  const used = settle(openRoom(shop, [], 0), [resident('a', 2)], 1);
  expect(isIdle(used, 9 * hour)).toBe(false);
  const left = settle(used, [], 5);
  expect([isIdle(left, hour), isIdle(left, hour + 5)]).toEqual([false, true]);
});

test('detects a network outside the current range', () => {
  const room = openRoom(shop, [], 0);
  expect([range, '10.7.0.0/16'].map((one) => isInRange(room, one))).toEqual([true, false]);
});

describe('the containers of a network are all bound to their addresses, or none is', () => {
  const mac = '06:00:00:00:00:01';
  const older = openRoom(shop, [resident('old', 2)], 0);
  const bound = openRoom(shop, [{ ...resident('first', 2), mac: '06:00:00:00:00:02' }], 0);
  const guestOf = (room: Room, request: Parameters<typeof enter>[3]) =>
    enter(room, 'new', 0, request)?.guests.get('new');

  test('binds a new container in an empty or bound network', () => {
    for (const room of [openRoom(shop, [], 0), bound]) expect(guestOf(room, { mac })?.mac).toBe(mac);
  });

  test("joins an older release's containers unbound, unless binding is required", () => {
    expect(guestOf(older, { mac })).toEqual({ address: at(3), newSince: 0 });
    expect(guestOf(older, { mac, needsBinding: true })).toBeUndefined();
  });

  test('a host that cannot bind keeps new containers out of bound networks', () => {
    expect(guestOf(bound, {})).toBeUndefined();
    expect(guestOf(older, { needsBinding: true })?.address).toBe(at(3));
  });
});
