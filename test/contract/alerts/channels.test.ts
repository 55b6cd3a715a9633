/** Tests what each channel kind sends to real HTTP and SMTP servers. */
import { createHmac } from 'node:crypto';
import { createServer } from 'node:net';
import os from 'node:os';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { messageOf } from '../../../src/base/core/errors.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { nodeSender } from '../../../src/server/alerts/channels/node/node-sender.ts';
import type { AlertTarget } from '../../../src/server/alerts/channels/sender.ts';
import { alertFullOf, anAlert } from '../../kit/alerts/messages.ts';
import { httpReceiver, listening, privateTls, smtpReceiver } from '../../kit/alerts/receivers.ts';
import { freePorts } from '../../kit/ports.ts';
import { virtualClock } from '../../kit/virtual-clock.ts';

const never = new AbortController().signal;
const tls = await privateTls();
const { ca, ...shown } = tls;

/** Returns `sent` or the error message. The clock is frozen, so a busy machine cannot cause a timeout. */
const send = (target: AlertTarget, message = anAlert(), clock = virtualClock()): Promise<string> =>
  nodeSender(clock)
    .send(target, message, never)
    .then(() => 'sent', messageOf);

const hostile = 'a\r\nBcc: x@example.com\r\n\r\n.\r\n=?utf-8?q?=0A?= \u001b[2J\u0000 ü 🙂';

describe('HTTP', () => {
  test('signs webhooks per Standard Webhooks, with the same ID and a new timestamp on retry', async () => {
    const { host, calls } = await httpReceiver();
    const key = Buffer.alloc(32, 7);
    const target = {
      kind: 'webhook',
      url: `http://${host}/in?a=1`,
      signingKey: `whsec_${key.toString('base64')}`,
    } as const;
    for (const now of [1_000_000, 2_000_000]) await send(target, alertFullOf(hostile), virtualClock(now));
    await send(target, anAlert(), virtualClock(3_000_000));
    expect(calls.map(({ headers }) => headers['webhook-timestamp'])).toEqual(['1000', '2000', '3000']);
    const [first, retry, other] = calls.map(({ headers }) => headers['webhook-id']);
    expect([first === retry, first === other]).toEqual([true, false]);
    for (const { headers, body, url } of calls) {
      const signed = [headers['webhook-id'], headers['webhook-timestamp'], body].join('.');
      expect(headers['webhook-signature']).toBe(
        `v1,${createHmac('sha256', key).update(signed).digest('base64')}`,
      );
      expect(headers['webhook-id']).toMatch(/^msg_\w+$/);
      expect([url, JSON.parse(body).type]).toEqual(['/in?a=1', 'alert.firing']);
    }
  });

  test.each([
    ['tk_abc@', 'Bearer tk_abc'],
    [':tk_abc@', 'Bearer tk_abc'],
    ['me:p%23w@', `Basic ${btoa('me:p#w')}`],
    ['', undefined],
  ])('publishes to ntfy behind a proxy with the credentials "%s"', async (login, authorization) => {
    const { host, calls } = await httpReceiver();
    await send({ kind: 'ntfy', url: `http://${login}${host}/ntfy/ops?priority=urgent&tags=prod&email=a` });
    expect(
      calls.map(({ url, headers, body }) => [url, headers.authorization, JSON.parse(body)]),
    ).toMatchObject([
      ['/ntfy/?email=a', authorization, { topic: 'ops', priority: 5, tags: ['rotating_light', 'prod'] }],
    ]);
  });

  test.each([
    ['/services/T1/B1/abc', '/services/T1/B1/abc', 'text mrkdwn unfurl_links unfurl_media blocks'],
    [
      '/api/webhooks/1/abc/slack?thread_id=2',
      '/api/webhooks/1/abc?thread_id=2&wait=true',
      'content allowed_mentions flags',
    ],
    ['/hooks/abc', '/hooks/abc', 'text'],
  ])('uses the matching chat payload format for %s', async (path, called, fields) => {
    const { host, calls } = await httpReceiver();
    await send({ kind: 'slack', url: `http://${host}${path}` });
    expect(calls.map(({ url, body }) => [url, Object.keys(JSON.parse(body)).join(' ')])).toEqual([
      [called, fields],
    ]);
  });

  test('a heartbeat contains no cluster data', async () => {
    const { host, calls } = await httpReceiver();
    await send({ kind: 'heartbeat', url: `http://${host}/push/abc?status=up` });
    expect(calls).toMatchObject([{ method: 'GET', url: '/push/abc?status=up', body: '' }]);
  });

  test("HTTPS requires a trusted CA or the channel's own CA", async () => {
    const { host, calls } = await httpReceiver(undefined, shown);
    const target = { kind: 'webhook', url: `https://${host}/` } as const;
    expect(await send(target)).toContain('add the channel with --ca FILE');
    expect(calls).toEqual([]);
    expect(await send({ ...target, ca })).toBe('sent');
  });

  test.each([
    [200, 'sent'],
    [500, `the endpoint returned status 500: ${'x '.repeat(100).trim()}…`],
  ])('stops reading an endless response with status %i', async (status, outcome) => {
    const { host } = await httpReceiver((response) => response.writeHead(status).write('x '.repeat(1e6)));
    expect(await send({ kind: 'webhook', url: `http://${host}/` })).toBe(outcome);
  });

  test('reports the status and Retry-After even if the error body stalls', async () => {
    const { host } = await httpReceiver((response) =>
      response.writeHead(503, { 'retry-after': '5' }).write('x'),
    );
    const sent = nodeSender(systemClock).send({ kind: 'webhook', url: `http://${host}/` }, anAlert(), never);
    await expect(sent).rejects.toMatchObject({
      message: 'the endpoint returned status 503',
      retryAfterMs: 5_000,
    });
  });

  test('redacts tokens and passwords echoed in a response', async () => {
    const { host } = await httpReceiver((response, { url, headers }) =>
      response.writeHead(403).end(`no ${url?.toUpperCase()} ${headers.authorization} for p#w`),
    );
    expect(await send({ kind: 'webhook', url: `http://me:p%23w@${host}/t0ken?key=s3cret` })).toBe(
      'the endpoint returned status 403: no /(hidden)?(hidden) Basic (hidden) for (hidden)',
    );
  });

  test('explains a closed port and a port without TLS', async () => {
    const [port] = await freePorts(1);
    expect(await send({ kind: 'slack', url: `http://127.0.0.1:${port}/x` })).toBe('connection refused');
    const { host } = await httpReceiver();
    expect(await send({ kind: 'slack', url: `https://${host}/x` })).toContain('check the scheme and port');
  });
});

describe('mail', () => {
  test.each([
    ['host-a', 'alerts.example.com'],
    ['host-a.example.org', 'host-a.example.org'],
  ])('the host %s identifies itself as %s', async (name, greeting) => {
    const hostname = vi.spyOn(os, 'hostname').mockReturnValue(name);
    onTestFinished(() => hostname.mockRestore());
    const greetings: string[] = [];
    const { host } = await smtpReceiver({
      onMailFrom(_address, { hostNameAppearsAs }, done) {
        greetings.push(hostNameAppearsAs);
        done();
      },
    });
    await send({ kind: 'mail', url: `smtp://${host}`, to: ['a@b.test'], from: 'skep@alerts.example.com' });
    expect(greetings).toEqual([greeting]);
  });

  const to = ['ops@example.com', 'boss@example.org'];
  const withLogin = (host: string, scheme = 'smtp') =>
    ({ kind: 'mail', url: `${scheme}://me%40example.com:s3%23cret@${host}` }) as const;

  test.each(['smtp', 'smtps'])('sends over %s with credentials and a private CA', async (scheme) => {
    const { host, mails, logins } = await smtpReceiver({ ...shown, secure: scheme === 'smtps' });
    expect(await send({ ...withLogin(host, scheme), ca })).toBe('sent');
    expect(logins).toEqual(['me@example.com:s3#cret']);
    expect(mails).toMatchObject([
      {
        wasEncrypted: true,
        recipients: ['me@example.com'],
        from: { name: 'Skep', address: 'me@example.com' },
        subject: '[Skep] Error: shop-web is down',
        text: expect.stringContaining('skep why shop-web'),
      },
    ]);
  });

  test('never sends the password without STARTTLS, or with an untrusted CA or a mismatched hostname', async () => {
    const plain = await smtpReceiver({ disabledCommands: ['STARTTLS'] });
    expect(await send(withLogin(plain.host))).toContain('rejected STARTTLS');
    const unknown = await smtpReceiver(shown);
    expect(await send(withLogin(unknown.host))).toContain('--ca FILE');
    const { ca: otherCa, ...misnamed } = await privateTls('127.0.0.2');
    const other = await smtpReceiver(misnamed);
    expect(await send({ ...withLogin(other.host), ca: otherCa })).toContain('does not match');
    expect([plain, unknown, other].flatMap(({ logins, mails }) => [...logins, ...mails])).toEqual([]);
  });

  test('accepts any certificate from an unauthenticated relay, unless the channel has a CA', async () => {
    const { host, mails } = await smtpReceiver(shown);
    const target = { kind: 'mail', url: `smtp://${host}`, to } as const;
    expect(await send(target)).toBe('sent');
    expect(await send({ ...target, ca: (await privateTls()).ca })).not.toBe('sent');
    expect(mails).toMatchObject([
      { wasEncrypted: true, recipients: to, from: { address: 'skep@example.com' } },
    ]);
  });

  test('redacts the password in an authentication error', async () => {
    const { host } = await smtpReceiver({
      ...shown,
      onAuth: ({ password }, _session, done) => done(new Error(`wrong: ${password} ${btoa(password ?? '')}`)),
    });
    expect(await send({ ...withLogin(host), ca })).toBe(
      'the mail server rejected the credentials: 535 wrong: (hidden) (hidden)',
    );
  });

  test('one rejected recipient fails a test message, but not an alert that others received', async () => {
    const { host } = await smtpReceiver({
      ...shown,
      onRcptTo: ({ address }, _session, done) => done(address === to[0] ? null : new Error('unknown user')),
    });
    const target = { kind: 'mail', url: `smtp://${host}`, to } as const;
    expect(await send(target, anAlert({ state: 'test' }))).toMatch(
      /rejected 1 of 2 recipients, starting with --to address number \d$/,
    );
    expect(await send(target)).toBe('sent');
    expect(await send({ ...target, to: to.slice(1) })).toContain(
      'rejected the recipients (--to): 550 unknown user',
    );
  });

  test('user text cannot inject headers or recipients, or end the message', async () => {
    const { host, mails } = await smtpReceiver(shown);
    const target = { kind: 'mail', url: `smtp://${host}`, to } as const;
    for (const message of [anAlert(), alertFullOf(hostile)]) await send(target, message);
    const [calm, wild] = mails;
    expect(wild?.headers.map(({ key }) => key)).toEqual(calm?.headers.map(({ key }) => key));
    expect([mails.length, wild?.recipients, wild?.html]).toEqual([2, to, undefined]);
    expect(wild?.subject).toBe('[Skep] Error: a Bcc: x@example.com  . = ?utf-8?q?=0A?=   ü 🙂');
    expect(wild?.text).toMatch(/UTC\n$/);
  });

  test('stops reading an endless SMTP greeting', async () => {
    const { host } = await listening(createServer((socket) => socket.write('220-x\r\n'.repeat(50_000))));
    expect(await send({ kind: 'mail', url: `smtp://${host}`, to })).toMatch(/exceeds|too (long|large)/i);
  });
});
