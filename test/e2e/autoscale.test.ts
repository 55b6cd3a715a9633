/** Tests scale to zero, wake-up and autoscaling of an LRP behind a real HAProxy on one host. */
import { afterAll, expect, test } from 'vitest';
import type { ProcessGuid } from '../../src/model/ids.ts';
import { type NetworkHosts, networkHosts } from '../kit/networking/network-hosts.ts';
import { webServer } from '../kit/networking/web-lrps.ts';
import { whyNoHosts } from '../kit/rig.ts';
import { because } from '../kit/skips.ts';
import { eventually } from '../kit/wait.ts';

const hostTest = test.skipIf(because(await whyNoHosts()));
const guid = 'web' as ProcessGuid;
const limits = { signal: new AbortController().signal, deadlineMs: 20_000 };
let net: NetworkHosts;
afterAll(() => net?.remove());

const skep = (words: string) => net.insist(words.split(' '));
const visit = (everyMs: number) =>
  net.load('client', `http://${net.rig.addressOf('h1')}/`, {
    name: 'shop.test',
    everyMs,
    patienceMs: 40_000,
  });

const has = (count: number) =>
  eventually(`web has ${count} instances`, async () => {
    const { desired, counts } = await net.api().call('getLrp', { params: { guid } }, limits);
    expect([desired.instances, counts.ready, counts.stopping]).toEqual([count, count, 0]);
  });

hostTest('no request fails while an LRP wakes, grows and shrinks', async () => {
  net = await networkHosts({ servers: 1, count: 1 });
  const autoscale = { min: 0, max: 2, requests: 8, downAfterMs: 5_000, sleepAfterMs: 5_000 };
  const body = { guid, ...webServer(80), expose: [{ port: 80 }], autoscale };
  await net.api().call('desireLrp', { body }, limits);
  await skep('route add shop.test web --https off');
  await has(0);
  expect(await skep('why web')).toContain('shop.test starts the service');

  const [few, many] = [await visit(500), await visit(50)];
  try {
    await has(2);
    await many.stop();
    await has(1);
  } finally {
    await Promise.all([few.stop(), many.stop()]);
  }
  for (const load of [few, many]) {
    expect(await load.stop()).toMatchObject({ failed: [], firstAnswerAt: expect.any(Number) });
  }
  expect(await skep('events web')).toMatch(
    /scaled to zero after.*scaled up from zero by a request.*1 → 2.*2 → 1/s,
  );
});
