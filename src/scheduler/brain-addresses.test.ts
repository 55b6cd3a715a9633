/** Tests how the brain allocates and frees service addresses. */
import { expect, onTestFinished, test } from 'vitest';
import { buildDesired } from '../../test/kit/builders.ts';
import {
  brainBench,
  events,
  forever,
  ordinary,
  runAll,
  soonMs,
  web,
} from '../../test/kit/scheduler/brain-bench.ts';
import { removeLrp } from '../model/desired-lrp.ts';
import type { ProcessGuid } from '../model/ids.ts';
import { noAddressLeft } from '../model/service.ts';
import { encode } from '../store/core/codec.ts';
import { desiredKey, serviceKey } from '../store/core/keys.ts';

test("allocates an address promptly, and frees it after the removed service's last instance is gone", async () => {
  const b = await brainBench(onTestFinished, { cells: ['a'] });
  await b.lead();
  await b.clock.advance(soonMs);
  const lrp = buildDesired({ ports: [80] });
  await b.put({ desired: [lrp] });
  await b.clock.advance(soonMs);
  const record = b.state.services.get(web);
  expect(record?.value.address).toMatch(/^198\.19\./);
  await runAll(b);
  await b.change(desiredKey(web), encode('desired', removeLrp(lrp, b.clock.now())));
  await b.clock.advance(soonMs);
  expect(ordinary(b.state)?.retire).toBeDefined();
  expect(b.state.services.get(web)).toEqual(record);
  await b.change('/skep/v1/actual/web/0', undefined);
  await b.clock.advance(soonMs);
  expect([b.state.desired.size, b.state.services.size]).toEqual([0, 0]);
});

test('reports address exhaustion once, and allocates an address when one is freed', async () => {
  const b = await brainBench(onTestFinished);
  const instances = Array.from({ length: 32_512 }, (_, i) => `198.19.${(i + 256) >> 8}.${i & 255}`);
  const guid = 'greedy' as ProcessGuid;
  await b.put({ desired: [buildDesired({ guid, instances: 0, service: { nameInstances: true } })] });
  const taken = { v: 1 as const, guid, address: '198.19.1.0', instances };
  await b.change(serviceKey(guid), encode('service', taken));
  await b.put({ desired: [buildDesired({ instances: 0, ports: [80] })] });
  await b.lead();
  await b.clock.advance(120_000);
  expect(events(b.state, 'lrp.changed')).toEqual([`web: ${noAddressLeft}`]);
  expect(b.state.services.has(web)).toBe(false);
  await b.bbs.commit([{ compare: [], puts: [], deletes: [desiredKey(guid)] }], { signal: forever });
  await b.clock.advance(60_000);
  expect([...b.state.services.keys()]).toEqual([web]);
});
