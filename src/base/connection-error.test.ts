import { expect, test } from 'vitest';
import { connectionError } from './connection-error.ts';

test('suggests creating a cluster only for the default local address', () => {
  const refused = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
  expect(connectionError(refused, '127.0.0.1:7400').hint).toMatch(/skep host add.*systemctl start skep/);
  expect(connectionError(refused, '10.0.0.1:7400').hint).toMatch(/^start the agent/);
});
