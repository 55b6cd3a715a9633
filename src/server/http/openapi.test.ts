import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { rawHttp } from '../../../test/kit/raw-http.ts';
import { startTlsServer, type TlsServer } from '../../../test/kit/tls-server.ts';
import { openApiPath } from '../../api/paths.ts';
import type { TlsSource } from '../../base/certificates.ts';

let server: TlsServer;
beforeAll(async () => {
  server = await startTlsServer();
});
afterAll(() => server.close());

async function ask(holder: TlsSource) {
  const connection = await rawHttp(server.listening.address, holder);
  try {
    return await connection.ask(`GET ${openApiPath} HTTP/1.1\r\nhost: skep\r\n\r\n`);
  } finally {
    connection.close();
  }
}

test('serves the reference OpenAPI document to a viewer', async () => {
  const answer = await ask(await server.holder('vera', ['viewer']));
  const file = readFileSync(new URL('../../../docs/reference/openapi.json', import.meta.url), 'utf8');
  expect(answer?.headers.get('content-type')).toBe('application/json; charset=utf-8');
  expect(answer?.body === file).toBe(true);
});

test('rejects a caller without a certificate', async () => {
  const answer = await ask({ current: () => ({ ca: server.authorities.cluster.certificate }) });
  expect(answer?.status).toBe(401);
});
