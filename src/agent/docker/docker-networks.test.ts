/** Tests engine-specific behaviour against a fake engine. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { silentLog } from '../../base/log.ts';
import { dockerNetworks } from './docker-networks.ts';

const { signal } = new AbortController();
const network = { name: 'skep-shop', application: 'shop', subnet: '198.19.128.0/24', bridge: 'skep-1' };

/** Returns the network options sent to an engine that reports `info`. */
async function optionsFor(info: object): Promise<unknown> {
  const folder = mkdtempSync(join(tmpdir(), 'skep-engine-'));
  let asked = '';
  const server = createServer((request, response) => {
    if (request.url?.startsWith('/info') === true) return void response.end(JSON.stringify(info));
    request.on('data', (data) => (asked += String(data)));
    request.on('end', () => response.writeHead(201).end('{"Id":"n1"}'));
  });
  server.listen(join(folder, 'engine.sock'));
  onTestFinished(async () => {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
    rmSync(folder, { recursive: true });
  });
  await once(server, 'listening');
  const networks = dockerNetworks({
    dockerHost: `unix://${folder}/engine.sock`,
    clock: virtualClock(),
    log: silentLog,
    owner: () => ({ clusterId: 'c', cellId: 'cell-1' }),
  });
  await networks.createNetwork(network, { signal });
  return (JSON.parse(asked) as { readonly Options: unknown }).Options;
}

const bridge = { 'com.docker.network.bridge.name': 'skep-1' };

test('requests nat-unprotected mode only when Docker uses nftables', async () => {
  expect(await optionsFor({ FirewallBackend: { Driver: 'nftables+firewalld' } })).toEqual({
    ...bridge,
    'com.docker.network.bridge.gateway_mode_ipv4': 'nat-unprotected',
  });
  expect(await optionsFor({ FirewallBackend: { Driver: 'iptables' } })).toEqual(bridge);
  expect(await optionsFor({})).toEqual(bridge);
});
