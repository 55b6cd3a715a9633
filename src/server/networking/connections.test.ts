import { expect, test } from 'vitest';
import { buildCell, buildState } from '../../../test/kit/builders.ts';
import { listedInstance, listedService } from '../../../test/kit/networking/router-world.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { withConnections } from './connections.ts';

const knows = ['services'];
const { cells } = buildState({
  cells: [
    buildCell('a', { knows }),
    buildCell('b', { knows }),
    buildCell('hangs', { knows }),
    buildCell('old'),
  ],
});
const counts: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  a: { 'db-0': 3, 'db-1': 0 },
  b: { 'db-2': 4 },
};

test('sums the connections of ready instances, and omits the count if a cell times out', async () => {
  const clock = virtualClock();
  const asked: string[] = [];
  const dispatcher = {
    async openStream(cellId: CellId, request: StreamRequest) {
      asked.push(`${cellId} ${request.kind}`);
      if (cellId === 'gone') throw new SkepError('Unavailable', 'no link');
      const { left, right } = socketPair();
      const instances = counts[cellId];
      if (instances !== undefined)
        void right.send(packFrame('stdout', new TextEncoder().encode(JSON.stringify({ instances }))));
      return left;
    },
  };
  const service = (guid: string, ...instances: Parameters<typeof listedService>[0]) => ({
    ...listedService(instances, { guid }),
    wanted: instances.length,
  });
  const services = [
    service('both', listedInstance(0, 'a'), listedInstance(1, 'a'), listedInstance(2, 'b')),
    service('not-ready', listedInstance(0, 'a'), listedInstance(7, 'hangs', { ready: false })),
    service('half', listedInstance(0, 'a'), listedInstance(8, 'hangs')),
    service('older', listedInstance(9, 'old')),
    service('none'),
  ];
  const counting = withConnections({ dispatcher, clock }, services, cells, new AbortController().signal);
  await clock.advance(2_000);
  const told = (await counting).map(({ guid, connections }) => [guid, connections]);
  expect(told).toEqual([
    ['both', 7],
    ['not-ready', 3],
    ['half', undefined],
    ['older', undefined],
    ['none', 0],
  ]);
  expect(asked).toEqual(['a connections', 'b connections', 'hangs connections']);
});
