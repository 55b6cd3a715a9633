/** Tests `skep alert` against a server that sends real messages, and the alert check in `skep doctor`. */
import { createHmac, X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { httpReceiver, privateTls, smtpReceiver } from '../../../test/kit/alerts/receivers.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import type { CliOptions } from '../../../test/kit/cli/cli-run.ts';
import { until } from '../../../test/kit/wait.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { nodeSender } from '../../server/alerts/channels/node/node-sender.ts';
import { alertStateKey, channelKey } from '../../server/alerts/records.ts';
import { put } from '../../server/write.ts';

const fixture = cliFixture({ alertSender: nodeSender(systemClock) });
const skep = (line: string, options?: CliOptions) => fixture.skep(line.split(' '), options);
const listed = async () => JSON.parse((await skep('alert ls -o json')).out);

async function typed(line: string, input: string, options?: CliOptions) {
  const run = fixture.start(line.split(' '), options);
  run.stdin.type(input);
  run.stdin.type(undefined);
  return { code: await run.code, out: run.out.text, err: run.err.text };
}

test('add needs only a URL, prints the signing key, and never shows the token', async () => {
  const { host, calls } = await httpReceiver();
  const { code, out, err } = await skep(`alert add http://${host}/s3cret`);
  expect([code, err]).toEqual([0, expect.stringContaining('webhook accepted the test message from')]);
  const key = Buffer.from(out.replace('whsec_', ''), 'base64');
  const macs = calls.map(({ headers, body }) => {
    const signed = [headers['webhook-id'], headers['webhook-timestamp'], body].join('.');
    return `v1,${createHmac('sha256', key).update(signed).digest('base64')}`;
  });
  expect(macs).toEqual([calls[0]?.headers['webhook-signature']]);
  const list = await skep('alert ls');
  expect(list.out).toMatch(/^webhook +webhook +http:\/\/127.0.0.1:\d+\/\.\.\. +all alerts +ok /m);
  expect(err + list.out + JSON.stringify(await listed())).not.toMatch(/s3cret|whsec_/);
});

test('reads the URL from standard input, a file, or a hidden prompt', async () => {
  const { host, calls } = await httpReceiver();
  await typed('alert add --type ntfy --app shop --app blog --severity error', `http://${host}/a\r\n`);
  await skep('alert add --heartbeat --from-file url', { files: { url: `http://${host}/b\n` } });
  const asked = await typed('alert add --type slack --name chat', `http://${host}/s3cret\r`, {
    terminal: true,
  });
  expect(asked.err).toMatch(/^URL \(not shown\): \n/);
  expect(asked.err + asked.out).not.toContain('s3cret');
  expect(calls.map(({ method, url }) => `${method} ${url}`)).toEqual(['POST /', 'GET /b', 'POST /s3cret']);
  expect((await skep('alert ls')).out).toMatch(/^ntfy .* errors for shop, blog /m);
  expect((await skep('alert ls -o name')).out).toBe('chat\nheartbeat\nntfy\n');
});

test('sends email with credentials, a private CA and two recipients', async () => {
  const { ca, ...shown } = await privateTls();
  const { host, mails } = await smtpReceiver(shown);
  const line = `alert add smtp://me:s3cret@${host} --to a@example.com,b@example.com --ca ca.pem -o json`;
  const { out } = await skep(line, { files: { 'ca.pem': ca } });
  expect(JSON.parse(out)).toEqual({
    name: 'mail',
    kind: 'mail',
    shown: `smtp://${host}`,
    test: { name: 'mail', server: expect.any(String), tookMs: expect.any(Number) },
  });
  expect(mails).toMatchObject([{ recipients: ['a@example.com', 'b@example.com'], wasEncrypted: true }]);
});

test('keeps a channel that fails its test, and reports the reason', async () => {
  const { host } = await httpReceiver((response, { url }) =>
    url === '/good' ? response.end() : response.writeHead(404).end('no_service'),
  );
  const added = await skep(`alert add http://${host}/s3cret -q -o json`);
  expect([added.code, JSON.parse(added.out).signingKey]).toEqual([1, expect.stringMatching(/^whsec_/)]);
  expect(added.err).toMatch(
    /failed: the endpoint returned status 404: no_service\n[^]*--name webhook --replace/,
  );
  expect((await skep('alert ls')).err).toContain('webhook is failing for <1 min: the endpoint returned');
  await skep(`alert add http://${host}/good --name other --no-test`);
  const tested = await skep('alert test -o json');
  expect([tested.code, JSON.parse(tested.out).map(Object.keys)]).toEqual([
    1,
    [
      ['name', 'server', 'tookMs'],
      ['name', 'server', 'tookMs', 'failure'],
    ],
  ]);
  expect((await skep('alert test other')).code).toBe(0);
  expect((await skep(`alert add http://${host}/good --name webhook --replace`)).code).toBe(0);
});

test('an unresponsive channel does not delay testing another', async () => {
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const { host } = await httpReceiver(async (response, { url }) => {
    if (url === '/a') await released;
    response.end();
  });
  for (const name of ['a', 'b']) await skep(`alert add http://${host}/${name} --name ${name} --no-test`);
  const run = fixture.start(['alert', 'test']);
  await until(() => run.err.text !== '');
  expect(run.err.text).toMatch(/^b accepted/);
  release();
  expect(await run.code).toBe(0);
});

test.each([
  ['alert add ntfy.example.com/s3cret', 2, 'must start with https://'],
  ['alert add smtp://me:s3cret@127.0.0.1', 2, 'add --to ADDRESS'],
  ['alert add http://127.0.0.1/s3cret --heartbeat http://127.0.0.1/s3cret2', 2, 'each channel or heartbeat'],
  ['alert add http://127.0.0.1/s3cret --type pager', 2, 'webhook'],
  ['alert add http://127.0.0.1/s3cret --heartbeat --app shop', 2, 'alert filters do not apply'],
  ['alert add --from-file missing', 2, '--from-file'],
  ['alert add', 2, 'the URL is missing'],
  ['alert test', 3, 'skep alert add URL'],
  ['alert rm nothing', 3, 'channel "nothing" not found'],
  ['alert mute --for 31d', 2, 'from 1s to 30d'],
  ['alert unmute', 3, 'nothing is muted'],
])('rejects %s', async (line, code, words) => {
  const result = await typed(line, '');
  expect([result.code, result.err]).toEqual([code, expect.stringContaining(words)]);
  expect(result.err).not.toContain('s3cret');
  expect((await listed()).channels).toEqual([]);
});

test('ls shows firing alerts and mutes, and unmute removes a mute', async () => {
  const facts = {
    code: 'lrp.down',
    subject: 'web',
    severity: 'error',
    title: 'web \u001b[2J is down',
  } as const;
  const lists = { applications: [], affected: [], channels: {} };
  const rest = {
    text: '',
    since: Date.now(),
    key: 'k',
    id: 'i',
    isEvent: true,
    isOver: false,
    calmMs: 60_000,
  };
  const web = { ...facts, ...lists, ...rest };
  const gone = { ...web, key: 'db', subject: 'db', title: 'db is down', isEvent: false };
  const ended = { ...gone, key: 'old', isOver: true, channels: { ops: 'ending' } } as const;
  const ops = { name: 'ops', id: 'ops', shown: '', applications: [], addedAt: 0, addedBy: 'ann' };
  await fixture.api.seed({
    puts: [
      put(alertStateKey, { v: 1, alerts: [web, gone, ended], health: {} }),
      put(channelKey('ops'), { v: 1, kind: 'ntfy', severity: 'warning', ...ops }),
    ],
  });
  expect((await skep('alert mute web --for 2h --reason repair')).err).toBe(
    'Muted alerts for web for 2h. To unmute: skep alert unmute web\n',
  );
  expect((await skep('alert mute wbe')).err).toContain('wbe does not currently match');
  const { out } = await skep('alert ls');
  expect(out).toMatch(/^error +\w+ +muted +web \^\[\[2J is down$/m);
  expect(out).toMatch(
    /^ending +\w+ +no longer firing; will be marked as resolved unless it recurs +db is down$/m,
  );
  expect(out).toMatch(/^ops .* unused, 1 queued /m);
  expect(out).toMatch(/^web +(1h59m|2h) .* repair$/m);
  await skep('alert unmute web');
  expect(await listed()).toMatchObject({
    firing: [{ isMuted: false }, { isEnding: true }],
    mutes: [{ target: 'wbe' }],
  });
});

test('rm asks for confirmation, and doctor suggests a channel without changing its exit status', async () => {
  const doctor = () => skep('doctor --config /nowhere/agent.yaml');
  const { host } = await httpReceiver();
  await skep(`alert add http://${host}/a --heartbeat`);
  const without = await doctor();
  expect(without.out).toMatch(/warn +alerts +no alert channel.*\n.*skep alert add URL/);
  await skep(`alert add http://${host}/b`);
  const { code, out } = await doctor();
  expect(out).not.toContain('alert channel');
  expect([code, /\d+ bad/.exec(out)?.[0]]).toEqual([without.code, /\d+ bad/.exec(without.out)?.[0]]);
  expect((await skep('alert rm webhook')).err).toContain('--yes');
  expect((await skep('alert rm webhook --yes')).err).toContain('Warning: no alert channel');
});

test('detects Telegram and Gotify from the URL and uses their message formats', async () => {
  const { host, calls } = await httpReceiver();
  await skep(`alert add http://${host}/bot12:s3cret/sendMessage?chat_id=-100&message_thread_id=7`);
  await skep(`alert add http://${host}/push/message?token=As3cret\r`);
  const title = expect.stringContaining('Test: ');
  expect(calls.map(({ url, body }) => [url, JSON.parse(body)])).toMatchObject([
    ['/bot12:s3cret/sendMessage?message_thread_id=7', { chat_id: '-100', text: title }],
    ['/push/message?token=As3cret', { title, message: expect.stringContaining('Skep'), priority: 8 }],
  ]);
  expect((await skep('alert ls -o name')).out).toBe('gotify\ntelegram\n');
  expect((await skep(`alert add http://${host}/bot12:s3cret/sendMessage`)).err).toContain('?chat_id=CHAT');
  expect((await skep(`alert add --type gotify http://${host}/`)).err).toContain('/message?token=TOKEN');
});

test.each([
  ['/bot12:s3cret/sendMessage?chat_id=-100', { ok: false, description: 'chat not found' }, 'chat not found'],
  [
    '/message?token=As3cret',
    { error: 'Bad', errorDescription: 'wrong token As3cret' },
    'wrong token (hidden)',
  ],
])('shows the reason in an error response from %s', async (path, body, reason) => {
  const { host } = await httpReceiver((response) => response.writeHead(400).end(JSON.stringify(body)));
  expect((await skep(`alert add http://${host}${path}`)).err).toContain(`status 400: ${reason}`);
});

test('accepts a private CA in DER format', async () => {
  const { ca, ...shown } = await privateTls();
  const { host, mails } = await smtpReceiver(shown);
  const directory = mkdtempSync(`${tmpdir()}/skep-ca-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(`${directory}/ca.der`, new X509Certificate(ca).raw);
  await skep(`alert add smtp://me:s3cret@${host} --to a@example.com --ca ${directory}/ca.der`);
  expect(mails).toMatchObject([{ wasEncrypted: true }]);
});
