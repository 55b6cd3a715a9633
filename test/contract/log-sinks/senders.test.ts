/** Tests log sink senders against loopback servers, including misbehaving ones. */
import type { ServerResponse } from 'node:http';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { SinkLine } from '../../../src/agent/log-sinks/sender.ts';
import { openSender, testTarget } from '../../../src/agent/log-sinks/senders.ts';
import { gapOf } from '../../../src/agent/logs/core/log-entry.ts';
import type { SinkTarget } from '../../../src/api/log-sinks/sink-protocol.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { messageOf } from '../../../src/base/core/errors.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { type HttpCall, httpReceiver, listening, privateTls } from '../../kit/alerts/receivers.ts';
import { syslogReceiver, textIn } from '../../kit/log-sinks/syslog-receiver.ts';
import { logLine, logSource } from '../../kit/logs/fake-log-store.ts';
import { virtualClock } from '../../kit/virtual-clock.ts';
import { until } from '../../kit/wait.ts';

const { signal } = new AbortController();
const at = Date.parse('2026-03-04T03:12:00.123Z');
const source = logSource({ application: 'shop', index: 2 });
const linesOf = (...texts: string[]): SinkLine[] =>
  texts.map((text, position) => ({ source, entry: logLine(at, text), position }));
const hostile = '12 <11>1 - fake - - - - "}]\\ \u001b[2J\r\0 é😀';
const huge = 'é😀abc'.repeat(333_334);

function sender(target: SinkTarget, clock: Clock = systemClock) {
  const opened = openSender(target, 'host-a', clock);
  onTestFinished(() => opened.close());
  return opened;
}

async function deliver(target: SinkTarget, lines: readonly SinkLine[], clock?: Clock) {
  const opened = sender(target, clock);
  const refusal = await opened.send(lines, signal);
  await opened.confirm(signal);
  return refusal;
}

/** Waits for `isWaiting`, then advances the clock and returns the delivery error. */
async function failureLater(
  target: SinkTarget,
  lines: SinkLine[],
  isWaiting: () => boolean,
): Promise<unknown> {
  const clock = virtualClock();
  let failure: unknown;
  void deliver(target, lines, clock).then(
    () => (failure = 'none'),
    (error: unknown) => (failure = messageOf(error)),
  );
  await until(isWaiting);
  await new Promise((resolve) => setTimeout(resolve, 50));
  await clock.advanceUntil(() => failure !== undefined, 120_000);
  return failure;
}

test('sends RFC 5424 messages to syslog and prevents message injection', async () => {
  const { host, messages } = await syslogReceiver();
  await deliver({ url: `syslog://${host}` }, [
    ...linesOf('hello\r', hostile, ''),
    { source: { ...source, sidecar: 'proxy' }, entry: logLine(at, 'oh', 'stderr'), position: 0 },
    {
      source: { ...source, kind: 'task', guid: 't'.repeat(60) },
      entry: gapOf('rotated', 0, at),
      position: 0,
    },
  ]);
  const head = '1 2026-03-04T03:12:00.123Z host-a';
  expect(messages).toEqual([
    `<14>${head} web shop/2 stdout - hello`,
    `<14>${head} web shop/2 stdout - 12 <11>1 - fake - - - - "}]\\ #033[2J#015#000 é😀`,
    `<14>${head} web shop/2 stdout - `,
    `<11>${head} web shop/2/proxy stderr - oh`,
    expect.stringMatching(
      /^<12>1 \S+ host-a t{48} shop\/task skep - lines may be missing here: .*since 1970/,
    ),
  ]);
});

test("splits a 3 MB line into messages within rsyslog's size limit", async () => {
  const { host, messages } = await syslogReceiver();
  await deliver({ url: `syslog://${host}` }, linesOf(huge));
  expect(messages.map(textIn).join('') === huge).toBe(true);
  expect(Math.max(...messages.map((one) => Buffer.byteLength(one)))).toBeLessThan(8_096);
  expect(messages.slice(-2).map((one) => one.split(' ')[5])).toEqual(['stdout+', 'stdout']);
});

test('TLS requires a trusted CA and a matching name, and a wrong scheme fails', async () => {
  const [{ ca, ...own }, other] = [await privateTls(), await privateTls('127.0.0.9')];
  const [good, wrongName, plain] = [
    await syslogReceiver(own),
    await syslogReceiver(other),
    await httpReceiver(),
  ];
  const failure = (target: SinkTarget) => deliver(target, linesOf('a')).then(() => 'none', messageOf);
  expect(await failure({ url: `syslog-tls://${good.host}` })).toMatch(/add the sink with --ca FILE/);
  expect(await failure({ url: `syslog-tls://${wrongName.host}`, ca: other.ca })).toMatch(/does not match/);
  expect(await failure({ url: `syslog-tls://${plain.host}`, ca })).toMatch(/does not use TLS/);
  expect(await failure({ url: `syslog://${good.host}` })).toMatch(/^the receiver (closed|sent a response)/);
  expect(await failure({ url: `syslog://${plain.host}` })).toMatch(/^the receiver sent a response/);
  expect(await failure({ url: `syslog-tls://${good.host}`, ca })).toBe('none');
  expect([good.messages.map(textIn), wrongName.messages]).toEqual([['a'], []]);
});

test.each([
  ['30 s', 'a', 4_000, 8],
  ['a pause', 'a', 5_000, 1],
  ['1 MB', 'a'.repeat(400_000), 0, 3],
])('a syslog confirmation is due after %s', async (_what, text, pauseMs, sends) => {
  let now = 0;
  const { host } = await syslogReceiver();
  const opened = sender({ url: `syslog://${host}` }, { ...systemClock, monotonic: () => now });
  let count = 0;
  do {
    await opened.send(linesOf(text), signal);
    now += pauseMs;
  } while (++count < 20 && !opened.isConfirmDue);
  expect(count).toBe(sends);
});

test('does not confirm delivery if the syslog server closes first, even after a successful write', async () => {
  const { host, sockets, messages } = await syslogReceiver();
  const clock = { ...systemClock, monotonic: () => 0 };
  const opened = sender({ url: `syslog://${host}` }, clock);
  await opened.send(linesOf('a'), signal);
  await until(() => messages.length === 1);
  expect(opened.isConfirmDue).toBe(false);
  for (const socket of sockets) socket.end();
  await until(() => opened.isConfirmDue);
  await expect(opened.confirm(signal)).rejects.toThrow('closed the connection before acknowledging');
});

test.each([
  ['syslog', 'a line', ['a'], 'the receiver did not read the lines within 60 s'],
  [
    'syslog',
    'more than the buffers hold',
    [huge, huge, huge],
    'the receiver did not read the lines within 60 s',
  ],
  ['syslog-tls', 'a line', ['a'], 'no response within 10 s'],
  ['http', 'a line', ['a'], 'no response within 30 s'],
])('times out if a %s receiver never reads (sending %s)', async (scheme, _what, texts, reason) => {
  const { host, sockets } = await listening(createServer({ pauseOnConnect: true }));
  expect(await failureLater({ url: `${scheme}://${host}` }, linesOf(...texts), () => sockets.size > 0)).toBe(
    reason,
  );
});

interface Push {
  readonly streams: { stream: object; values: [string, string][] }[];
}
const pushIn = ({ body }: HttpCall): Push => JSON.parse(body) as Push;
const textsIn = (call: HttpCall): string[] =>
  pushIn(call).streams.flatMap(({ values }) => values.map(([, text]) => text));
const accept = (response: ServerResponse) => response.writeHead(204).end();

test('sends credentials, tenant and labels to Loki over TLS, with distinct timestamps for identical lines', async () => {
  const { ca, ...own } = await privateTls();
  const { host, calls } = await httpReceiver(accept, own);
  const lines = [
    ...linesOf('same', 'same', hostile, '\ud83d'),
    { source, entry: logLine(at, 'oh', 'stderr'), position: 4 },
  ];
  await deliver({ url: `https://ann:p%40ss@${host}/logs`, tenant: 'team-a', ca }, lines);
  expect(calls).toMatchObject([
    {
      url: '/logs/loki/api/v1/push',
      headers: { authorization: `Basic ${btoa('ann:p@ss')}`, 'x-scope-orgid': 'team-a' },
    },
  ]);
  const labels = { application: 'shop', service: 'web', index: '2', host: 'host-a', container: 'instance-1' };
  const values = ['same', 'same', hostile, '\ufffd'].map((text, place) => [
    `${at}${String(place * 32).padStart(6, '0')}`,
    text,
  ]);
  expect(calls.flatMap((call) => pushIn(call).streams)).toEqual([
    { stream: { ...labels, stream: 'stdout' }, values },
    { stream: { ...labels, stream: 'stderr' }, values: [[`${at}000128`, 'oh']] },
  ]);
});

test("splits a 3 MB line into parts within Loki's size limit", async () => {
  const { host, calls } = await httpReceiver(accept);
  await deliver({ url: `http://${host}` }, linesOf(huge));
  const values = calls.flatMap((call) => pushIn(call).streams).flatMap((one) => one.values);
  expect(values.map(([, text]) => text).join('') === huge).toBe(true);
  expect(Math.max(...values.map(([, text]) => Buffer.byteLength(text)))).toBeLessThan(256_000);
  expect(new Set(values.map(([time]) => time)).size).toBe(values.length);
});

test.each([
  ["entry ignored, reason: 'entry too far behind',\nuser 'x', total ignored: 2 out of 4 for stream: {}", 2],
  ["2 errors like: entry for stream '{}' has timestamp too old; 1 errors like: max entry size exceeded", 3],
  ["entry for stream '{}' has timestamp too new", 1],
])('counts the lines that Loki rejects with %j and does not resend them', async (text, count) => {
  const { host, calls } = await httpReceiver((response) => response.writeHead(400).end(text));
  expect(await deliver({ url: `http://${host}` }, linesOf('a', 'b', 'c', 'd'))).toMatchObject({ count });
  expect(calls).toHaveLength(1);
});

test('shortens the labels in a Loki error so the reason stays visible', async () => {
  const labels = `{application="nextcloud", container="nextcloud_web-0-${'0a1b-'.repeat(9)}", host="host-a", index="0", service="nextcloud_web", service_name="nextcloud_web", stream="stdout"}`;
  const text = `entry for stream '${labels}' has timestamp too old: 2026-03-04T03:12:00Z`;
  const { host } = await httpReceiver((response) => response.writeHead(400).end(text));
  expect((await deliver({ url: `http://${host}` }, linesOf('a')))?.reason).toContain(
    `'{service="nextcloud_web"}' has timestamp too old`,
  );
});

test.each([400, 413])('drops only the offending line when a batch fails with %i', async (status) => {
  const kept: string[] = [];
  const { host } = await httpReceiver((response, call) => {
    if (textsIn(call).includes('bad')) return response.writeHead(status).end('no');
    kept.push(...textsIn(call));
    return accept(response);
  });
  expect(await deliver({ url: `http://${host}` }, linesOf('a', 'b', 'bad', 'c', 'd'))).toEqual({
    count: 1,
    reason: 'no',
  });
  expect(kept).toEqual([expect.stringContaining('smaller batches'), 'a', 'b', 'c', 'd']);
});

test.each<[number, Record<string, string>, string, object]>([
  [400, {}, 'no org id', { message: 'the endpoint returned status 400: no org id' }],
  [401, {}, 'hunter2 of team-a', { message: 'the endpoint returned status 401: (hidden) of (hidden)' }],
  [429, { 'retry-after': '7' }, 'total ignored: 1', { retryAfterMs: 7_000 }],
  [260, {}, 'blocked', { message: expect.stringContaining('status 260') }],
  [200, { 'content-type': 'text/html' }, '<p>', { message: expect.stringContaining('a web page') }],
  [503, {}, 'x'.repeat(3_000_000), { message: expect.stringMatching(/^.{0,260}$/) }],
])('treats status %i as a failure of the whole send', async (status, headers, text, error) => {
  const { host } = await httpReceiver((response) => response.writeHead(status, headers).end(text));
  const target = { url: `http://ann:hunter2@${host}`, tenant: 'team-a' };
  await expect(deliver(target, linesOf('a', 'b'))).rejects.toMatchObject(error);
});

test('a redirect is not followed', async () => {
  const other = await httpReceiver(accept);
  const { host } = await httpReceiver((response) =>
    response.writeHead(307, { location: `http://${other.host}/` }).end(),
  );
  const cell = { cellId: 'host-a', clock: systemClock };
  const { failure } = await testTarget({ target: { url: `http://${host}` }, text: 'a' }, cell, signal);
  expect([failure, other.calls]).toEqual([expect.stringContaining('redirect (status 307)'), []]);
});

test('times out on an endless response and closes the connection', async () => {
  const { host, calls, sockets } = await httpReceiver((response) => response.writeHead(500).write('slow'));
  expect(await failureLater({ url: `http://${host}` }, linesOf('a'), () => calls.length > 0)).toBe(
    'no response within 30 s',
  );
  await until(() => sockets.size === 0);
});
