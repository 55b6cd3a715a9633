/** Tests commands against a 0.1.0 server, which lacks the newer checks and endpoints. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { buildVolume, volumeCell } from '../../../test/kit/volumes/volume-play.ts';

async function skep(line: string, answers: Readonly<Record<string, object>> = {}) {
  const all: Record<string, object> = {
    '/v1/version': { version: '0.1.0', api: 1, server: 'a' },
    ...answers,
  };
  const server = createServer(({ method, url = '' }, response) => {
    const error = { code: 'ResourceNotFound', message: `there is nothing at ${method} ${url}` };
    response.writeHead(url in all ? 200 : 404).end(JSON.stringify(all[url] ?? { error }));
  });
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const run = runCli(line.split(' '), { server: `http://127.0.0.1:${port}` });
  return { code: await run.code, err: run.err.text };
}

test('suggests an upgrade when the server does not support a command', async () => {
  expect((await skep('volume rename one two')).err).toMatch(/an older Skep version.*skep upgrade/s);
});

test.each([
  ['0.1.0', 'may restore this backup as an empty volume'],
  ['0.2.0', 'Restore started'],
])("restores an adopted volume's backup only on a cell that supports it: %#", async (version, said) => {
  const volume = buildVolume('data', 'a');
  const backup = { id: 'abcd1234', at: volume.createdAt + 1, volume: 'data', bytes: 1, writers: [] };
  const path = '/v1/volumes/default/data';
  const { err } = await skep('volume restore data -d --yes', {
    [path]: { ...volume, users: [], adopted: { name: 'data', cellId: 'a', set: volume.data } },
    [`${path}/backups/list`]: { cell: 'a', rows: [backup], writers: [] },
    [`${path}/restore`]: { jobId: 'j' },
    '/v1/cells/a': { presence: volumeCell('a', { version }) },
  });
  expect(err).toContain(said);
});
