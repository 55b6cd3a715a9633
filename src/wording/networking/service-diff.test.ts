import { expect, test } from 'vitest';
import type { ServiceSettings } from '../../model/service.ts';
import { differenceText } from '../updates/definition-diff.ts';
import { serviceDifferences } from './service-diff.ts';

const tcp = { hostPort: 8080, containerPort: 80, protocol: 'tcp' } as const;

test.each<[ServiceSettings | undefined, ServiceSettings | undefined, string[]]>([
  [undefined, {}, []],
  [{ name: 'db' }, undefined, ['service name db → default']],
  [{}, { aliases: ['a', 'b'], nameInstances: true }, ['aliases none → a, b', 'names of instances no → yes']],
  [
    { publish: [tcp] },
    {
      publish: [
        { ...tcp, allowFrom: ['10.0.0.0/8', '192.168.1.7'] },
        { hostPort: 53, containerPort: 53, protocol: 'udp', hostOnly: true },
      ],
    },
    ['published ports 8080:80 → 8080:80 from 10.0.0.0/8 and 192.168.1.7, 127.0.0.1:53:53/udp'],
  ],
  [
    { egress: [] },
    {
      mayReach: ['mail'],
      egress: [
        {
          protocol: 'tcp',
          destinations: ['10.0.0.0/8'],
          ports: [
            { from: 443, to: 443 },
            { from: 1, to: 9 },
          ],
        },
        { protocol: 'all', destinations: ['10.1.0.0/16', '10.2.0.0/16'] },
      ],
    },
    ['may reach none → mail', 'egress none → tcp:10.0.0.0/8:443,1-9, all:10.1.0.0/16,10.2.0.0/16'],
  ],
])('describes the change from %j to %j', (before, after, texts) => {
  expect(serviceDifferences(before, after).map(differenceText)).toEqual(texts);
});
