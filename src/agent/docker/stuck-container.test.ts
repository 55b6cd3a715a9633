/** Docker does not respond to requests about a container whose start hangs. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { silentLog as log } from '../../base/log.ts';
import type { CellId } from '../../model/ids.ts';
import { CellVolumes } from '../volumes/cell-volumes.ts';
import { labelsOf } from './container-view.ts';
import { dockerRuntime } from './docker-runtime.ts';

test('a stuck container does not block listing the containers that mount a volume', async () => {
  const owner = { clusterId: 'c', cellId: 'cell' as CellId, address: '127.0.0.1' };
  const Labels = labelsOf({ ...owner, kind: 'lrp', guid: 'web', index: 0, instanceGuid: 'i' });
  let requests = 0;
  const server = createServer((request, response) => {
    requests += 1;
    if (request.url?.startsWith('/containers/json'))
      response.end(JSON.stringify([{ Id: 'stuck', State: 'created', Labels }]));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const clock = virtualClock();
  const dockerHost = `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const runtime = dockerRuntime({ dockerHost, clock, log });
  const { signal } = new AbortController();
  const volumes = new CellVolumes({ runtime, owner: () => owner, clock, log, signal });
  expect(await volumes.mounting('v-1', signal)).toEqual([]);
  expect(requests).toBe(1);
});
