import { expect, test } from 'vitest';
import type { CellPresence } from '../../model/cell.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { UnhealthyHosts } from './unhealthy-hosts.ts';

const full = [{ code: 'disk.full', path: '/x', figure: 0 }];
const presence = (cellId: string, troubles?: typeof full): CellPresence =>
  ({ cellId, troubles }) as unknown as CellPresence;

/** Creates a fake replica that the test can advance. */
function world(own: typeof full = []) {
  const cells = new Map<string, { value: CellPresence; revision: number; key: string }>();
  const replica = { state: { cells, revision: 0 } as unknown as ClusterState };
  const hosts = new UnhealthyHosts({ replica, server: 's', own: () => own });
  const stored = (cellId: string, revision: number, problems?: typeof full): void => {
    cells.set(cellId, { key: cellId, revision, value: presence(cellId, problems) });
    Object.assign(replica.state, { revision });
  };
  return { hosts, stored, names: () => hosts.list().map(({ host }) => host) };
}

test("reports the server's own host, even if it is not a cell", () => {
  expect(world(full).names()).toEqual(['s']);
  expect(world().names()).toEqual([]);
});

test("uses a cell's report immediately, until the store has a newer one", () => {
  const { hosts, stored, names } = world();
  stored('c', 5);
  hosts.heard(presence('c', full));
  expect(names()).toEqual(['c']);
  // The problem has cleared, and the cell reported that to another server.
  stored('c', 6);
  expect(names()).toEqual([]);
});

test("clears a problem on the cell's report while the store still lists it", () => {
  const { hosts, stored, names } = world();
  stored('c', 5, full);
  expect(names()).toEqual(['c']);
  hosts.heard(presence('c'));
  expect(names()).toEqual([]);
});
