import { expect, test } from 'vitest';
import { rebootOrder } from './reboot-plan.ts';

const roles = { servers: ['s1', 's2', 's3'], leader: 's1', own: undefined, begun: undefined };

test.each([
  [{}, 'c2 c10 s2 s3 s1'],
  [{ own: 's2' }, 'c2 c10 s3 s1 s2'],
  [{ begun: 's1' }, 's1 c2 c10 s2 s3'],
])('orders reboots with %j', (change, order) => {
  expect(rebootOrder(['s1', 'c10', 's3', 's2', 'c2', 'c2'], { ...roles, ...change }).join(' ')).toBe(order);
});
