import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog as log } from '../../base/log.ts';
import { systemClock as clock } from '../../base/node/system-clock.ts';
import { engineUsage } from './engine-usage.ts';

const lists = {
  Images: [{ Size: 60 }, { Size: 70 }],
  Containers: [{ Id: 'a', SizeRw: 300 }],
  Volumes: [{ Name: 'data', Mountpoint: '/data', UsageData: { Size: 5 } }],
  BuildCache: [
    { Size: 20, Shared: false },
    { Size: 60, Shared: true },
  ],
};

/** Since Docker 29, the lists are only included on request. */
function usageOf(TotalSize: number, isVerbose: boolean) {
  const items = (Items: object[]) => (isVerbose ? { Items } : {});
  return {
    ImageUsage: { TotalSize, ...items(lists.Images) },
    ContainerUsage: items(lists.Containers),
    VolumeUsage: items(lists.Volumes),
    BuildCacheUsage: items(lists.BuildCache),
  };
}

test.each([
  ['20.10.24', 'overlay2', 100],
  ['28.5.2+dfsg1', 'io.containerd.snapshotter.v1', 420],
  ['29.5.3', 'io.containerd.snapshotter.v1', 420],
  ['29.6.0', 'io.containerd.snapshotter.v1', 100],
])('Docker %s with %s counts each byte once', async (ServerVersion, driver, total) => {
  const server = createServer(({ url = '' }, response) => {
    const info = { ServerVersion, DriverStatus: [['driver-type', driver]] };
    const df =
      ServerVersion < '29' ? { ...lists, LayersSize: total } : usageOf(total, /verbose=1(&|$)/.test(url));
    response.end(JSON.stringify(url.startsWith('/info') ? info : df));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');

  const dockerHost = `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const usage = engineUsage({ dockerHost, clock, log }, () => undefined, new AbortController().signal);
  const sizes = (await usage.consumers(60_000)).map(({ name, bytes }) => `${name}: ${bytes}`);
  expect(sizes).toEqual(['2 images: 100', 'Docker build cache: 20', 'a: 300', 'Docker volume data: 5']);
});
