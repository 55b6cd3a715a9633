/** Tests that internal cluster traffic bypasses proxies and trusts only the cluster CA, regardless of host settings. */
import { execFile } from 'node:child_process';
import { createHash, X509Certificate } from 'node:crypto';
import http from 'node:http';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { cellLinkPath, cellProtocolVersion } from '../../../src/api/cells/cell-protocol.ts';
import { fetchCa } from '../../../src/base/node/pinned-ca.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { wsDial } from '../../../src/base/node/ws-socket.ts';
import { memberClient } from '../../../src/store/etcd/member-client.ts';
import { everyAlarm, maintenance } from '../../../src/store/etcd/messages.ts';
import { httpReceiver, privateTls } from '../../kit/alerts/receivers.ts';
import { httpProxy } from '../../kit/http-proxy.ts';
import { skepProgram } from '../../kit/program.ts';
import { startEtcd } from '../../kit/store/etcd.ts';
import { startTlsServer } from '../../kit/tls-server.ts';

const { signal } = new AbortController();

async function cluster() {
  const server = await startTlsServer();
  onTestFinished(() => server.close());
  const { address } = server.listening;
  const ca = server.authorities.cluster.certificate;
  return {
    server,
    address,
    ca,
    link: `wss://${address}${cellLinkPath}?cell=host-b&protocol=${cellProtocolVersion}`,
  };
}

const pinOf = (ca: string) => createHash('sha256').update(new X509Certificate(ca).raw).digest();

test('clients, cells and joins bypass the proxy, even if Node is configured to use one', async () => {
  const [{ server, address, ca, link }, proxy] = [await cluster(), await httpProxy()];
  onTestFinished(http.setGlobalProxyFromEnv(process.env));
  await server.client(await server.holder('ann', ['admin'])).call('listLrps', {}, { signal });
  (await wsDial(link, { signal, tls: await server.holder('host-b', ['cell']) })).close();
  expect(await fetchCa(address, pinOf(ca), signal)).toBe(ca);
  expect(proxy.requests).toEqual([]);
});

test("clients, cells and joins do not trust the host's CAs", async () => {
  const [{ server, address, ca, link }, own] = [await cluster(), await privateTls()];
  const usual = getCACertificates();
  onTestFinished(() => setDefaultCACertificates(usual));
  setDefaultCACertificates([ca]);
  const tls = { current: () => ({ ca: own.ca }) };
  await expect(server.client(tls).call('listLrps', {}, { signal })).rejects.toThrow('cannot verify');
  await expect(wsDial(link, { signal, tls })).rejects.toThrow('cannot verify');
  await expect(fetchCa(address, pinOf(own.ca), signal)).rejects.toThrow('does not belong to the cluster');
});

test('etcd calls bypass the proxy', async () => {
  const etcd = await startEtcd();
  onTestFinished(() => etcd.stop());
  const proxy = await httpProxy();
  const client = memberClient(`http://${etcd.endpoints[0]}`, undefined);
  onTestFinished(() => client.close());
  await client.call(maintenance.alarm, everyAlarm, {
    clock: systemClock,
    signal,
    deadlineMs: 30_000,
    what: 'alarms',
  });
  expect(proxy.requests).toEqual([]);
});

/** Simulates a name with two addresses, where only the first works and takes 700 ms to connect. */
const distance = `
  import dns from 'node:dns';
  dns.lookup = (name, options, done) => setImmediate(() => {
    done(null, ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 })));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 700);
  });`;

test('waits for a high-latency peer whose name has two addresses', async () => {
  const { host, calls } = await httpReceiver((answer) => answer.writeHead(404).end());
  const [node, ...program] = skepProgram;
  const preload = `--import=data:text/javascript,${encodeURIComponent(distance)}`;
  const words = [preload, ...program, 'ps', '--server', `http://${host.replace('127.0.0.1', 'far.test')}`];
  const said = await new Promise((resolve) =>
    execFile(node, words, (_error, _out, stderr) => resolve(stderr)),
  );
  expect(calls, String(said)).not.toEqual([]);
});
