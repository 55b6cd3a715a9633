/** The capacity that is reserved for manual standby copies never keeps work from running. */
import { expect, test } from 'vitest';
import { buildAuctionCell, buildLrpWork } from '../../../../test/kit/builders.ts';
import type { Work } from '../../../model/auction.ts';
import type { CellId } from '../../../model/ids.ts';
import { auction } from './auction.ts';

const memory = (memoryMb: number) => ({ memoryMb, diskMb: 1, containers: 1 });
const cells = [
  buildAuctionCell('standby', { reserved: memory(20), softReserved: memory(70) }),
  buildAuctionCell('busy', { used: memory(50) }),
];
const hostsOf = (...work: Work[]) => auction(cells, work).placements.map(({ cellId }) => cellId);

test.each([
  [30, ['standby']],
  [40, ['busy']],
  [60, ['standby']],
  [90, []],
])('%i MiB is placed on %j', (memoryMb, hosts) => {
  expect(hostsOf(buildLrpWork('web', 0, memoryMb))).toEqual(hosts);
});

test('avoiding the reservation does not use up the only capacity for another workload', () => {
  const pinned = buildLrpWork('pinned', 0, 20, 1, { home: 'busy' as CellId });
  expect(hostsOf(buildLrpWork('web', 0, 40), pinned)).toEqual(['standby', 'busy']);
});

test('an instance returns to its anonymous volume despite the reservation', () => {
  expect(hostsOf({ ...buildLrpWork('web', 0, 40), dataOn: 'standby' as CellId })).toEqual(['standby']);
});
