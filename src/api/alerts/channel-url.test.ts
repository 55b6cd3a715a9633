import { expect, test } from 'vitest';
import { SkepError } from '../../base/core/errors.ts';
import { type ChannelOptions, parseChannelUrl } from './channel-url.ts';

test.each<[string, string, string, ChannelOptions?]>([
  ['https://example.com/in/s3cret?key=s3cret', 'webhook', 'https://example.com/...'],
  ['http://me:s3cret@[::1]:8080', 'webhook', 'http://[::1]:8080'],
  ['https://example.com:8443/in?mail=a@b', 'webhook', 'https://example.com:8443/...'],
  ['https://ntfy.sh/s3cret', 'ntfy', 'https://ntfy.sh/...'],
  ['https://me:s3cret@ntfy.example.com/ops?priority=high&tags=a,b', 'ntfy', 'https://ntfy.example.com/...'],
  ['https://tk_s3cret@push.example.com/ops', 'ntfy', 'https://push.example.com/...'],
  ['https://:tk_s3cret@push.example.com/ops', 'ntfy', 'https://push.example.com/...'],
  ['https://push.example.com/ntfy/ops', 'ntfy', 'https://push.example.com/...', { kind: 'ntfy' }],
  ['https://hooks.slack.com/services/T0/B0/s3cret', 'slack', 'https://hooks.slack.com/...'],
  ['https://discord.com/api/webhooks/12/s3cret', 'slack', 'https://discord.com/...'],
  [`https://chat.example.com/hooks/${'a1'.repeat(13)}`, 'slack', 'https://chat.example.com/...'],
  ['https://example.com/hooks/deploy', 'webhook', 'https://example.com/...'],
  ['smtps://ops%40example.com:s3%23cret@mail.example.com', 'mail', 'smtps://mail.example.com'],
  ['smtp://ops@example.com:s3cret@mail.example.com:587', 'mail', 'smtp://mail.example.com:587'],
  ['smtp://localhost', 'mail', 'smtp://localhost', { to: ['root@localhost'] }],
  ['https://ping.example.com/s3cret', 'heartbeat', 'https://ping.example.com/...', { kind: 'heartbeat' }],
])('parses %s as a %s channel displayed as %s', (url, kind, shown, options = {}) => {
  expect(parseChannelUrl(url, options)).toEqual({ kind, shown });
});

const to = ['ops@example.com'];

test.each<[string, string, ChannelOptions?]>([
  ['', 'must start with https://'],
  ['ntfy.sh/s3cret', 'must start with https://'],
  ['file:///s3cret', 'must start with https://'],
  ['https://example.com/s3cret\nX-Other: 1', 'invalid URL'],
  ['https://example.com:99999/s3cret', 'invalid URL'],
  ['smtp://me:s3cret#1@mail.example.com', 'invalid URL', { to }],
  ['https://me:12/s3cret@example.com/in', 'invalid URL'],
  ['https://me:12?s3cret@example.com/in', 'invalid URL'],
  ['smtp://me:s3cret%@mail.example.com', 'invalid credentials', { to }],
  ['smtp://s3cret@mail.example.com', 'a username and a password', { to }],
  ['smtp://me:s3cret@mail.example.com', 'requires a recipient'],
  ['smtp://mail.example.com?pass=s3cret', 'cannot include a path or query', { to }],
  ['smtp://mail.example.com', 'invalid recipient', { to: ['a@b.c\r\nBcc: d@e.f'] }],
  ['smtp://mail.example.com', 'invalid sender', { to, from: 'Skep <a@b.c>' }],
  ['smtp://mail.example.com', 'must start with https://', { kind: 'slack' }],
  ['https://example.com/s3cret', 'must start with smtp://', { kind: 'mail' }],
  ['https://example.com/s3cret', 'only mail', { to }],
  ['https://ntfy.sh/', 'must end with a topic'],
  ['https://ntfy.sh/s3cret?priority=9', 'invalid ntfy priority'],
])('rejects the channel URL %j: %s', (url, words, options = {}) => {
  const refuse = () => parseChannelUrl(url, options);
  expect(refuse).toThrow(SkepError);
  expect(refuse).toThrow(words);
  expect(refuse).not.toThrow('s3cret');
});

test('a URL of 3 MB is refused', () => {
  expect(() => parseChannelUrl(`https://example.com/${'x'.repeat(3e6)}`)).toThrow('2048 characters');
});
