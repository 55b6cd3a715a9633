import { expect, test } from 'vitest';
import type { Status } from '../../api/status/status-shapes.ts';
import type { Cli } from '../session/cli.ts';
import { dropFromContext } from './other-servers.ts';

test('drops a removed server from the context without adding servers that have no address', () => {
  const pem = '-----BEGIN CERTIFICATE-----';
  const context = { v: 1, user: 'u', clusterId: 'c', servers: ['a:1'], ca: pem, certificate: pem, key: pem };
  let text = JSON.stringify(context);
  const contexts = { read: () => text, write: (_: string, next: string) => (text = next) };
  const servers = [{ apiAddress: 'b:1' }, { apiAddress: '' }] as Status['servers'];
  dropFromContext({ context: { name: 'ours' }, io: { contexts } } as unknown as Cli, servers, ['a:1']);
  expect(JSON.parse(text)).toEqual({ ...context, servers: ['b:1'] });
});
