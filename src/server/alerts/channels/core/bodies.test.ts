import { describe, expect, test } from 'vitest';
import { alertFullOf, anAlert } from '../../../../../test/kit/alerts/messages.ts';
import type { AlertMessage } from '../../../../api/alerts/alert-message.ts';
import { statusText } from '../../../../api/failure-text.ts';
import { gotifyBody, mailBody, ntfyBody, webhookBody } from './bodies.ts';
import { discordBody, markdownBody, slackBody, telegramBody } from './chat-bodies.ts';

const topic = { base: '/', topic: 'ops', priority: undefined, tags: [] };
const ntfy = (message: AlertMessage) => ntfyBody(message, topic);
const markdown = (message: AlertMessage): string => (markdownBody(message) as { text: string }).text;
const discord = (message: AlertMessage): string => (discordBody(message) as { content: string }).content;

const stringsIn = (value: unknown): string[] =>
  typeof value === 'string' ? [value] : Object.values(value ?? {}).flatMap(stringsIn);

test('a message includes the problem, reason, last log lines and next command', () => {
  const affected = ['shop-web', 'shop-db'];
  const text = 'Exited with status 1; next try at 2026-03-01T03:06:00.000Z';
  expect(ntfy(anAlert({ code: 'lrp.unhealthy', affected, text, more: 2 }))).toEqual({
    topic: 'ops',
    title: 'Error: shop-web is down',
    message: `Exited with status 1; next try at 2026-03-01 03:06 UTC
Affected: shop-web; shop-db
Since 2026-03-01 03:00 UTC
2 more alerts arrived at the same time. For details: skep alert ls

Last log lines:
  starting
  no database

Next:
  skep why shop-web

What happened:
  skep why shop-web --at 2026-03-01T03:00:00Z

Skep, server host-a in cluster prod, 2026-03-01 03:05 UTC`,
    priority: 4,
    tags: ['rotating_light'],
  });
});

test('a resolved message restates the problem at low priority, without a next command', () => {
  expect(ntfy(anAlert({ state: 'resolved', lastLines: [] }))).toMatchObject({
    title: 'Resolved: shop-web is down',
    message: expect.stringMatching(
      /^Resolved\. The problem started 5 min ago\.\nOriginal problem: Exited with status 1\n\nSkep, /,
    ),
    priority: 2,
  });
});

test('a summary lists one problem per line and counts the rest', () => {
  const affected = Array.from({ length: 27 }, (_, at) => `s${at} is down`);
  expect(mailBody(anAlert({ code: 'alert.many', affected })).text).toContain(
    '\ns23 is down\ns24 is down and 2 more\n',
  );
});

test('formats the webhook JSON payload', () => {
  const story = 'skep why shop-web --at 2026-03-01T03:00:00Z';
  expect(webhookBody(anAlert({ code: 'lrp.unhealthy' }))).toMatchObject({ data: { story } });
  expect(webhookBody(anAlert())).toEqual({
    type: 'alert.firing',
    timestamp: '2026-03-01T03:05:00.000Z',
    data: {
      cluster: 'prod',
      server: 'host-a',
      code: 'lrp.down',
      subject: 'shop-web',
      severity: 'error',
      applications: ['shop'],
      title: 'shop-web is down',
      text: 'Exited with status 1',
      hint: 'skep why shop-web',
      affected: [],
      story: null,
      since: '2026-03-01T03:00:00.000Z',
      lastLines: ['starting', 'no database'],
      more: 0,
    },
  });
});

describe('escaping and size limits', () => {
  const forms = {
    webhookBody,
    ntfy,
    mailBody,
    slackBody,
    markdownBody,
    discordBody,
    telegramBody,
    gotifyBody,
  };

  test.each(Object.entries(forms))('%s has no control characters', (_name, form) => {
    const all = stringsIn(
      form(alertFullOf('\u001b[31mred\u001b[0m\r\0\u0007\u009b\u202e\u2028\ud800 end')),
    ).join('');
    expect(all.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cs}\u202e\u2028]|\[31m/u);
    expect(all).toMatch(/red\s+end/);
  });

  test.each(['x', '"', '`', '@', '<!', '€', '🙂', 'a\n', '\u0001'])(
    'truncates 3 MB of %j to fit every channel',
    (unit) => {
      const message = alertFullOf(unit.repeat(3e6));
      expect(discord(message).length).toBeLessThanOrEqual(2_000);
      expect(stringsIn(telegramBody(message)).join('').length).toBeLessThanOrEqual(4_096);
      expect(markdown(message).length).toBeLessThanOrEqual(4_000);
      expect(Buffer.byteLength(JSON.stringify(ntfy(message)))).toBeLessThan(3_700);
      for (const text of stringsIn(Object.values(forms).map((form) => form(message)))) {
        expect([text.isWellFormed(), text.length <= 6_000]).toEqual([true, true]);
      }
    },
  );

  test('a message that is too long loses its oldest lines, and keeps the reason and the command', () => {
    const lastLines = Array.from({ length: 10 }, (_, at) => `line ${at} ${'x'.repeat(280)}`);
    const text = discord(anAlert({ lastLines }));
    for (const kept of ['Exited with status 1', 'line 9', 'skep why shop-web']) expect(text).toContain(kept);
    expect(text).not.toContain('line 0');
  });

  test.each([markdown, discord])(
    'Markdown disables mentions, and log lines cannot close the code block',
    (form) => {
      const text = form(alertFullOf('@channel _@all <!here> <@U1> <#C1> ```` @everyone'));
      expect(text).not.toMatch(/@\w|<[!#]/);
      expect(text.split('\n').filter((line) => line.includes('```'))).toEqual(['```', '```', '```', '```']);
    },
  );

  test('Markdown is escaped outside of code, and a command can be copied', () => {
    const text = '**a** [b](http://c) <i> :100:\n# d\n    - e\n1. f';
    const hint = "skep update a_b --image 'x@sha256:1'";
    expect(
      markdown(anAlert({ text, hint, since: undefined, lastLines: [] }))
        .split('\n')
        .slice(1, -1),
    ).toEqual([
      String.raw`\*\*a\*\* \[b\](http\://c) \<i\> \:100:`,
      String.raw`\# d`,
      String.raw`\- e`,
      String.raw`1\. f`,
      'Next:',
      '```',
      hint,
      '```',
    ]);
  });

  test('disables mentions in Discord', () => {
    expect(discordBody(anAlert())).toHaveProperty('allowed_mentions', { parse: [] });
  });

  test('sends user text to Slack only as plain elements or escaped', () => {
    const line = '<!channel> *a* & ```';
    const body = slackBody(anAlert({ title: line, lastLines: [line] }));
    expect(body).toMatchObject({ text: '🔴 Error: &lt;\u200b!channel&gt; *a* &amp; ```', mrkdwn: false });
    expect(body).toHaveProperty('blocks.0.elements.3', {
      type: 'rich_text_preformatted',
      elements: [{ type: 'text', text: line }],
    });
  });
});

test.each([
  ['no_service', ': no_service'],
  ['{"code":40301,"error":"forbidden"}', ': forbidden'],
  ['{"message":"Unknown Webhook"}', ': Unknown Webhook'],
  ['{"message":"no to\\u006ben-1"}', ': no (hidden)'],
  ['<html>404</html>', ''],
  ['a\r\n\u001b[2Jb', ': a b'],
])('the response %j is quoted as "%s"', (body, reason) => {
  expect(statusText(404, body, ['token-1'])).toBe(`the endpoint returned status 404${reason}`);
});

test('a resolved message omits the affected services', () => {
  const { text } = mailBody(anAlert({ state: 'resolved', affected: ['d1 is down'] }));
  expect(text).not.toContain('d1 is down');
});

test('a resolved summary has no Original problem label', () => {
  expect(mailBody(anAlert({ state: 'resolved', code: 'alert.many' })).text).not.toContain(
    'Original problem:',
  );
});
