/** Tests certificate trust and proxy use for every outbound client, against real TLS servers and a real proxy. */
import dns from 'node:dns';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, test, vi } from 'vitest';
import { imageNews } from '../../../src/agent/docker/registry-watch.ts';
import { resticRepositories } from '../../../src/agent/host/restic.ts';
import { secretDirectory } from '../../../src/agent/host/secret-directory.ts';
import { ownLine } from '../../../src/agent/log-sinks/sender.ts';
import { openSender, testTarget } from '../../../src/agent/log-sinks/senders.ts';
import { messageOf } from '../../../src/base/core/errors.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { readBody, sendRequest } from '../../../src/base/outgoing/http.ts';
import { nodeSender } from '../../../src/server/alerts/channels/node/node-sender.ts';
import { askRenewalWindow } from '../../../src/server/routes/acme/renewal-info.ts';
import { anAlert } from '../../kit/alerts/messages.ts';
import { httpReceiver, privateTls, smtpReceiver } from '../../kit/alerts/receivers.ts';
import { httpProxy, useProxy } from '../../kit/http-proxy.ts';
import { syslogReceiver } from '../../kit/log-sinks/syslog-receiver.ts';
import { freePorts } from '../../kit/ports.ts';

const { signal } = new AbortController();
const newTls = () => privateTls('127.0.0.1', ['peer.test']);
const [ofHost, ofFlag] = [await newTls(), await newTls()];

// Node reads the host's CAs only once per process.
const folder = mkdtempSync('/dev/shm/skep-outgoing-');
writeFileSync(join(folder, 'ca.pem'), ofHost.ca);
process.env['SSL_CERT_FILE'] = join(folder, 'ca.pem');
afterAll(() => rmSync(folder, { recursive: true }));

beforeEach(() => {
  useProxy('');
  const { lookup: real } = dns;
  const toLoopback = (_name: string, options: object, done: never) => real('127.0.0.1', options, done);
  const lookup = vi.spyOn(dns, 'lookup').mockImplementation(toLoopback as never);
  return () => lookup.mockRestore();
});

type Tls = Pick<typeof ofHost, 'key' | 'cert'>;
/** Resolves with the error message, or undefined on success. */
type Call = (host: string, ca?: string) => Promise<string | undefined>;

const named = ({ host }: { readonly host: string }, name = 'peer.test'): string =>
  host.replace('127.0.0.1', name);
const failureOf = (work: Promise<unknown>) => work.then(() => undefined, messageOf);
const sink = async (url: string, ca?: string) =>
  (await testTarget({ target: { url, ca }, text: 'hello' }, { cellId: 'a', clock }, signal)).failure;
const webhook = (url: string, ca?: string) =>
  failureOf(nodeSender(clock).send({ kind: 'webhook', url, ca }, anAlert(), signal));

const web = ({ key, cert }: Tls) =>
  httpReceiver(
    (answer) => answer.writeHead(200, { 'docker-content-digest': `sha256:${'a'.repeat(64)}` }).end('{}'),
    {
      key,
      cert,
    },
  );

const overHttps: Record<string, Call> = {
  'an alert': (host, ca) => webhook(`https://${host}/hook`, ca),
  Loki: (host, ca) => sink(`https://${host}`, ca),
  ACME: (host, ca) => failureOf(askRenewalWindow({ directory: `https://${host}/dir`, ca }, 'id', 0, signal)),
  'a registry': async (host, ca) => {
    const question = { image: `${host}/db`, sources: [{ host, ca }], wantsMajor: false };
    return (await imageNews({ clock, log: silentLog }, question, signal)).failure;
  },
};
const mail: Call = (host, ca) =>
  failureOf(
    nodeSender(clock).send({ kind: 'mail', url: `smtps://${host}`, to: ['a@b.test'], ca }, anAlert(), signal),
  );
const syslog: Call = (host, ca) => sink(`syslog-tls://${host}`, ca);
const smtps = ({ key, cert }: Tls) => smtpReceiver({ key, cert, secure: true });
const syslogTls = ({ key, cert }: Tls) => syslogReceiver({ key, cert });
const untrusted = /known CA|unable to get local issuer/;

test.each([
  ...Object.entries(overHttps).map(([name, call]) => ({ name, call, serve: web })),
  { name: 'mail', call: mail, serve: smtps },
  { name: 'syslog', call: syslog, serve: syslogTls },
])("$name trusts the host's CAs and --ca, and verifies the hostname", async ({ name, call, serve }) => {
  const [byHost, byFlag] = [await serve(ofHost), await serve(ofFlag)];
  expect(await call(named(byHost))).toBeUndefined();
  expect(await call(named(byFlag), ofFlag.ca)).toBeUndefined();
  expect(await call(named(byFlag))).toMatch(untrusted);
  expect(await call(named(byHost, 'other.test'))).toMatch(/does not match/);
  const isOnlyCa = name === 'Loki' || name === 'syslog';
  expect(await call(named(byHost), ofFlag.ca)).toEqual(
    isOnlyCa ? expect.stringMatching(untrusted) : undefined,
  );
});

test.each(Object.entries(overHttps))(
  '%s uses the proxy unless NO_PROXY matches the peer',
  async (_, call) => {
    const [proxy, peer] = [await httpProxy(), await web(ofFlag)];
    expect(await call(named(peer), ofFlag.ca)).toBeUndefined();
    expect(proxy.requests).toEqual([`CONNECT ${named(peer)}`]);
    expect(JSON.stringify(peer.calls)).not.toContain('proxy-authorization');
    expect(await call(named(peer))).toMatch(untrusted);
    expect(await call(named(peer, 'other.test'), ofFlag.ca)).toMatch(/does not match/);
    proxy.requests.length = 0;
    useProxy(proxy.host, 'test');
    expect([await call(named(peer), ofFlag.ca), await call(peer.host, ofFlag.ca)]).toEqual([
      undefined,
      undefined,
    ]);
    expect(proxy.requests).toEqual([]);
  },
);

test.each(Object.entries(overHttps))(
  '%s reports proxy errors without the proxy password',
  async (_, call) => {
    const { host } = await httpProxy();
    expect(await call('forbidden.test')).toContain(
      `the proxy ${host} refused the connection with status 403`,
    );
    useProxy(`http://ann:WRONG@${host}`);
    expect(await call('peer.test')).toMatch(/^(?!.*WRONG).*the proxy \S+ requires valid credentials/);
    useProxy(`127.0.0.1:${await freePorts(1)}`);
    expect(await call('peer.test')).toMatch(/the proxy \S+ is not responding \(ECONNREFUSED\)/);
  },
);

test('mail and syslog connect directly', async () => {
  const proxy = await httpProxy();
  expect(await mail(named(await smtps(ofHost)))).toBeUndefined();
  expect(await syslog(named(await syslogTls(ofHost)))).toBeUndefined();
  expect(proxy.requests).toEqual([]);
});

test('restic uses the proxy for an S3 target', async () => {
  const proxy = await httpProxy();
  const keyDirectory = secretDirectory({ socket: join(folder, 'skep.sock'), dataDir: folder });
  const repositories = resticRepositories({
    backupFolders: [],
    cacheFolder: folder,
    keyDirectory,
    clock,
    rng: seededRng(1),
  });
  const keys = { password: 'p', s3: { keyId: 'id', secret: 'secret' } };
  const stop = new AbortController();
  const reading = failureOf(
    repositories.open({ target: 's3:forbidden.test/bucket', keys }, stop.signal, (open) => open.snapshots()),
  );
  await expect.poll(() => proxy.requests).toContain('CONNECT forbidden.test:443');
  stop.abort();
  await reading;
});

test('plain HTTP uses HTTP_PROXY', async () => {
  const [proxy, peer] = [await httpProxy(), await httpReceiver()];
  const url = `http://${named(peer)}/hook`;
  expect(await webhook(url)).toBeUndefined();
  expect([proxy.requests, peer.calls.length]).toEqual([[`POST ${url}`], 1]);
  useProxy(proxy.host);
  expect(await webhook(url)).toContain('requires valid credentials');
});

test('a log sink reuses its proxy tunnel until it is closed', async () => {
  const [proxy, peer] = [await httpProxy(), await web(ofHost)];
  const sender = openSender({ url: `https://${named(peer)}` }, 'a', clock);
  for (const text of ['a', 'b', 'c']) await sender.send([ownLine(1, text)], signal);
  expect([proxy.requests.length, peer.calls.length]).toEqual([1, 3]);
  sender.close();
  await expect.poll(() => proxy.sockets.size).toBe(0);
});

test('a timeout closes the connection to an unresponsive proxy', async () => {
  const proxy = await httpProxy();
  const deadline = new AbortController();
  const failure = failureOf(sendRequest(new URL('https://silent.test'), { signal: deadline.signal }, {}));
  await expect.poll(() => proxy.requests).toHaveLength(1);
  deadline.abort(new Error('too late'));
  expect(await failure).toBe('too late');
  await expect.poll(() => proxy.sockets.size).toBe(0);
});

test('truncates an endless response and closes its connection', async () => {
  const { host, sockets } = await httpReceiver((answer) => answer.write('x'.repeat(5_000)));
  const answer = await sendRequest(new URL(`http://${host}`), { signal }, {});
  expect(await readBody(answer, 100)).toEqual({ text: 'x'.repeat(100), isCut: true });
  await expect.poll(() => sockets.size).toBe(0);
});
