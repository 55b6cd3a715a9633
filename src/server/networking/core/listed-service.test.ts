import { expect, test } from 'vitest';
import { buildActual, buildDesired } from '../../../../test/kit/builders.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { listedHead, listedInstance } from './listed-service.ts';

const service = { v: 1, guid: 'Web' as ProcessGuid, address: '198.19.1.1' } as const;
const netInfo = {
  address: '10.0.0.1',
  instanceAddress: '198.19.128.2',
  ports: [{ containerPort: 80, hostPort: 20_001 }],
  exposed: [{ containerPort: 53, hostPort: 30_001, protocol: 'udp' as const }],
};
const running = { state: 'RUNNING', cellId: 'cell-1', routable: true, netInfo } as const;

test("a service uses its LRP's name unless it has its own", () => {
  const plain = buildDesired({ guid: 'Web', domain: 'shop' });
  expect(listedHead(plain, service)).toEqual({
    guid: 'Web',
    application: 'shop',
    address: '198.19.1.1',
    names: ['web'],
  });
  const publish = [{ hostPort: 8080, containerPort: 80, protocol: 'tcp' as const }];
  const named = buildDesired({ guid: 'Web', service: { name: 'db', aliases: ['sql'], publish } });
  expect(listedHead(named, service)).toMatchObject({ names: ['db', 'sql'], named: true, publish });
  const removed = listedHead({ ...named, removedAt: 5 }, service);
  expect([removed.names, removed.publish]).toEqual([[], undefined]);
});

test("lists mapped and exposed ports, and the instance's address", () => {
  const instances = ['198.19.1.2', '198.19.1.3'];
  expect(listedInstance(buildActual({ ...running, index: 1 }), { ...service, instances })).toEqual({
    index: 1,
    instanceGuid: 'i-web-1-cell-1',
    cell: 'cell-1',
    ready: true,
    address: '198.19.1.3',
    ports: [
      { containerPort: 80, hostPort: 20_001, protocol: 'tcp' },
      { containerPort: 53, hostPort: 30_001, protocol: 'udp' },
    ],
  });
});

test.each([
  ['runs', {}, true],
  ['is suspect, because its host may still serve', { presence: 'SUSPECT' }, true],
  ['is evacuating', { presence: 'EVACUATING' }, true],
  ['fails its check', { routable: false }, false],
  ['is draining connections', { turnedAwayAt: 5 }, false],
  ['must stop', { retire: { reason: 'scaled', since: 5 } }, false],
  ['starts', { state: 'CLAIMED' }, undefined],
  ['has crashed', { state: 'CRASHED' }, undefined],
] as const)('lists the readiness of an instance that %s', (_, change, ready) => {
  expect(listedInstance(buildActual({ ...running, ...change }), service)?.ready).toBe(ready);
});
