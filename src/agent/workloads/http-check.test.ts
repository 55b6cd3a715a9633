import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { parseCheck } from '../../cli/workloads/check-flag.ts';
import { checkSchema } from '../../model/check.ts';
import { type NetworkCheck, networkProber } from './prober.ts';

test.each([
  ['http,status=200-399', false],
  ['http,host=shop.test', false],
  ['http,host=shop.test,status=200-399', true],
  ['http,status=204,status=400', true],
])('the check %s against a redirecting virtual host returns ok=%s', async (options, ok) => {
  const server = createServer(({ headers }, response) =>
    response.writeHead(headers.host === 'shop.test' ? 302 : 400).end(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());

  const check = checkSchema.parse(
    parseCheck('--check', `${options}:${(server.address() as AddressInfo).port}`),
  );
  const { signal } = new AbortController();
  expect(await networkProber().probe(check as NetworkCheck, '127.0.0.1', { signal })).toMatchObject({ ok });
});

test.each(['http,status=399-200:80', 'http,status=ok:80', 'http,host=a b:80', 'tcp,host=a:80'])(
  'rejects the invalid check %s',
  (text) => {
    expect(() => checkSchema.parse(parseCheck('--check', text))).toThrow(/status|host/);
  },
);
